//go:build slow

package middleware_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// behaviour is what the provider does with the next charge of an order.
type behaviour int

const (
	charges  behaviour = iota
	refuses            // answers 503 and charges nothing
	breaks             // charges, and answers 500
	hangs              // charges nothing until it is let go
	isSilent           // charges, and answers nothing until it is let go
)

// provider stands for a payment provider that charges again each time it is asked.
type provider struct {
	*httptest.Server
	mu     sync.Mutex
	trades map[string]int
	next   map[string]behaviour
	asked  map[string]chan struct{}
	letGo  map[string]chan struct{}
}

func newProvider(t *testing.T) *provider {
	p := &provider{
		trades: map[string]int{}, next: map[string]behaviour{},
		asked: map[string]chan struct{}{}, letGo: map[string]chan struct{}{},
	}
	p.Server = httptest.NewServer(p)
	t.Cleanup(func() {
		p.CloseClientConnections()
		p.Close()
	})
	return p
}

// will makes the next charge of an order go wrong. asked is closed when it came,
// letGo ends what it waits for.
func (p *provider) will(order string, next behaviour) (asked <-chan struct{}, letGo func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	came, wait := make(chan struct{}), make(chan struct{})
	p.next[order], p.asked[order], p.letGo[order] = next, came, wait
	return came, sync.OnceFunc(func() { close(wait) })
}

// charged is how often an order was charged.
func (p *provider) charged(order string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.trades[order]
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	order := strings.TrimPrefix(r.URL.Path, "/trades/")
	if r.Method == http.MethodGet {
		p.tell(w, order)
		return
	}
	p.mu.Lock()
	next, asked, letGo := p.next[order], p.asked[order], p.letGo[order]
	delete(p.next, order)
	p.mu.Unlock()
	if next != charges {
		close(asked)
	}
	switch next {
	case refuses:
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	case hangs:
		select {
		case <-letGo:
		case <-r.Context().Done():
			return
		}
	default:
	}
	p.mu.Lock()
	p.trades[order]++
	p.mu.Unlock()
	switch next {
	case breaks:
		w.WriteHeader(http.StatusInternalServerError)
		return
	case isSilent:
		select {
		case <-letGo:
		case <-r.Context().Done():
		case <-time.After(time.Minute):
		}
	default:
	}
	p.tell(w, order)
}

func (p *provider) tell(w http.ResponseWriter, order string) {
	trade := p.charged(order)
	if trade == 0 {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	_ = json.NewEncoder(w).Encode(map[string]int{"trade": trade})
}
