package demoenv

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"
)

// WebhookSecret is for a server whose webhooks go to a test's receiver.
const WebhookSecret = "whsec_b25seSBmb3IgZGVtb3MgYW5kIHRlc3RzIG9mIHBheW9uY2U=" //nolint:gosec // it guards nothing

// Mail is a merchant webhook that the shop has processed. It stands for an
// effect that a customer would see, such as an email.
type Mail struct {
	OrderID   string `json:"order_id"`
	Kind      string `json:"kind"`
	Reference string `json:"reference"`
	// CreatedAt is when the event happened.
	CreatedAt time.Time `json:"created_at"`
}

// Mailbox receives what a server's outbox delivers. It drops a delivery whose
// Idempotency-Key it has seen before, as docs/webhooks.md asks of a receiver.
// Every delivery without a key counts as a new mail.
type Mailbox struct {
	address string
	stop    func()

	mu         sync.Mutex
	known      map[string]bool
	mails      []Mail
	deliveries int
	loseNext   int
}

// NewMailbox serves a mailbox on a loopback port.
func NewMailbox(ctx context.Context) (m *Mailbox, err error) {
	m = &Mailbox{known: map[string]bool{}}
	if m.address, m.stop, err = Serve(ctx, m); err != nil {
		return nil, err
	}
	return m, nil
}

// Close stops serving.
func (m *Mailbox) Close() { m.stop() }

// URL is where mails are posted to.
func (m *Mailbox) URL() string { return "http://" + m.address + "/" }

// ServeHTTP receives one merchant webhook.
func (m *Mailbox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var mail Mail
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 64<<10)).Decode(&mail); err != nil {
		http.Error(w, "the body is no mail", http.StatusBadRequest)
		return
	}
	if m.take(mail, r.Header.Get("Idempotency-Key")) {
		http.Error(w, "the answer is lost", http.StatusBadGateway)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (m *Mailbox) take(mail Mail, id string) (lose bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.deliveries++
	if id == "" || !m.known[id] {
		m.mails = append(m.mails, mail)
		m.known[id] = true
	}
	if m.loseNext == 0 {
		return false
	}
	m.loseNext--
	return true
}

// LoseAnswers makes the mailbox record the next deliveries but respond with a
// failure.
func (m *Mailbox) LoseAnswers(times int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.loseNext = times
}

// Mails lists the mails that customers got, oldest first.
func (m *Mailbox) Mails() []Mail {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]Mail{}, m.mails...)
}

// Deliveries counts all deliveries, including the duplicates that were dropped.
func (m *Mailbox) Deliveries() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.deliveries
}
