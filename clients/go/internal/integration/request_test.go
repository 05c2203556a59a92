package integration

import (
	"context"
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

func TestRepeatedKeyRunsOnce(t *testing.T) {
	check := func(f *fixture, options ...guard.Option) {
		var keys []string
		handler := f.serve(func(ctx context.Context) error {
			keys = append(keys, guard.FromContext(ctx).Key)
			return nil
		}, options...)
		k := f.key
		for _, c := range [][2]string{
			{k + ", " + k, "201"}, {k, "201 replay"}, {k + "," + k + " ," + k, "201 replay"},
			{`"` + k + "2, " + k + `2"`, "201"}, {k + "2, " + k + "2", "201 replay"}, // a stored key with a comma
			{k + ",a", "201"}, {k + ",a", "201 replay"},
		} {
			if got := f.send(handler, c[0]); got != c[1] {
				f.t.Errorf("%s got %q, want %q", c[0], got, c[1])
			}
		}
		if want := []string{k, k + "2, " + k + "2", k + ",a"}; !slices.Equal(keys, want) {
			f.t.Errorf("the handler got the keys %q", keys)
		}
	}
	run(t, "no transaction", func(f *fixture) { check(f) })
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		f.guard.Close()
		check(f, open(1).join)
	})
}
