package cli

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/timeline"
)

// list describes how items of one kind are printed.
type list[T any] struct {
	what  string // plural, such as keys
	order string // which come first, such as newest
	head  string // titles of the columns, between tabs
	row   func(T) []string
}

// print prints the items in the chosen format.
func (l list[T]) print(cmd *cobra.Command, items []T, limit int) error {
	return printRecords(cmd, items, func(out io.Writer) error { return l.printTable(out, items, limit) })
}

func (l list[T]) printTable(out io.Writer, items []T, limit int) error {
	if len(items) == 0 {
		_, err := fmt.Fprintf(out, "no such %s\n", l.what)
		return err
	}
	rows := make([][]string, 0, len(items))
	for _, item := range items {
		rows = append(rows, l.row(item))
	}
	if err := terminal.PrintTable(out, terminal.NewPainter(out), l.head, rows); err != nil {
		return err
	}
	if len(items) == limit {
		_, err := fmt.Fprintf(out, "\nthe %s %d; there may be more: narrow it down or raise --limit\n", l.order, limit)
		return err
	}
	return nil
}

func printKeys(cmd *cobra.Command, keys []operator.Key, limit int) error {
	return list[operator.Key]{"keys", "newest", "SCOPE\tKEY\tSTATE\tAGE\tRESPONSE\tREQUEST\tEXPIRES", func(key operator.Key) []string {
		return []string{key.Scope, key.Key, key.State, age(key.Age), statusOf(key), key.RequestPath, at(key.ExpiresAt)}
	}}.print(cmd, keys, limit)
}

// printCases prints a table of cases. It shows what to do about an open case, and who resolved a closed one.
func printCases(cmd *cobra.Command, cases []operator.Case, limit int) error {
	return list[operator.Case]{"cases", "first", "CASE\tORDER\tOPENED\tRESPOND BY\tWHAT HAPPENED\tWHAT TO DO\tMERCHANT", func(c operator.Case) []string {
		advice := adviceOn(c)
		todo := advice.ToDo
		if c.Kind == "unexpected_fee" { // only Happened states the actual fee and the agreed fee
			advice.Title = advice.Happened
		}
		if c.ResolvedAt != nil {
			todo = "Nothing: resolved " + at(*c.ResolvedAt)
		}
		if c.ResolvedBy != nil {
			todo += fmt.Sprintf(" by %s: %s", *c.ResolvedBy, derefOrDash(c.Reason))
		}
		if !c.Known && c.OrderID == c.Provider {
			c.OrderID = "-" // a statement's case without an order is filed under its provider
		}
		return []string{strconv.FormatInt(c.ID, 10), c.OrderID, at(c.OpenedAt), atOrDash(c.RespondBy), advice.Title, todo, orDash(c.Merchant)}
	}}.print(cmd, cases, limit)
}

func adviceOn(c operator.Case) casetext.Advice {
	return c.Describe(i18n.Locale{})
}

func statusOf(key operator.Key) string {
	if key.ResponseStatus == nil {
		return "-"
	}
	return strconv.Itoa(*key.ResponseStatus)
}

func printKeyTimeline(out io.Writer, story operator.KeyTimeline) error {
	p := terminal.NewPainter(out)
	text := explainAbsence(story) + "\n"
	if key := story.Key; key != nil {
		text = fmt.Sprintf("key %s of scope %s is %s\n%s, fence %d, claimed %s ago, lease until %s, expires %s\n",
			terminal.Sanitize(key.Key), terminal.Sanitize(key.Scope), p.PaintState(key.State),
			terminal.Sanitize(key.RequestPath), key.Fence, age(key.Age),
			at(key.LeaseUntil), at(key.ExpiresAt))
	} else if key := story.Latest(); key != nil && key.RequestPath != "" {
		text += fmt.Sprintf("%s, claimed %s ago\n", terminal.Sanitize(key.RequestPath), age(key.Age))
	}
	if warning := story.WarnOfEarlierRun(i18n.English); warning != "" {
		text += terminal.Sanitize(warning) + "\n"
	}
	text = terminal.FitLines(out, text) + describeTrace(story)
	if len(story.Orders) > 0 {
		text += "order " + terminal.Sanitize(strings.Join(story.Orders, ", ")) + "\n"
	}
	if _, err := io.WriteString(out, text); err != nil {
		return err
	}
	return printTimeline(out, p, story.Story)
}

// printOrder prints an order's summary, open cases and timeline, in the locale's time zone.
func printOrder(out io.Writer, v i18n.Locale, order operator.Order) error {
	p := terminal.NewPainter(out)
	text := fmt.Sprintf("order %s of merchant %s: %s, %s\n%s\n",
		terminal.Sanitize(order.ID), terminal.Sanitize(order.Merchant),
		amount(order.Amount, order.Currency), p.PaintState(order.Status),
		terminal.Sanitize(timeline.Summarize(v, order).Text))
	text += timeline.DescribeDelivery(v, order) + " " + terminal.Sanitize(timeline.Next(v, order)) + "\n"
	for _, item := range order.Items {
		text += fmt.Sprintf("  %d x %s (stock %s)\n", item.Quantity, terminal.Sanitize(item.SKU), item.Stock)
	}
	for _, c := range order.Cases {
		if c.ResolvedAt == nil {
			advice := adviceOn(c)
			text += fmt.Sprintf("%s %d: %s\n  %s\n",
				p.Paint(terminal.Red, "open case"), c.ID, terminal.Sanitize(advice.Happened), terminal.Sanitize(advice.ToDo))
		}
	}
	if _, err := io.WriteString(out, terminal.FitLines(out, text)); err != nil {
		return err
	}
	if err := printMovements(out, p, append(order.Charges, order.Refunds...)); err != nil {
		return err
	}
	var rows [][]string
	for _, line := range timeline.Lines(v, order) {
		rows = append(rows, []string{formatTime(v, line.At), line.Text})
	}
	if _, err := fmt.Fprintln(out); err != nil {
		return err
	}
	return terminal.PrintTable(out, p, "TIME ("+v.Zone.String()+")\tWHAT HAPPENED", rows)
}

func amountOrUnknown(minor int64, currency string, isUnknown bool) string {
	if isUnknown {
		return "unknown"
	}
	return amount(minor, currency)
}

func printMovements(out io.Writer, p terminal.Painter, movements []operator.Movement) error {
	if len(movements) == 0 {
		return nil
	}
	var rows [][]string
	for _, m := range movements {
		kind := "charge"
		if m.RefundID != "" {
			kind = "refund"
		}
		due := "-"
		if m.DueAt != nil {
			due = at(*m.DueAt)
		}
		if m.Submitted {
			m.Status += ", awaiting money"
		}
		if m.Origin == operator.OriginManual {
			m.Provider = "none (manual)"
		}
		if m.Held != "" {
			m.Status += ", held"
		}
		rows = append(rows, []string{
			kind, m.ID(), m.Status, amountOrUnknown(m.Amount, m.Currency, m.AmountUnknown), orDash(m.Provider),
			derefOrDash(m.TradeNo), derefOrDash(m.FailureCode), due, m.IdempotencyKey,
		})
	}
	if _, err := fmt.Fprintln(out); err != nil {
		return err
	}
	return terminal.PrintTable(out, p, "KIND\tID\tSTATE\tAMOUNT\tPROVIDER\tTRADE NO\tCODE\tNEXT QUERY\tKEY", rows)
}

func printTimeline(out io.Writer, p terminal.Painter, story []operator.Event) error {
	if len(story) == 0 {
		return nil
	}
	var rows [][]string
	for _, event := range story {
		rows = append(rows, []string{
			event.At.UTC().Format("2006-01-02 15:04:05.000"), event.Source, event.Event, orDash(event.Subject),
			describeEvent(event),
		})
	}
	if _, err := fmt.Fprintln(out); err != nil {
		return err
	}
	return terminal.PrintTable(out, p, "TIME (UTC)\tFROM\tWHAT\tOF\tFACTS", rows)
}

// describeEvent says who acted on a key and why, or else lists the event's details.
func describeEvent(event operator.Event) string {
	isForced, isOnKey := event.Detail["forced"].(bool)
	if !isOnKey || event.Source != "operator" {
		return facts(event.Detail)
	}
	who := fmt.Sprint("by ", event.Detail["actor"])
	if isForced {
		who += ", while a request held the key"
	}
	return terminal.Sanitize(fmt.Sprint(who, ": ", event.Detail["reason"]))
}

// facts formats an event's details as name=value pairs, sorted by name.
func facts(detail map[string]any) string {
	var parts []string
	for _, fact := range operator.Facts(detail) {
		parts = append(parts, terminal.Sanitize(fact.Name+"="+fact.Value))
	}
	return strings.Join(parts, " ")
}

func amount(minor int64, currency string) string {
	return money.Money{Amount: minor, Currency: currency}.String()
}

func at(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func atOrDash(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return at(*t)
}

func orDash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

func derefOrDash(text *string) string {
	if text == nil {
		return "-"
	}
	return orDash(*text)
}

// formatCount writes "1 line" or "2 lines".
func formatCount(count int, noun string) string {
	if count != 1 {
		noun += "s"
	}
	return strconv.Itoa(count) + " " + noun
}
