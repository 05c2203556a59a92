package paymentapi_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestBodyThatIsCutShortOrStallsKeepsItsKey(t *testing.T) {
	t.Parallel()
	h := setup(t)
	body := stripeCharge("order1", "pm_card_visa")
	require.Equal(t, http.StatusCreated, h.charge("k1", body).status)
	for _, path := range []string{"/v1/charges", "/v1/refunds", "/v1/orders", "/webhooks/stripe"} {
		for _, fault := range []error{io.ErrUnexpectedEOF, os.ErrDeadlineExceeded} {
			cut := io.MultiReader(strings.NewReader(body[:20]), iotest.ErrReader(fault))
			request, got := httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, cut), httptest.NewRecorder()
			request.Header = http.Header{"Authorization": {"Bearer " + apiKey}, "Idempotency-Key": {"k1"}}
			conforming(t, h.handler).ServeHTTP(got, request)
			require.Equal(t, http.StatusRequestTimeout, got.Code, path)
			require.Contains(t, got.Body.String(), `"retry":"same_key"`)
		}
	}
	require.True(t, h.charge("k1", body).replayed())
	require.Equal(t, 1, h.charges("order1"))
}

func TestIDThatNoURLCanNameIsRejected(t *testing.T) {
	t.Parallel()
	h := setup(t)
	for _, id := range []string{".", ".."} {
		got := h.charge("key"+id, chargeBody(id, 1000))
		require.Equal(t, http.StatusBadRequest, got.status)
		require.Contains(t, got.body, "no URL can name")
	}
}
