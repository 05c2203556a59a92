package integration

import (
	"net/http"
	"slices"
	"testing"

	"github.com/payonce/payonce/clients/go/guard"
)

const reused = "422 key_reused"

func (f *fixture) expectBodies(handler http.Handler, bodiesAndSummaries ...string) {
	f.t.Helper()
	for pair := range slices.Chunk(bodiesAndSummaries, 2) {
		f.body = pair[0]
		f.expect(handler, 1, pair[1])
	}
}

func TestFingerprint(t *testing.T) {
	const first, reordered = `{"b": 1.50, "a": "x"}`, `{"a":"\u0078","b":1.5}`
	amount := guard.Fingerprint(func(r *http.Request, _ []byte) string { return r.PostFormValue("amount") })
	f := newFixture(t)
	route := func(options ...guard.Option) http.Handler {
		return f.order(http.StatusCreated, append(options, guard.JoinDB(f.db))...)
	}
	f.expectBodies(route(), first, "201", reordered, reused)
	f.expectBodies(route(guard.FingerprintJSON()), first, "201 replay", `{}`, reused)
	f.key = newName()
	f.expectBodies(route(guard.FingerprintJSON()), first, "201", reordered, "201 replay", `{"a":"x","b":1.6}`, reused)
	f.key = newName()
	f.expectBodies(route(guard.FingerprintJSON()), "9007199254740993", "201", "9007199254740993", "201 replay", "9007199254740992", reused)
	f.key = newName()
	f.expectBodies(route(amount), "amount=5&time=1", "201", "time=2&amount=5", "201 replay", "amount=6&time=1", reused)
	f.key = newName()
	f.expectBodies(route(amount), "time=1", "201", "time=1", "201 replay", "time=2", reused)
}

func TestCookiesAreReplayed(t *testing.T) {
	f := newFixture(t)
	headers := http.Header{
		"Set-Cookie": {
			"guest=1; Expires=Wed, 21 Oct 2099 00:00:00 GMT",
			`cart="a, b=2"; Expires=Wed, 21 Oct 2099 00:00:00 GMT; HttpOnly`,
		},
		"Content-Disposition": {`attachment; filename="a,b.txt"`},
	}
	guarded := f.wrap(func(w http.ResponseWriter, _ *http.Request) {
		for name, values := range headers {
			w.Header()[name] = append(w.Header()[name], values...)
		}
	}, guard.Store("set-cookie"))
	for _, summary := range []string{"200", "200 replay"} {
		session := "session=" + newName()
		f.expect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Add("Set-Cookie", session)
			guarded.ServeHTTP(w, r)
		}), 0, summary)
		if !slices.Equal(f.header["Set-Cookie"], append([]string{session}, headers["Set-Cookie"]...)) ||
			!slices.Equal(f.header["Content-Disposition"], headers["Content-Disposition"]) {
			t.Errorf("%s has the headers %q", summary, f.header)
		}
	}
}
