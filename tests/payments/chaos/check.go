package chaos

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/ledger"
)

// orderOf returns the order ID with which a charge's merchant reference begins.
func orderOf(reference string) string { return reference[:min(len(reference), len("c00order00000"))] }

// check passes the run's evidence to the checker, and counts the requests and results for the report.
func (w *world) check(ctx context.Context) (Report, error) {
	e := &ledger.Evidence{
		Accounts: ledger.Group(w.Simulator.Trades(), func(t pspsim.Trade) string { return orderOf(t.OutTradeNo) }), OrderOf: orderOf,
		Calls: w.listKeyedCalls(), Webhooks: w.Mailbox.Mails(), Stock: stock, Wavered: w.wavered, Outages: w.database.outages,
	}
	e.FindExposed(w.database.losses, w.Calls(), lease)
	if err := w.database.owner(ctx, func(conn *pgx.Conn) error { return e.Read(ctx, conn) }); err != nil {
		return Report{}, fmt.Errorf("read the database: %w", err)
	}
	for _, server := range w.Servers {
		log, err := os.ReadFile(server.LogFile)
		if err != nil {
			return Report{}, fmt.Errorf("read a server's log: %w", err)
		}
		for line := range strings.Lines(string(log)) {
			if strings.Contains(line, "panic") || strings.Contains(line, "DATA RACE") {
				e.Panics = append(e.Panics, strings.TrimSpace(line))
			}
		}
	}
	r := Report{
		Seed: w.options.Seed, Seconds: w.options.Duration.Seconds(), Servers: w.options.Servers, Clients: w.options.Clients,
		Failover: w.options.Failover, Keys: len(e.Calls), Orders: len(e.Orders), Mails: len(w.Mailbox.Mails()),
		Statuses: map[string]int{}, Faults: w.Faults(),
		Cases: map[string]int{}, Exposed: len(e.Exposed),
	}
	for _, promoted := range w.database.promotions {
		r.Resumptions = append(r.Resumptions, Resumption{
			Orders:  measureResumption(e.Calls, "/v1/orders", promoted),
			Charges: measureResumption(e.Calls, "/v1/charges", promoted),
		})
	}
	r.Verdicts = e.Check()
	r.Exemptions = e.ListExemptions()
	for _, c := range e.Cases {
		r.Cases[c.Kind]++
	}
	for _, call := range e.Calls {
		for _, got := range call.Responses() {
			r.Requests++
			r.Statuses[statusName(got.Status)]++
			if got.Header.Get("Idempotency-Replayed") == "true" {
				r.Replays++
			}
		}
	}
	for _, account := range e.Accounts {
		r.Charges += account.Charges
		r.Refunds += account.Refunds
	}
	return r, nil
}

// measureResumption returns the seconds from a promotion until a later request to the path first got a 201 that was no
// replay, or -1 if none did.
func measureResumption(calls []*apiclient.Call, path string, promoted time.Time) float64 {
	var waits []float64
	for _, call := range calls {
		for _, got := range call.Responses() {
			isNew := got.Status == http.StatusCreated && got.Header.Get("Idempotency-Replayed") != "true"
			if call.Path == path && isNew && got.Sent.After(promoted) {
				waits = append(waits, got.Ended.Sub(promoted).Round(100*time.Millisecond).Seconds())
			}
		}
	}
	if len(waits) == 0 {
		return -1
	}
	return slices.Min(waits)
}

func statusName(status int) string {
	if status == 0 {
		return "none"
	}
	return fmt.Sprint(status)
}
