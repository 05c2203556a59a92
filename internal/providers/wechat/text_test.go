package wechat_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEmojiAreRemovedFromTexts(t *testing.T) {
	t.Parallel()
	for original, want := range map[string]struct{ description, reason string }{
		"绿茶🍵 €5":                      {"绿茶 €5", "绿茶 €5"},
		"👩\u200d👧 🏷\ufe0f":            {"order-1", ""},
		"🍵" + strings.Repeat("茶", 30): {strings.Repeat("茶", 30), strings.Repeat("茶", 26)},
	} {
		s := newServer(t, nil)
		charge, refund := order("order-1", 1000), refundOf("r1", 1)
		charge.Subject, refund.Reason = original, original
		s.provider.Charge(t.Context(), charge)
		s.provider.Refund(t.Context(), refund)
		var sent struct{ Description, Reason string }
		for _, request := range s.requests() {
			require.NoError(t, json.Unmarshal([]byte(request.body), &sent))
		}
		require.Equal(t, want.description, sent.Description)
		require.Equal(t, want.reason, sent.Reason)
	}
}
