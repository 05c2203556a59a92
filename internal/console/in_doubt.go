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
	Keys   []operator.Key
	Listed int
}

func (c *Console) inDoubt(v *visit) error {
	ctx := v.r.Context()
	body := inDoubtBody{Now: time.Now(), Listed: maxListed}
	var err error
	if body.Doubts, err = c.desk.InDoubt(ctx, maxListed); err != nil {
		return err
	}
	keys, err := c.desk.Keys(ctx, operator.Filter{State: "in_doubt", Limit: maxListed})
	if err != nil {
		return err
	}
	for _, key := range keys {
		ofADoubt := func(d operator.Doubt) bool { return d.Scope == key.Scope && d.Key == key.Key }
		if !slices.ContainsFunc(body.Doubts, ofADoubt) {
			body.Keys = append(body.Keys, key)
		}
	}
	return v.render(http.StatusOK, "in_doubt", v.text("in_doubt_page"), body)
}
