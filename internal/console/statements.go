package console

import (
	"net/http"
	"time"

	"github.com/payonce/payonce/internal/reconciliation"
)

// statementsBody is a day as the providers have it.
type statementsBody struct {
	Day         string
	Days        []reconciliation.Day
	Differences []reconciliation.Difference
}

func (c *Console) statements(v *visit) error {
	day := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -1)
	if asked := v.r.URL.Query().Get("day"); asked != "" {
		var err error
		if day, err = time.Parse(time.DateOnly, asked); err != nil {
			return refusal{http.StatusNotFound, "error.not_found"}
		}
	}
	read := reconciliation.Books{DB: c.Pool}
	days, err := read.Days(v.r.Context(), day, day)
	if err != nil {
		return err
	}
	differences, err := read.Differences(v.r.Context(), day, day)
	if err != nil {
		return err
	}
	return v.render(http.StatusOK, "statements", v.text("statements"), statementsBody{day.Format(time.DateOnly), days, differences})
}
