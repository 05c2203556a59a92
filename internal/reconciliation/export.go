package reconciliation

import (
	"cmp"
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/csvexport"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/statements"
)

// Figure is one named amount in a report, such as a Day's "refunds" or a Balance's "opening_balance".
type Figure struct {
	// Name is in lower case, with underscores.
	Name string
	// Amount is a decimal number. Lines is how many statement lines add up to Amount. It is nil for figures whose
	// lines are not counted, such as fees.
	Amount string
	Lines  *int64
}

// IsZero reports whether the figure has nothing to show.
func (f Figure) IsZero() bool {
	return strings.Trim(f.Amount, "0.") == "" && (f.Lines == nil || *f.Lines == 0)
}

// Figures lists the sums in the order of a report.
func (d Day) Figures() []Figure {
	sum := func(name string, s Sum) Figure { return Figure{name, money.Format(s.Amount, d.Currency), &s.Count} }
	minor := func(name string, amount int64) Figure {
		return Figure{Name: name, Amount: money.Format(amount, d.Currency)}
	}
	exact := func(name string, amount statements.Amount) Figure {
		return Figure{Name: name, Amount: amount.Text(d.Currency)}
	}
	return []Figure{
		sum("payments", d.Payments), sum("refunds", d.Refunds), sum("disputes", d.Disputes), minor("coupons", d.Coupons),
		minor("converted", d.Converted), exact("fees", d.Fees), exact("tax", d.Tax), exact("withheld", d.Withheld), sum("payout", d.Payout),
		sum("other", d.Other), sum("other_programs", d.Others), exact("other_programs_net", d.OthersNet), exact("net", d.Net),
		minor("difference", d.Difference),
	}
}

// Figures lists the amounts that explain the closing balance, in the order of a report.
func (b Balance) Figures() []Figure {
	var figures []Figure
	add := func(name string, amount statements.Amount) {
		figures = append(figures, Figure{Name: name, Amount: amount.Text(b.Currency)})
	}
	if !b.PreviousDay.IsZero() {
		add("previous_closing_balance", b.Previous)
	}
	add("opening_balance", b.Opening)
	add("movements", b.Movements)
	add("in_transit", b.InTransit)
	add("differences", b.Differences)
	add("closing_balance", b.Closing)
	add("unexplained", b.Unexplained())
	return figures
}

type object map[string]any

func (o object) with(figures []Figure) object {
	for _, f := range figures {
		if o[f.Name] = f.Amount; f.Lines != nil {
			o[f.Name] = object{"lines": *f.Lines, "amount": f.Amount}
		}
	}
	return o
}

func newEncoder(out io.Writer) *json.Encoder {
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	return encoder
}

// monthAccounts returns the accounts whose totals and status an export includes. It returns none if the report covers a
// single day, because programs that read a day's export expect only day and difference rows.
func (r Report) monthAccounts() []*AccountReport {
	if r.Period.IsDay() {
		return nil
	}
	return r.Accounts
}

// WriteJSON writes the report as one JSON object per line. The member "row" gives each object's type.
func (r Report) WriteJSON(out io.Writer) (err error) {
	encoder := newEncoder(out)
	write := func(row, provider, account string, o object) {
		if o["row"], o["provider"], o["account"] = row, provider, account; err == nil {
			err = encoder.Encode(o)
		}
	}
	for _, d := range r.Days {
		write("day", d.Provider, d.Account, object{"day": d.Day.Format(time.DateOnly), "time_zone": d.Zone(), "currency": d.Currency}.with(d.Figures()))
	}
	for _, a := range r.monthAccounts() {
		for _, total := range a.Totals {
			write("total", a.Provider, a.Account, object{"currency": total.Currency}.with(total.Figures()))
		}
		for _, b := range a.Balances {
			write("balance", a.Provider, a.Account, object{"currency": b.Currency}.with(b.Figures()))
		}
		for _, t := range a.Transit {
			write("in_transit", a.Provider, a.Account, object{
				"day": t.Day.Format(time.DateOnly), "kind": t.Kind, "number": t.Number, "trade_no": t.TradeNo, "refund_no": t.RefundNo,
				"currency": t.Currency, "amount": money.Format(t.Amount, t.Currency), "arrived": t.Arrived,
			})
		}
		for _, adjusted := range a.Adjustments {
			signed, change, present := adjusted.Signed, adjusted.Change, adjusted.Present
			signed.Name, change.Name, present.Name = "signed", "adjustment", "present"
			write("adjustment", a.Provider, a.Account, object{"currency": adjusted.Currency, "figure": adjusted.Change.Name}.with([]Figure{signed, change, present}))
		}
		for _, s := range a.SignOffs {
			row := object{"signed_off": s.SignedOff, "actor": s.Actor, "reason": s.Reason, "at": s.At.UTC()}
			if s.FiguresAt != nil {
				totals := []object{}
				for _, total := range s.Totals() {
					totals = append(totals, object{"currency": total.Currency}.with(total.Figures()))
				}
				row["figures_at"], row["totals"] = s.FiguresAt.UTC(), totals
			}
			write("sign_off", a.Provider, a.Account, row)
		}
		missing := []string{}
		for _, day := range a.MissingDays {
			missing = append(missing, day.Format(time.DateOnly))
		}
		write("status", a.Provider, a.Account, object{
			"reconciled": a.Reconciled(), "missing_days": missing, "open_differences": a.Open, "findings": append([]string{}, a.Findings(i18n.English)...),
			"caveats": append([]string{}, a.Caveats(i18n.English)...), "signed_off": a.SignedOff(), "adjusted": a.Adjusted(),
		})
	}
	for _, d := range r.Differences {
		row := object{
			"day": d.Day.Format(time.DateOnly), "kind": d.Kind, "order_id": d.OrderID, "number": d.Number, "trade_no": d.TradeNo,
			"refund_no": d.RefundNo, "currency": d.Currency, "statement": money.Format(d.Amount, d.Currency),
			"payonce": money.Format(d.Known, d.Currency), "to_do": d.ToDo(i18n.Locale{}), "resolved": d.ResolvedBy != "",
		}
		for name, fee := range map[string]*statements.Amount{"fee": d.Fee, "agreed_fee": d.AgreedFee} {
			if fee != nil {
				row[name] = d.formatFee(fee)
			}
		}
		write("difference", d.Provider, d.Account, row)
	}
	return err
}

// WriteCSV writes the report as one table. Each figure, amount in transit and difference gets a row. So does each
// account's status, such as "not reconciled", together with the reasons.
func (r Report) WriteCSV(out io.Writer) error {
	sheet, err := csvexport.New(out,
		"day", "provider", "time zone", "currency", "what", "order", "number", "trade number", "what to do", "lines", "statement", "payonce", "account",
		"fee", "agreed fee")
	write := func(account string, texts []string, lines, statement, known string, fees ...string) {
		if err == nil {
			err = sheet.Row(texts, slices.Concat([]string{lines, statement, known, csvexport.Text(account)}, append(fees, "", "")[:2])...)
		}
	}
	figure := func(when, prefix string, of Day, f Figure) {
		lines := ""
		if f.Lines != nil {
			lines = strconv.FormatInt(*f.Lines, 10)
		}
		write(of.Account, []string{when, of.Provider, of.Zone(), of.Currency, prefix + strings.ReplaceAll(f.Name, "_", " "), "", "", "", ""}, lines, f.Amount, "")
	}
	sums := func(when, prefix string, d Day) {
		for _, f := range d.Figures() {
			if !f.IsZero() || f.Name == "fees" || f.Name == "net" || f.Name == "difference" {
				figure(when, prefix, d, f)
			}
		}
	}
	for _, d := range r.Days {
		sums(d.Day.Format(time.DateOnly), "", d)
	}
	for _, a := range r.monthAccounts() {
		for _, total := range a.Totals {
			sums(r.Period.String(), "total ", total)
		}
		for _, b := range a.Balances {
			for _, f := range b.Figures() {
				figure(r.Period.String(), "", Day{Provider: a.Provider, Account: a.Account, Currency: b.Currency}, f)
			}
		}
		for _, t := range a.Transit {
			what := map[bool]string{true: "brought forward ", false: "in transit "}[t.Arrived] + t.Kind
			write(a.Account, []string{t.Day.Format(time.DateOnly), a.Provider, "", t.Currency, what, "", cmp.Or(t.RefundNo, t.Number), t.TradeNo, ""},
				"1", money.Format(t.Amount, t.Currency), "")
		}
		for _, adjusted := range a.Adjustments {
			of := Day{Provider: a.Provider, Account: a.Account, Currency: adjusted.Currency}
			figure(r.Period.String(), "signed ", of, adjusted.Signed)
			figure(r.Period.String(), "adjustment of ", of, adjusted.Change)
		}
		notes := strings.Join(slices.Concat(a.Findings(i18n.English), a.Caveats(i18n.English), a.History(i18n.Locale{})), " ")
		status := map[bool]string{true: "reconciled", false: "not reconciled"}[a.Reconciled()]
		write(a.Account, []string{r.Period.String(), a.Provider, "", "", status, "", "", "", notes}, "", "", "")
	}
	for _, d := range r.Differences {
		write(d.Account, []string{d.Day.Format(time.DateOnly), d.Provider, "", d.Currency, d.Kind, d.OrderID, d.Number, d.TradeNo, d.ToDo(i18n.Locale{})},
			"1", money.Format(d.Amount, d.Currency), money.Format(d.Known, d.Currency), d.formatFee(d.Fee), d.formatFee(d.AgreedFee))
	}
	return cmp.Or(err, sheet.End())
}
