package console_test

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/console"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestTheReadersPasswordGivesNoFurtherTries(t *testing.T) {
	t.Parallel()
	h := setupKeysOnly(t)
	logIn := func(secret string) int {
		v := h.visitor()
		return v.submit(v.get("/console/login"), "/console/login", url.Values{"name": {"eve"}, "password": {secret}}).status
	}
	for range 8 {
		require.Equal(t, http.StatusOK, logIn("only "+password), "many readers may share an address")
	}
	began, guesses := time.Now(), 0
	for range 5 {
		for range 4 {
			if logIn("a guess that is wrong") == http.StatusForbidden {
				guesses++
			}
		}
		logIn("only " + password)
	}
	require.GreaterOrEqual(t, guesses, 5)
	require.LessOrEqual(t, guesses, 5+int(time.Since(began)/(10*time.Second)))
}

func TestReadersSeeNoQueryString(t *testing.T) {
	t.Parallel()
	h := setupWith(t, console.Access{Password: password, ReadPassword: "only " + password}, pgtest.New(t))
	h.exec(`SELECT guard.claim('ann', name, 'POST /pay?access_token=hush', sha256(''), lease::interval)
		FROM (VALUES ('doubt', '1 ms'), ('released', '1 ms'), ('held', '1 hour')) AS k (name, lease);
		SELECT pg_sleep(0.01)`)
	ann, reader := h.logInToKeys(password), h.logInToKeys("only "+password)
	ann.submit(ann.get("/console/key?scope=ann&key=released"), "/console/key",
		url.Values{"what": {"release"}, "reason": {"no charge"}, "confirm": {"yes"}})
	h.exec(forgetForms) // An unknown route's hint shows that of the newest key.
	// The log of a release keeps no query string, so nobody sees that key's.
	for _, path := range []string{
		"key?scope=ann&key=released", "keys?format=csv&state=released", "keys?state=released",
	} {
		page := ann.get("/console/" + path)
		require.Contains(t, page.body, "POST /pay", path)
		require.NotContains(t, page.body, "hush", path)
	}
	for path, isShownToOperators := range map[string]bool{
		"key?scope=ann&key=doubt": true, "keys?format=csv": true, "keys": false, "keys?route=/other": false,
		"in-doubt": false, "live": false, "search?q=doubt": false,
	} {
		page := reader.get("/console/" + path)
		require.Contains(t, page.body, "POST /pay?…", path)
		require.NotContains(t, page.body, "hush", path)
		if isShownToOperators {
			require.Contains(t, ann.get("/console/"+path).body, "access_token=hush", path)
		}
	}
}
