package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/timeline"
	"github.com/payonce/payonce/internal/providers"
)

// pageRows is how many rows a page of a list has.
const pageRows = 50

// listRow is an order, a payment or a refund in a list.
type listRow struct {
	Merchant, OrderID, State, Provider, TradeNo, Currency string
	Amount, Refunded                                      int64
	// Why says why a payment or refund failed. Reason says why a refund was requested.
	Why, Reason string
	// Delivery says why a paid order is not deliverable.
	Delivery          string
	At                time.Time
	Submitted, Manual bool
	AmountUnknown     bool
	operator.Purchase
}

// listBody is a page of a list with its filters.
type listBody struct {
	// What is the name of the list, which is also the name of its page.
	What                      string
	Merchant, State, Provider string
	// Kind and Kinds apply only to cases.
	Kind  string
	Kinds []caseKind
	// From and To are dates, and Min and Max are amounts. All four hold the text that the user typed.
	From, To, Min, Max string
	Currency           string
	Totals             operator.Totals
	States, Providers  []string
	Problem            string
	Rows               []listRow
	Cases              []caseCard
	// Next, First and CSV are URLs. Next and First are empty if there is no such page.
	Next, First, CSV string
}

var lists = map[string]struct {
	states []string
	read   func(*visit, operator.Query, *listBody) (next string, err error)
}{
	"orders":   {operator.OrderStates, readOrders},
	"payments": {operator.PaymentStates, readPayments},
	"refunds":  {operator.RefundStates, readRefunds},
	"cases":    {operator.CaseStates, readCases},
}

// list serves a list as a page, or as a file for a spreadsheet.
func (c *Console) list(what string) func(*visit) error {
	return func(v *visit) error {
		asked, own := v.r.URL.Query(), lists[what]
		body := listBody{
			What: what, Merchant: v.merchant(), State: asked.Get("state"), Provider: asked.Get("provider"), Kind: asked.Get("kind"),
			From: cmp.Or(asked.Get("from"), asked.Get("day")), To: cmp.Or(asked.Get("to"), asked.Get("day")), Min: asked.Get("min"), Max: asked.Get("max"),
			States: own.states, Providers: providers.Names(), Currency: asked.Get("currency"),
		}
		title := v.text(what)
		if what == "cases" && body.State == "resolved" {
			title = v.text("cases_closed")
		}
		query, problem := body.readFilters(v.zone)
		query.After = asked.Get("after")
		if problem != "" {
			body.Problem = v.text(problem)
			return v.render(http.StatusUnprocessableEntity, "list", title, body)
		}
		if asked.Get("format") == "csv" {
			return v.download(operator.List(what), query, body.fileName())
		}
		next, err := own.read(v, query, &body)
		if errors.Is(err, operator.ErrCursor) {
			return errNotFound
		} else if err != nil {
			return err
		}
		if len(body.Rows) > 0 && query.After == "" {
			if body.Totals, err = v.desk.Totals(v.r.Context(), operator.List(what), query); err != nil {
				return err
			}
		}
		body.CSV = body.address("format", "csv")
		if next != "" {
			body.Next = body.address("after", next)
		}
		if query.After != "" {
			body.First = body.address("", "")
		}
		return v.render(http.StatusOK, "list", title, body)
	}
}

// readFilters builds a query from the list's filters. If a filter is invalid, problem is the key of the error message
// in texts.
func (b listBody) readFilters(zone *time.Location) (query operator.Query, problem string) {
	query = operator.Query{Merchant: b.Merchant, State: b.State, Provider: b.Provider, Kind: b.Kind, Limit: pageRows}
	var errFrom, errTo error
	if b.From != "" {
		query.From, _, errFrom = operator.Day(b.From, zone)
	}
	if b.To != "" {
		_, query.Until, errTo = operator.Day(b.To, zone)
	}
	var minOK, maxOK bool
	query.Amounts.Min, minOK = readBound(b.Min)
	query.Amounts.Max, maxOK = readBound(b.Max)
	switch {
	case !storable(b.Provider) || b.State != "" && !slices.Contains(b.States, b.State) || b.Kind != "" && !slices.Contains(casetext.Kinds(), b.Kind):
		return query, "list_problem"
	case errFrom != nil || errTo != nil || b.To != "" && !query.From.Before(query.Until):
		return query, "list_bad_days"
	case !query.Amounts.SetCurrency(b.Currency):
		return query, "list_bad_currency"
	case !minOK || !maxOK || query.Amounts.Max > 0 && query.Amounts.Min > query.Amounts.Max:
		return query, "list_bad_amounts"
	}
	return query, ""
}

// CountFilters counts the filters that are set. The title of the collapsed filter form shows this
// count.
func (b listBody) CountFilters() int {
	return len(slices.DeleteFunc([]string{b.Merchant, b.State, b.Provider, b.From, b.To, b.Min, b.Max, b.Currency}, func(value string) bool { return value == "" }))
}

// NameState returns the name of a state's text in this list.
func (b listBody) NameState(state string) string {
	return qualifyState(strings.TrimSuffix(b.What, "s"), state)
}

// fileName builds the name of a CSV download from the list's name and date range.
func (b listBody) fileName() string {
	if b.To == b.From || b.To == "" {
		return b.What + b.From
	}
	return b.What + b.From + "_" + b.To
}

// address returns the URL of the same list with one query parameter set to the given value. An empty value omits the
// parameter.
func (b listBody) address(name, value string) string {
	query := url.Values{}
	for name, value := range map[string]string{
		"merchant": b.Merchant, "state": b.State, "provider": b.Provider, "kind": b.Kind, "from": b.From, "to": b.To, "min": b.Min, "max": b.Max,
		"currency": b.Currency, name: value,
	} {
		if value != "" {
			query.Set(name, value)
		}
	}
	return Root + "/" + b.What + "?" + query.Encode()
}

// download streams all matching rows as CSV.
func (v *visit) download(list operator.List, query operator.Query, name string) error {
	if err := http.NewResponseController(v.w).SetWriteDeadline(time.Now().Add(transferTimeout)); err != nil {
		return fmt.Errorf("extend the download's deadline: %w", err)
	}
	query.Limit = 0
	v.w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	v.w.Header().Set("Content-Disposition", `attachment; filename="`+name+`.csv"`)
	if err := v.desk.WriteCSV(v.r.Context(), v.w, list, query, v.zone); err != nil {
		v.Log.ErrorContext(v.r.Context(), "could not finish a list export", "list", name, "error", err)
		panic(http.ErrAbortHandler) // so that the browser does not keep a partial file
	}
	return nil
}

func readOrders(v *visit, query operator.Query, body *listBody) (string, error) {
	page, err := v.desk.Orders(v.r.Context(), query)
	for _, o := range page.Rows {
		var delivery string
		if !o.Deliverable && o.UndeliverableReason != "unpaid" && o.Status != "refunded" {
			delivery = timeline.DescribeDelivery(v.locale(), operator.Order{UndeliverableReason: o.UndeliverableReason})
		}
		if query.State == operator.StateOwed { // The amount is the debt, not what was paid.
			o.Status = operator.StateOwed
		}
		body.Rows = append(body.Rows, listRow{
			Merchant: o.Merchant, OrderID: o.ID, State: o.Status, Provider: orEmpty(o.Provider), Amount: o.Amount, Refunded: o.Refunded, Currency: o.Currency, At: o.CreatedAt,
			Purchase: o.Purchase, Delivery: delivery,
		})
	}
	return page.Next, err
}

func readPayments(v *visit, query operator.Query, body *listBody) (string, error) {
	page, err := v.desk.Payments(v.r.Context(), query)
	body.add(v.locale(), page.Rows, casetext.ExplainDecline)
	return page.Next, err
}

func readRefunds(v *visit, query operator.Query, body *listBody) (string, error) {
	page, err := v.desk.Refunds(v.r.Context(), query)
	body.add(v.locale(), page.Rows, casetext.ExplainRefundFailure)
	return page.Next, err
}

func (b *listBody) add(locale i18n.Locale, lines []operator.PaymentLine, why func(locale i18n.Locale, provider, code, message string) string) {
	for _, m := range lines {
		row := listRow{
			Merchant: m.Merchant, OrderID: m.OrderID, State: m.ShownAs, Provider: m.Provider, TradeNo: orEmpty(m.TradeNo), Amount: m.Amount, Currency: m.Currency, At: m.CreatedAt,
			Purchase: m.Purchase, Reason: m.Reason, Submitted: m.Submitted, Manual: m.Manual, Refunded: m.Refunded,
			AmountUnknown: m.AmountUnknown,
		}
		if m.Status == "failed" {
			row.Why = why(locale, m.Provider, orEmpty(m.FailureCode), orEmpty(m.FailureMessage))
		}
		b.Rows = append(b.Rows, row)
	}
}

func readCases(v *visit, query operator.Query, body *listBody) (string, error) {
	if query.State == "" {
		query.State = "open"
	}
	page, err := v.desk.CaseList(v.r.Context(), query)
	if err != nil {
		return "", err
	}
	body.Cases = v.cards(page.Rows)
	for i := range body.Cases {
		body.Cases[i].Selectable = body.Cases[i].Acts && body.Cases[i].Closes == "" && len(body.Cases) > 1
	}
	if query.State == "open" && query.Provider == "" && body.From+body.To == "" { // the counts per kind ignore these filters
		body.Kinds, _, err = v.countCases(body.Merchant, body.Kind)
	}
	return page.Next, err
}

func orEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}
