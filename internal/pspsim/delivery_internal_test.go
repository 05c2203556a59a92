package pspsim

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// The simulator issues two QR codes for one trade, and only the response with the first code reaches the shop. The
// buyer must still be able to pay with the first code.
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
