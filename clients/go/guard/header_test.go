package guard

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestJoinedCookiesSplitAgain(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	values := []string{"", "1", "YQ==", "a b", "a, b", "a, b=c"}
	for range 2000 {
		cookies := make([]string, 1+random.IntN(4))
		for i := range cookies {
			cookie := http.Cookie{Name: []string{"a", "__Host-id"}[random.IntN(2)], Value: values[random.IntN(len(values))]} //nolint:gosec // never sent
			if cookie.HttpOnly = random.IntN(2) == 0; random.IntN(2) == 0 {
				cookie.Expires = time.Unix(random.Int64N(4e9), 0)
			}
			cookies[i] = cookie.String()
		}
		if got := splitCookies(strings.Join(cookies, ", ")); !slices.Equal(got, cookies) {
			t.Fatalf("got %q, want %q", got, cookies)
		}
	}
	for _, odd := range []string{", a=1", ", , ", "=", `a="`, "\xff, b=\n"} {
		if got := strings.Join(splitCookies(odd), ", "); got != odd {
			t.Errorf("%q became %q", odd, got)
		}
	}
}
