package console

import (
	"net/http"

	"github.com/payonce/payonce/internal/telemetry/metrics"
)

// liveBody is the page with this server's current activity.
type liveBody struct {
	snapshot

	Figures metrics.Figures
}

func (c *Console) live(v *visit) error {
	now, err := c.snapshot(v.r.Context())
	if err != nil {
		return err
	}
	return v.render(http.StatusOK, "live", v.text("live"), liveBody{now, c.Figures()})
}
