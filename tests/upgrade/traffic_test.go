//go:build slow

package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// traffic sells at all four providers. It knows how each order must end.
type traffic struct {
	*rolling

	selling sync.Mutex
	sales   map[string]sale // only those whose last request has been sent
	round   int
	stop    func()
}

// sale is an order of 10.00.
type sale struct {
	provider string
	refunded int64
}

func (s sale) status() string {
	return map[int64]string{0: "paid", 300: "partially_refunded", 1000: "refunded"}[s.refunded]
}

// startTraffic keeps one buyer for each provider busy until stop is called.
func startTraffic(r *rolling) *traffic {
	tr := &traffic{rolling: r, sales: map[string]sale{}}
	open, cancel := context.WithCancel(r.t.Context())
	var buyers sync.WaitGroup
	for provider := range currencies {
		buyers.Go(func() {
			for n := 0; open.Err() == nil; n++ {
				order := fmt.Sprintf("busy%sn%d", provider, n)
				tr.pay(order, provider)
				tr.end(order, sale{provider, []int64{0, 300, 1000}[n%3]})
				time.Sleep(300 * time.Millisecond)
			}
		})
	}
	tr.stop = func() {
		cancel()
		buyers.Wait()
	}
	r.t.Cleanup(tr.stop)
	return tr
}

func (tr *traffic) send(c call, want int) string {
	return tr.insist(tr.t.Context(), c.Method, c.Path, c.Key, want, c.Body)
}

func (tr *traffic) awaitStatus(order, status string) {
	got := ""
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		got = tr.send(orderCall(order), http.StatusOK)
		var state struct{ Status string }
		if json.Unmarshal([]byte(got), &state) != nil || state.Status == status {
			return // send has recorded a response that is no order
		}
	}
	tr.t.Errorf("order %s did not become %s: %s", order, status, got)
}

func (tr *traffic) pay(order, provider string) {
	if body := tr.send(chargeCall(order, provider), http.StatusCreated); !strings.Contains(body, `"retry":`) {
		tr.awaitStatus(order, "paid")
	}
}

// end refunds a part of a paid order, or refuses it, or leaves it as it is.
func (tr *traffic) end(order string, s sale) {
	switch s.status() {
	case "partially_refunded":
		tr.send(refundCall(order, "r"+order, 300), http.StatusCreated)
	case "refunded":
		tr.send(call{Method: http.MethodPost, Path: "/v1/orders/" + order + "/refuse"}, http.StatusOK)
	}
	tr.selling.Lock()
	defer tr.selling.Unlock()
	tr.sales[order] = s
}

// handOver pays, refunds and refuses the orders of its previous call, and leaves new ones for its next call. So each of
// those orders meets two states of a deployment.
func (tr *traffic) handOver(leavesOrders bool) {
	var buyers sync.WaitGroup
	for provider, currency := range currencies {
		name := func(round int, fate string) string { return fmt.Sprintf("round%d%s%s", round, provider, fate) }
		buyers.Go(func() {
			if tr.round > 0 {
				tr.pay(name(tr.round-1, "pay"), provider)
				for fate, refunded := range map[string]int64{"pay": 0, "refund": 300, "refuse": 1000} {
					tr.end(name(tr.round-1, fate), sale{provider, refunded})
				}
			}
			if leavesOrders {
				order := name(tr.round, "pay")
				body := fmt.Sprintf(`{"order_id":%q,"amount":1000,"currency":%q}`, order, currency)
				tr.send(call{Method: http.MethodPost, Path: "/v1/orders", Key: order, Body: body}, http.StatusCreated)
				tr.pay(name(tr.round, "refund"), provider)
				tr.pay(name(tr.round, "refuse"), provider)
			}
		})
	}
	buyers.Wait()
	tr.round++
	tr.mu.Lock()
	defer tr.mu.Unlock()
	require.Empty(tr.t, tr.faults)
}

// requireSales compares the ledger and the lists with the sales that have ended so far.
func (tr *traffic) requireSales() map[string]sale {
	t := tr.t
	tr.selling.Lock()
	sales := maps.Clone(tr.sales)
	tr.selling.Unlock()
	wantLedger, wantLists := map[string][]string{}, map[string][]string{}
	for order, s := range sales {
		tr.awaitStatus(order, s.status())
		lists := []string{
			"orders?status=" + s.status(), "orders?provider=" + s.provider, "charges?",
			"orders?status=" + s.status() + "&provider=" + s.provider,
		}
		wantLedger[order] = []string{"charge 1000"}
		if s.refunded > 0 {
			wantLedger[order] = append(wantLedger[order], fmt.Sprint("refund ", s.refunded))
			lists = append(lists, "refunds?")
		}
		for _, list := range lists {
			wantLists[list] = append(wantLists[list], order)
		}
	}
	tr.requireReplays()
	ledger := map[string][]string{}
	for _, entry := range tr.simulator.Ledger() {
		if _, hasEnded := sales[entry.OutTradeNo]; hasEnded {
			ledger[entry.OutTradeNo] = append(ledger[entry.OutTradeNo], fmt.Sprint(entry.Kind, " ", entry.Amount))
		}
	}
	require.Equal(t, wantLedger, ledger)
	for _, status := range []string{"pending", "processing", "closed"} {
		wantLists["orders?status="+status] = nil
	}
	for list, want := range wantLists {
		listed := slices.DeleteFunc(tr.list(list), func(order string) bool { return wantLedger[order] == nil })
		assert.ElementsMatch(t, want, listed, list)
	}
	return sales
}

// list returns the order IDs on all pages of a list. A charge or refund counts only if it has succeeded.
func (tr *traffic) list(list string) (orders []string) {
	name, _, _ := strings.Cut(list, "?")
	for cursor := ""; ; {
		var page map[string]any
		body := tr.send(call{Method: http.MethodGet, Path: "/v1/" + list + "&limit=50" + cursor}, http.StatusOK)
		require.NoError(tr.t, json.Unmarshal([]byte(body), &page))
		require.Contains(tr.t, page, name, body)
		for _, row := range page[name].([]any) {
			if fields := row.(map[string]any); name == "orders" || fields["status"] == "succeeded" {
				orders = append(orders, fields["order_id"].(string))
			}
		}
		next, _ := page["next"].(string)
		if next == "" {
			return orders
		}
		cursor = "&cursor=" + url.QueryEscape(next)
	}
}
