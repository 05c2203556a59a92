package paymentapi_test

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/outbox"
)

// shopView is what a shop concludes from the events if it follows docs/webhooks.md.
type shopView struct {
	seen     map[string]bool
	sequence int64
	status   string
	notices  []string
}

func (s *shopView) readEvents(p *purchase) {
	p.t.Helper()
	var page struct{ Events []outbox.Event }
	require.NoError(p.t, json.Unmarshal([]byte(p.expect(p.get("/v1/events"), http.StatusOK).body), &page))
	require.NotEmpty(p.t, page.Events)
	for _, event := range page.Events {
		if s.seen[event.ID] || event.OrderID != "order1" {
			continue
		}
		s.seen[event.ID] = true
		if event.Sequence > s.sequence {
			s.status, s.sequence = event.OrderStatus, event.Sequence
		}
		if event.Kind == "refund_notice" {
			s.notices = append(s.notices, event.Reference)
		}
	}
}

func TestRecoveryOfARefundedOrderDoesNotMisleadItsShop(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		refund := func() {
			p.expect(p.post("/v1/refunds", "k1", refundBody("order1", "R1", 1000)), http.StatusCreated)
			p.deliver(p.takeWebhooks())
			p.expectOrder("status", "refunded")
		}
		p.complete()
		p.advance(2 * time.Minute)
		refund()
		shop := shopView{seen: map[string]bool{}}
		shop.readEvents(p)
		require.Equal(t, "refunded", shop.status)

		p.exec("TRUNCATE payments.orders, payments.movements, payments.outbox, guard.idempotency_keys CASCADE")
		p.exec("TRUNCATE payments.returns")
		p.execOnEachNode("SELECT guard.mark_loss(now() - interval '1 minute')")
		refund()
		shop.readEvents(p)
		require.Equal(t, "refunded", shop.status)
		require.Equal(t, []string{"R1"}, shop.notices)
		require.Zero(t, p.sum("SELECT count(*) FROM payments.cases WHERE kind = 'refund_failed'"))
		p.expectLedger("charge 1000", "refund 1000")
	})
}
