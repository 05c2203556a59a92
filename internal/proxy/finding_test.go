package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/golang-jwt/jwt/v5"
	"github.com/stretchr/testify/require"
)

func TestOperatorsFindWhatTheProxySent(t *testing.T) {
	t.Parallel()
	s, _ := serveHandler(t, `
defaults: {scope: "header:x-user-id"}
routes: [{path: /jwt, scope: "jwt:Authorization"}]`, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("Idempotency-Downstream-Key")) //nolint:gosec // the test reads its own header back
	})
	for i := range 8 {
		user := fmt.Sprint("李", i)
		claims := jwt.RegisteredClaims{Issuer: "https://login.example", Subject: user}
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte("secret"))
		require.NoError(t, err)
		header := http.Header{"Idempotency-Key": {"k"}, "X-User-Id": {user}, "Authorization": {"Bearer " + token}}
		for path, caller := range map[string]string{"/茶?a=1": "x-user-ID: " + user, "/jwt": claims.Issuer + " " + user} {
			sent, err := s.send(t.Context(), "k", http.MethodPost, path, user, header)
			require.NoError(t, err)
			for _, text := range []string{caller, sent.body} {
				var found []string
				const findSQL = `SELECT array_agg(downstream_key) FROM guard.operator_find($1)`
				require.NoError(t, s.owner.QueryRow(t.Context(), findSQL, text).Scan(&found))
				require.Equal(t, []string{sent.body}, found, text)
			}
		}
	}
}
