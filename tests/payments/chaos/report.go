package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/testkit/ledger"
)

// Report describes a run and what the checker found.
type Report struct {
	Seed     uint64   `json:"seed"`
	Seconds  float64  `json:"seconds"`
	Servers  int      `json:"servers"`
	Clients  int      `json:"clients"`
	Failover Failover `json:"failover"`

	// Requests counts the requests that order something or move money. Keys counts their distinct idempotency keys.
	Requests int            `json:"requests"`
	Replays  int            `json:"replays"`
	Keys     int            `json:"keys"`
	Orders   int            `json:"orders"`
	Charges  int            `json:"charges"`
	Refunds  int            `json:"refunds"`
	Mails    int            `json:"mails"`
	Statuses map[string]int `json:"statuses"`
	Faults   map[string]int `json:"faults"`
	// Cases counts the cases that need manual review, by kind.
	Cases    map[string]int   `json:"cases"`
	Verdicts []ledger.Verdict `json:"verdicts"`
	// Exposed counts the orders that a failover may have affected: they had activity while commits were being lost.
	Exposed int `json:"exposed,omitempty"`
	// Exemptions lists the violations that the checker excused. Nil means that the run did not record them.
	Exemptions []ledger.Exemption `json:"exemptions"`
	// Resumptions has one entry for each failover.
	Resumptions []Resumption `json:"resumptions,omitempty"`
}

// Resumption has the seconds from a standby's promotion to the first new order and charge, or -1 if none followed.
type Resumption struct {
	Orders  float64 `json:"orders"`
	Charges float64 `json:"charges"`
}

// Broken lists the invariants that were violated, and where.
func (r Report) Broken() []string {
	var broken []string
	for _, v := range r.Verdicts {
		for _, where := range v.Violations {
			broken = append(broken, v.Invariant+": "+where)
		}
	}
	return broken
}

// FaultCount is the number of all injected faults.
func (r Report) FaultCount() int {
	n := 0
	for _, times := range r.Faults {
		n += times
	}
	return n
}

// shown is the maximum number of violations that are printed for each invariant.
const shown = 10

// Print writes the report in a human-readable form.
func (r Report) Print(out io.Writer) error {
	var errs []error
	line := func(format string, args ...any) {
		_, err := fmt.Fprintf(out, format+"\n", args...)
		errs = append(errs, err)
	}
	line("seed %d, %.0f s, %d servers, %d clients, failover %s", r.Seed, r.Seconds, r.Servers, r.Clients, r.Failover)
	line("\n%-60s %8d", "requests", r.Requests)
	line("%-60s %8d", "idempotency keys", r.Keys)
	line("%-60s %8d", "replays", r.Replays)
	for _, status := range slices.Sorted(maps.Keys(r.Statuses)) {
		line("  %-58s %8d", "response: "+status, r.Statuses[status])
	}
	line("%-60s %8d", "orders", r.Orders)
	if r.Failover == Asynchronous {
		line("  %-58s %8d", "active while commits were lost", r.Exposed)
	}
	line("%-60s %8d", "charges in the ledger", r.Charges)
	line("%-60s %8d", "refunds in the ledger", r.Refunds)
	line("%-60s %8d", "merchant webhooks", r.Mails)
	for i, after := range r.Resumptions {
		line("failover %d: orders resumed %.1f s after the promotion, and charges after %.1f s",
			i+1, after.Orders, after.Charges)
	}
	line("\n%-60s %8d", "faults", r.FaultCount())
	for _, kind := range slices.Sorted(maps.Keys(r.Faults)) {
		line("  %-58s %8d", kind, r.Faults[kind])
	}
	for _, kind := range slices.Sorted(maps.Keys(r.Cases)) {
		line("%-60s %8d", "cases: "+kind, r.Cases[kind])
	}
	line("\n%-90s %8s %8s", "invariant", "checks", "violated")
	for _, v := range r.Verdicts {
		line("%-90s %8d %8d", v.Invariant, v.Checks, len(v.Violations))
		for _, where := range v.Violations[:min(shown, len(v.Violations))] {
			line("    %s", strings.ReplaceAll(where, "\n", " "))
		}
	}
	line("\nexemptions used: %s", r.summarizeExemptions())
	for _, used := range r.Exemptions {
		line("    %s, order %s: %s", used.Rule, used.OrderID, used.Detail)
	}
	return errors.Join(errs...)
}

// summarizeExemptions lists how often the checker applied each exemption.
func (r Report) summarizeExemptions() string {
	if r.Exemptions == nil {
		return "not recorded"
	}
	uses := map[string]int{}
	for _, used := range r.Exemptions {
		uses[used.Rule]++
	}
	var counts []string
	for _, rule := range slices.Sorted(maps.Keys(uses)) {
		counts = append(counts, fmt.Sprintf("%s: %d", rule, uses[rule]))
	}
	return cmp.Or(strings.Join(counts, "; "), "none")
}
