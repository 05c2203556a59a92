package guard

import (
	"net/netip"
	"testing"
	"time"
)

func TestScope(t *testing.T) {
	id := 17
	for _, c := range []struct {
		parts []any
		want  string
	}{
		{[]any{"acme", 17}, `["acme","17"]`},
		{[]any{&id, uint8(0), time.March}, `["17","0","3"]`},
		{[]any{`a","b`, "<茶>\n\x1f\u2028"}, `["a\",\"b","<茶>\n\u001f` + "\u2028" + `"]`},
		{[]any{`a"`}, `a"`},
		{[]any{netip.IPv6Loopback()}, "::1"},
		{[]any{"acme", ""}, ""},
		{[]any{nil, "alice"}, ""},
		{[]any{"acme", (*int)(nil)}, ""},
		{nil, ""},
	} {
		if got := Scope(c.parts...); got != c.want {
			t.Errorf("Scope(%v) is %q, want %q", c.parts, got, c.want)
		}
	}
}

func TestScopeRefusesAPartWithoutAStableText(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a struct was accepted")
		}
	}()
	Scope("acme", struct{ ID int }{17})
}
