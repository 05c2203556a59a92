package console

import (
	"context"
	"fmt"
	"net/http"

	"github.com/payonce/payonce/internal/doctor"
	"github.com/payonce/payonce/internal/operator"
)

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
