package pspsim

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// The response with a trade's first QR code is still on its way when the simulator applies a delayed request, which
// creates a second code. The first code must still reach the buyer.
func TestLostCodeDoesNotHideOneOnItsWay(t *testing.T) {
	t.Parallel()
	s := New(Options{Buyer: BuyerAtOnce, Quiet: true})
	defer s.Close()
	offered := &trade{tradeKey: tradeKey{provider: "wechat"}, status: waiting}
	s.offerOnDelivery(offered, "first code")
	s.offerOnDelivery(offered, "second code")
	require.Empty(t, s.Ledger())

	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
	s.writeResponse(httptest.NewRecorder(), request, answer{status: http.StatusOK, body: []byte("first code")}, false)
	require.Len(t, s.Ledger(), 1)
	require.False(t, s.isUnseen(offered))
}
