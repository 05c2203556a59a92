package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/doctor"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

// liveBody is the page with this server's current activity.
type liveBody struct {
	snapshot

	Figures metrics.Figures
	Listed  int
}

func (c *Console) live(v *visit) error {
	now, err := c.snapshot(v.r.Context())
	if err != nil {
		return err
	}
	return v.render(http.StatusOK, "live", v.text("live"), liveBody{now, c.Figures(), maxListed})
}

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

// upkeepBody is the page with the state of the purge job and the doctor's findings.
type upkeepBody struct {
	snapshot

	Job    operator.PurgeJob
	Report doctor.Report
}

// DueInquiries counts the charges and refunds whose status query is due.
func (b upkeepBody) DueInquiries() int64 { return b.DueCharges + b.DueRefunds }

func (c *Console) upkeep(v *visit) error {
	ctx := v.r.Context()
	now, err := c.snapshot(ctx)
	if err != nil {
		return err
	}
	body := upkeepBody{snapshot: now}
	if body.Job, err = c.desk.PurgeJob(ctx); err != nil {
		return err
	}
	if body.Report, err = c.examine(ctx); err != nil {
		return err
	}
	return v.render(http.StatusOK, "upkeep", v.text("upkeep"), body)
}

func (c *Console) examine(ctx context.Context) (doctor.Report, error) {
	conn, err := c.Pool.Acquire(ctx)
	if err != nil {
		return doctor.Report{}, fmt.Errorf("look at the database's health: %w", err)
	}
	defer conn.Release()
	return doctor.Examine(ctx, conn.Conn())
}
