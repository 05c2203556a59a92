//go:build slow

package proxy_test

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCurlFollowsTheRedirectOnce(t *testing.T) {
	t.Parallel()
	for _, routes := range []string{"{}", "preserve_host: true"} {
		s, orders := newRedirectingShop(t, routes)
		post := func(body string) string {
			output, err := exec.CommandContext(t.Context(), "curl", "-sSL", "--noproxy", "*", s.url+"/orders/", "-d", body,
				"-H", "Idempotency-Key: 1", "-H", "Authorization: alice",
				"-w", " %{http_code} %header{idempotency-replayed}").CombinedOutput()
			require.NoError(t, err, "%s", output)
			return string(output)
		}
		require.Equal(t, "order 1 201 ", post("one"))
		require.Equal(t, "order 1 201 true", post("one"))
		require.Regexp(t, `(?s)key_reused.* 422 $`, post("two"))
		require.EqualValues(t, 1, orders.Load())
	}
}
