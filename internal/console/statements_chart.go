package console

import (
	"slices"
	"time"

	"github.com/payonce/payonce/internal/reconciliation"
)

// The geometry of the chart, in the units of its view box.
const (
	chartSlot   = 20
	chartHeight = 120.0
)

// chart shows a month of one account and currency: incoming money above the axis, and
// refunds, disputes and payouts below.
type chart struct {
	Width int
	Axis  float64
	// Highest is the amount of the longest bar in either direction, in minor units.
	Highest int64
	Bars    []chartBar
}

type chartBar struct {
	Day     time.Time
	X       int
	In, Out int64
	// Top is the y coordinate of the top of the bar for incoming money.
	Top, InHeight, OutHeight float64
	Missing, Differs         bool
}

// Chart lays out the days of an account in one currency. It is nil if there is nothing to draw.
func (b statementsBody) Chart(account *reconciliation.AccountReport, currency string) *chart {
	var c chart
	for i, day := range b.Period.Days() {
		c.Bars = append(c.Bars, chartBar{
			Day: day, X: i * chartSlot,
			Missing: slices.ContainsFunc(account.MissingDays, day.Equal), Differs: slices.ContainsFunc(account.OpenDays[currency], day.Equal),
		})
	}
	var highest, lowest int64
	for _, d := range b.Days {
		if d.Provider == account.Provider && d.Account == account.Account && d.Currency == currency {
			bar := &c.Bars[d.Day.Day()-b.Period.First.Day()]
			for _, amount := range []int64{d.Payments.Amount, d.Refunds.Amount, d.Disputes.Amount, d.Payout.Amount, d.Other.Amount} {
				bar.In, bar.Out = bar.In+max(amount, 0), bar.Out+min(amount, 0)
			}
			highest, lowest = max(highest, bar.In), min(lowest, bar.Out)
		}
	}
	if b.Period.IsDay() || highest == lowest {
		return nil
	}
	scale := chartHeight / float64(highest-lowest)
	c.Width, c.Axis, c.Highest = len(c.Bars)*chartSlot, float64(highest)*scale, max(highest, -lowest)
	for i := range c.Bars {
		bar := &c.Bars[i]
		bar.InHeight, bar.OutHeight = float64(bar.In)*scale, float64(-bar.Out)*scale
		bar.Top = c.Axis - bar.InHeight
	}
	return &c
}
