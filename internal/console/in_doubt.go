package console

import (
	"net/http"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/operator"
)

// inDoubtBody is the page that lists everything in doubt.
type inDoubtBody struct {
	Now    time.Time
	Doubts []operator.Doubt
	// Keys has the other keys in doubt: those that belong to no charge or refund in Doubts.
	Keys []operator.Key
}

func (c *Console) inDoubt(v *visit) error {
	ctx := v.r.Context()
	body := inDoubtBody{Now: time.Now()}
	doubts, err := c.desk.InDoubt(ctx, v.readLimit()+1)
	if err != nil {
		return err
	}
	keys, err := c.desk.Keys(ctx, operator.Filter{State: "in_doubt", Limit: v.readLimit() + 1})
	if err != nil {
		return err
	}
	body.Doubts = keepFirst(v, doubts)
	for _, key := range keepFirst(v, keys) {
		ofADoubt := func(d operator.Doubt) bool { return d.Scope == key.Scope && d.Key == key.Key }
		if !slices.ContainsFunc(doubts, ofADoubt) {
			body.Keys = append(body.Keys, key)
		}
	}
	return v.render(http.StatusOK, "in_doubt", v.text("in_doubt_page"), body)
}
