// Package ledgerpsp is a minimal payment provider for tests of the guard. It keeps a ledger outside the application,
// and lets a test delay, fail or postpone each call.
//
//	POST /charges?order=ORDER&key=KEY   201 {"id": …}. A repeated KEY of that order returns the earlier charge.
//	GET  /charges?order=ORDER           200 {"charges": […]}, or 404 if there is none. It can also filter by key.
package ledgerpsp

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
)

// These are the states of a charge. A pending charge has moved no money yet.
const (
	Paid    = "paid"
	Pending = "pending"
)

// Charge is an entry of the ledger.
type Charge struct {
	ID     string `json:"id"`
	Order  string `json:"order_id"`
	Key    string `json:"key"`
	Status string `json:"status"`

	isKeyForgotten bool
}

// Reply is the provider's response to a call.
type Reply struct {
	Status int
	Body   any
}

// Call is a request to charge an order, or to look its charges up.
type Call struct {
	IsLookup bool
	// Apply carries the call out. An interceptor may call it late, or never.
	Apply func() Reply
}

// Ledger is the provider's HTTP handler. Its zero value is ready to use.
type Ledger struct {
	mu     sync.Mutex
	orders map[string]*account
	lastID int
}

// account is what the ledger knows of one order.
type account struct {
	calls       int
	charges     []*Charge
	isPaidLater bool
	intercept   func(Call) Reply
}

func (l *Ledger) update(order string, change func(*account)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.orders == nil {
		l.orders = map[string]*account{}
	}
	if l.orders[order] == nil {
		l.orders[order] = &account{intercept: func(c Call) Reply { return c.Apply() }}
	}
	change(l.orders[order])
}

// Intercept passes an order's further calls to a function, which may block.
func (l *Ledger) Intercept(order string, intercept func(Call) Reply) {
	l.update(order, func(a *account) { a.intercept = intercept })
}

// ForgetKeys makes an order's next call charge again, even if it repeats a key. Look-ups still find every charge.
func (l *Ledger) ForgetKeys(order string) {
	l.update(order, func(a *account) {
		for _, charge := range a.charges {
			charge.isKeyForgotten = true
		}
	})
}

// PayLater keeps an order's new charges pending until pay is called, as with a QR code.
func (l *Ledger) PayLater(order string) (pay func()) {
	l.update(order, func(a *account) { a.isPaidLater = true })
	return func() {
		l.update(order, func(a *account) {
			for _, charge := range a.charges {
				charge.Status = Paid
			}
		})
	}
}

// CountCalls counts the requests to charge an order. A provider that does not de-duplicate could charge for each.
func (l *Ledger) CountCalls(order string) (calls int) {
	l.update(order, func(a *account) { calls = a.calls })
	return calls
}

// ListCharges returns an order's charges, oldest first.
func (l *Ledger) ListCharges(order string) []Charge {
	charges := []Charge{}
	l.update(order, func(a *account) {
		for _, charge := range a.charges {
			charges = append(charges, *charge)
		}
	})
	return charges
}

func (l *Ledger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	order, key := query.Get("order"), query.Get("key")
	reply := Reply{Status: http.StatusBadRequest}
	switch r.Method + " " + r.URL.Path {
	case "POST /charges":
		reply = l.receive(order, Call{Apply: func() Reply { return l.charge(order, key) }})
	case "GET /charges":
		reply = l.receive(order, Call{IsLookup: true, Apply: func() Reply { return l.lookUp(order, key) }})
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(reply.Status)
	_ = json.NewEncoder(w).Encode(reply.Body) // the caller may have died
}

func (l *Ledger) receive(order string, call Call) Reply {
	var intercept func(Call) Reply
	l.update(order, func(a *account) {
		if intercept = a.intercept; !call.IsLookup {
			a.calls++
		}
	})
	return intercept(call)
}

func (l *Ledger) charge(order, key string) (reply Reply) {
	l.update(order, func(a *account) {
		i := slices.IndexFunc(a.charges, func(c *Charge) bool { return key != "" && c.Key == key && !c.isKeyForgotten })
		if i < 0 {
			l.lastID++
			charge := &Charge{ID: fmt.Sprint("ch_", l.lastID), Order: order, Key: key, Status: Paid}
			if a.isPaidLater {
				charge.Status = Pending
			}
			i = len(a.charges)
			a.charges = append(a.charges, charge)
		}
		reply = Reply{http.StatusCreated, *a.charges[i]}
	})
	return reply
}

func (l *Ledger) lookUp(order, key string) Reply {
	found := slices.DeleteFunc(l.ListCharges(order), func(c Charge) bool { return key != "" && c.Key != key })
	if len(found) == 0 {
		return NotFound()
	}
	return Reply{http.StatusOK, map[string][]Charge{"charges": found}}
}

// NotFound is the reply to a look-up that finds nothing.
func NotFound() Reply { return Reply{http.StatusNotFound, map[string][]Charge{"charges": {}}} }
