package console

import (
	"net/http"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/operator"
)

// caseKind is a link to the open cases of one kind.
type caseKind struct {
	Title, URL string
	Count      int64
	Chosen     bool
}

// countCases returns a link to all open cases, followed by a link for each kind of case. It returns no
// links if no case is open.
func (v *visit) countCases(merchant, chosen string) (kinds []caseKind, total int64, err error) {
	counts, err := v.desk.CountCases(v.r.Context(), merchant)
	if len(counts) == 0 {
		return nil, 0, err
	}
	list := listBody{What: "cases", Merchant: merchant}
	kinds = []caseKind{{Title: v.text("all"), URL: list.address("", ""), Chosen: chosen == ""}}
	for _, count := range counts {
		kinds[0].Count += count.Count
		kinds = append(kinds, caseKind{
			Title: casetext.Describe(v.locale(), casetext.Case{Kind: count.Kind}).Title, URL: list.address("kind", count.Kind),
			Count: count.Count, Chosen: count.Kind == chosen,
		})
	}
	return kinds, kinds[0].Count, nil
}

// resolveCase closes a single case, or all the cases selected on a page. All of them get the same reason.
func (c *Console) resolveCase(v *visit) error {
	orderID, reason := v.form.Get("order"), strings.TrimSpace(v.form.Get("reason"))
	var ids []int64
	for _, text := range v.form["case"] {
		id, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return rejection{http.StatusBadRequest, "error.bad_form"}
		}
		ids = append(ids, id)
	}
	switch n := utf8.RuneCountInString(reason); {
	case len(ids) > pageRows || !storable(orderID+reason):
		return rejection{http.StatusBadRequest, "error.bad_form"}
	case len(ids) == 0:
		return rejection{http.StatusUnprocessableEntity, "error.no_case"}
	case n < 1 || n > 1000:
		return rejection{http.StatusUnprocessableEntity, "end_need_reason"}
	}
	notice := "cases_resolved"
	outcomes, err := c.desk.ResolveCases(v.r.Context(), ids, v.person, reason)
	for n, outcome := range outcomes {
		c.Log.InfoContext(v.r.Context(), "resolved a case manually", "operator", v.person, "case_id", ids[n], "outcome", outcome)
		if len(ids) == 1 {
			notice = "case_" + string(outcome)
		} else if outcome != operator.CaseResolved {
			notice = "cases_partly"
		}
	}
	if err != nil {
		return err
	}
	switch back := v.form.Get("back"); {
	case back != "":
		return v.redirectWithNotice(notice, safeRedirect(back))
	case orderID == "": // the case has no known order
		return v.redirectWithNotice(notice, Root+"/cases")
	}
	return v.redirectWithNotice(notice, orderURL(v.merchant(), orderID))
}

// reopenCase undoes the write-off of a closed case.
func (c *Console) reopenCase(v *visit) error {
	one, err := v.findCase(v.form.Get("case"))
	if err != nil {
		return err
	}
	reason := strings.TrimSpace(v.form.Get("reason"))
	if n := utf8.RuneCountInString(reason); n < 1 || n > 1000 || !storable(reason) {
		return rejection{http.StatusUnprocessableEntity, "end_need_reason"}
	}
	outcome, err := c.desk.ReopenCase(v.r.Context(), one.ID, v.person, reason)
	if err != nil {
		return err
	}
	c.Log.InfoContext(v.r.Context(), "reopened a case", "operator", v.person, "case_id", one.ID, "outcome", outcome)
	return v.redirectWithNotice("case_"+string(outcome), orderURL(one.Merchant, one.OrderID))
}
