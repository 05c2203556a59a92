package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/providers"
)

// listing implements a command such as payonce orders list, and holds the values of its filter flags.
type listing[T any] struct {
	settings

	list   operator.List
	states []string
	read   func(*operator.Desk, context.Context, operator.Query) (operator.Page[T], error)
	shown  func(i18n.Locale) list[T]

	query               operator.Query
	day, from, to, zone string
	// isForPerson means that the output is a terminal, so no program reads the table.
	isForPerson bool
}

func (l *listing[T]) command(cmd *cobra.Command) *cobra.Command {
	cmd.Use, cmd.Args = "list", cobra.NoArgs
	cmd.Long += `

Days and times are in the time zone --zone.
CSV has all rows unless you give --limit. Connect as the owner of the schemas.`
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		zone, err := l.bounds()
		if err != nil {
			return err
		}
		return l.withDesk(cmd.Context(), func(desk *operator.Desk) error {
			if getFormat(cmd) == formatCSV {
				if !cmd.Flags().Changed("limit") {
					l.query.Limit = 0
				}
				return desk.WriteCSV(cmd.Context(), cmd.OutOrStdout(), l.list, l.query, zone)
			}
			rows, err := l.rows(cmd.Context(), desk)
			if err != nil {
				return err
			}
			l.isForPerson = terminal.MeasureWidth(cmd.OutOrStdout()) > 0
			return l.shown(i18n.Locale{Zone: zone}).print(cmd, rows, l.query.Limit)
		})
	}
	l.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&l.query.Merchant, "merchant", "", "only those of this merchant")
	cmd.Flags().StringVar(&l.query.State, "state", "", "only those that are "+strings.Join(l.states, ", "))
	cmd.Flags().StringVar(&l.query.Provider, "provider", "", "only those at this provider, such as alipay")
	if l.list != operator.ListCases {
		cmd.Flags().StringVar(&l.query.Amounts.Currency, "currency", "", "only those in this currency, such as USD")
	}
	cmd.Flags().StringVar(&l.day, "day", "", "only those of this day, such as 2026-12-20")
	cmd.Flags().StringVar(&l.from, "from", "", "only those of this day and later")
	cmd.Flags().StringVar(&l.to, "to", "", "only those of this day and earlier")
	zoneFlag(cmd, &l.zone)
	cmd.Flags().IntVar(&l.query.Limit, "limit", 100, "maximum number of rows")
	addFormatFlags(cmd, formatJSON, formatCSV)
	cmd.MarkFlagsMutuallyExclusive("day", "from")
	cmd.MarkFlagsMutuallyExclusive("day", "to")
	return cmd
}

// bounds validates the filters and --limit, and sets the query's time range from the date flags. It
// returns the time zone of --zone.
func (l *listing[T]) bounds() (*time.Location, error) {
	if l.query.State != "" && !slices.Contains(l.states, l.query.State) {
		return nil, fmt.Errorf("--state is %s; it may be %s", terminal.Sanitize(l.query.State), strings.Join(l.states, ", "))
	}
	if known := providers.Names(); l.query.Provider != "" && !slices.Contains(known, l.query.Provider) {
		return nil, fmt.Errorf("--provider is %s; it may be %s",
			terminal.Sanitize(l.query.Provider), strings.Join(known, ", "))
	}
	if typed := l.query.Amounts.Currency; !l.query.Amounts.SetCurrency(typed) {
		return nil, fmt.Errorf("--currency is %s; write it as USD", terminal.Sanitize(typed))
	}
	if l.query.Limit < 1 {
		return nil, errors.New("--limit must be 1 or more")
	}
	zone, err := zoneOf(l.zone)
	if err != nil {
		return nil, err
	}
	if l.day != "" {
		l.from, l.to = l.day, l.day
	}
	if l.from != "" {
		if l.query.From, _, err = operator.Day(l.from, zone); err != nil {
			return nil, err
		}
	}
	if l.to != "" {
		if _, l.query.Until, err = operator.Day(l.to, zone); err != nil {
			return nil, err
		}
	}
	if l.from != "" && l.to != "" && !l.query.From.Before(l.query.Until) {
		return nil, fmt.Errorf("--to %s is before --from %s", l.to, l.from)
	}
	return zone, nil
}

// rows reads pages until it has --limit rows or the list ends.
func (l *listing[T]) rows(ctx context.Context, desk *operator.Desk) ([]T, error) {
	var rows []T
	for q := l.query; ; {
		q.Limit = min(l.query.Limit-len(rows), 1000)
		page, err := l.read(desk, ctx, q)
		if err != nil {
			return nil, err
		}
		rows = append(rows, page.Rows...)
		if q.After = page.Next; q.After == "" || len(rows) == l.query.Limit {
			return rows, nil
		}
	}
}

func newOrdersList() *cobra.Command {
	l := &listing[operator.OrderLine]{
		list: operator.ListOrders, states: operator.OrderStates, read: (*operator.Desk).Orders,
		shown: func(v i18n.Locale) list[operator.OrderLine] {
			return list[operator.OrderLine]{"orders", "newest", "TIME\tORDER\tSTATE\tAMOUNT\tREFUNDED\tPROVIDER\tMERCHANT\tDISPUTE\tSUBJECT\tDELIVERABLE", func(o operator.OrderLine) []string {
				return []string{
					formatTime(v, o.CreatedAt), o.ID, o.Status, amount(o.Amount, o.Currency), amount(o.Refunded, o.Currency), derefOrDash(o.Provider), o.Merchant,
					orDash(o.Dispute), orDash(o.Subject), o.FormatDelivery(),
				}
			}}
		},
	}
	return l.command(&cobra.Command{
		Short: "List orders, newest first",
		Long: `Lists orders, newest first, and says whether each is deliverable.
--state owed lists each payment whose buyer is owed money. The amount is then
the debt, and the provider is that payment's.`,
	})
}

func newPayments() *cobra.Command {
	cmd := &cobra.Command{Use: "payments", Short: "List payments"}
	l := paymentList(operator.ListPayments, (*operator.Desk).Payments, "PAYMENT", casetext.ExplainDecline)
	cmd.AddCommand(l.command(&cobra.Command{
		Short: "List payments, newest first",
		Long:  "Lists payment attempts, newest first, with the reason for each failure.",
	}))
	return cmd
}

func newRefunds() *cobra.Command {
	cmd := &cobra.Command{Use: "refunds", Short: "List refunds"}
	l := paymentList(operator.ListRefunds, (*operator.Desk).Refunds, "REFUND", casetext.ExplainRefundFailure)
	cmd.AddCommand(l.command(&cobra.Command{
		Short: "List refunds, newest first",
		Long:  "Lists refunds, newest first, with their reasons and why one failed.",
	}))
	return cmd
}

func paymentList(
	kind operator.List, read func(*operator.Desk, context.Context, operator.Query) (operator.Page[operator.PaymentLine], error), title string,
	why func(v i18n.Locale, provider, code, message string) string,
) *listing[operator.PaymentLine] {
	states, note := operator.PaymentStates, "DISPUTE"
	if kind == operator.ListRefunds {
		states, note = operator.RefundStates, "REASON"
	}
	l := new(listing[operator.PaymentLine])
	*l = listing[operator.PaymentLine]{
		list: kind, states: states, read: read,
		shown: func(v i18n.Locale) list[operator.PaymentLine] {
			head := "TIME\tORDER\t" + title + "\tSTATE\tAMOUNT\tPROVIDER\tTRANSACTION ID\tWHY\t" + note + "\tSUBJECT"
			return list[operator.PaymentLine]{string(kind), "newest", head, func(p operator.PaymentLine) []string {
				because := "-"
				if p.Status == "failed" {
					because = orDash(why(v, p.Provider, text(p.FailureCode), text(p.FailureMessage)))
				}
				if p.Submitted {
					because = "Submitted; its money has yet to arrive."
				} else if p.Manual && p.Status != "failed" {
					because = "Repaid outside the provider."
				} else if p.Held != "" {
					because = "Held (" + p.Held + "); it pays no order."
				}
				paid := amountOrUnknown(p.Amount, p.Currency, p.AmountUnknown)
				if l.isForPerson {
					p.Status = p.ShownAs
				}
				noted := map[string]string{"DISPUTE": p.Dispute, "REASON": p.Reason}[note]
				return []string{
					formatTime(v, p.CreatedAt), p.OrderID, p.ID, p.Status, paid, p.Provider, derefOrDash(p.TradeNo),
					because, orDash(noted), orDash(p.Subject),
				}
			}}
		},
	}
	return l
}

func zoneFlag(cmd *cobra.Command, zone *string) {
	cmd.Flags().StringVar(zone, "zone", "UTC", "time zone, such as Asia/Shanghai")
}

func zoneOf(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("--zone is %s; write it as Asia/Shanghai: %w", terminal.Sanitize(name), err)
	}
	return zone, nil
}

// formatTime formats a time for a table, in the locale's time zone.
func formatTime(v i18n.Locale, t time.Time) string { return t.In(v.Zone).Format(time.DateTime) }

func text(pointer *string) string {
	if pointer == nil {
		return ""
	}
	return *pointer
}
