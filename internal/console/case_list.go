package console

import (
	"net/http"
	"strconv"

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
	seen := map[int64]*string{}
	for _, text := range v.form["case"] {
		id, err := strconv.ParseInt(text, 10, 64)
		if err != nil || len(seen) == pageRows {
			return errBadForm
		}
		seen[id] = new(v.readSeen("seen-" + text))
	}
	if len(seen) == 0 {
		return rejection{http.StatusUnprocessableEntity, "error.no_case"}
	} else if !isReason(v.readReason()) {
		return errNeedReason
	}
	outcomes, err := c.desk.ResolveCases(v.r.Context(), seen, v.person, v.readReason())
	if err != nil {
		return err
	}
	notice := "cases_resolved"
	for _, outcome := range outcomes {
		if len(seen) == 1 {
			notice = "case_" + string(outcome)
		} else if outcome != operator.CaseResolved {
			notice = "cases_partly"
		}
	}
	return v.finishForm(notice, safeRedirect(v.form.Get("back")))
}

// reopenCase undoes the write-off of a closed case. That amount never changes, so the form needs no version.
func (c *Console) reopenCase(v *visit) error {
	one, err := v.findCase()
	if err != nil {
		return err
	}
	if !isReason(v.readReason()) {
		return errNeedReason
	}
	outcome, err := c.desk.ReopenCase(v.r.Context(), one.ID, v.person, v.readReason())
	if err != nil {
		return err
	}
	return v.finishForm("case_"+string(outcome), orderURL(one.Merchant, one.OrderID))
}
