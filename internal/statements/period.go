package statements

import (
	"strings"
	"time"

	"github.com/payonce/payonce/internal/i18n"
)

// Period is a range of calendar days that includes both First and Last. A day is represented as midnight UTC of its
// date.
type Period struct{ First, Last time.Time }

// DayOf returns the date that t has in its own time zone.
func DayOf(t time.Time) time.Time {
	year, month, day := t.Date()
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
}

// OneDay returns the period that consists of t's date. If t is zero, so is the period.
func OneDay(t time.Time) Period { return Period{DayOf(t), DayOf(t)} }

// MonthOf is the calendar month of t's date.
func MonthOf(t time.Time) Period {
	first := DayOf(t).AddDate(0, 0, 1-t.Day())
	return Period{first, first.AddDate(0, 1, -1)}
}

const monthLayout = "2006-01"

// ParsePeriod reads a day such as 2026-12-19, a month such as 2026-12, or some days of one
// month such as 2026-12-19..2026-12-21.
func ParsePeriod(text string) (Period, error) {
	if from, to, isRange := strings.Cut(text, ".."); isRange {
		first, errFirst := time.Parse(time.DateOnly, from)
		last, errLast := time.Parse(time.DateOnly, to)
		if errFirst == nil && errLast == nil && first.Year() > 1 && !last.Before(first) && MonthOf(first).Contains(last) {
			return Period{first, last}, nil
		}
	}
	if day, err := time.Parse(time.DateOnly, text); err == nil && day.Year() > 1 {
		return OneDay(day), nil
	}
	if month, err := time.Parse(monthLayout, text); err == nil && month.Year() > 1 {
		return MonthOf(month), nil
	}
	return Period{}, i18n.Errorf(i18n.Text{
		"%.40q is neither a day nor a month: write it as 2026-12-19 or 2026-12",
		"%.40q 既不是日期也不是月份：请写成 2026-12-19 或 2026-12",
	}, text)
}

// IsZero reports whether the period is unset.
func (p Period) IsZero() bool { return p.First.IsZero() }

// IsDay reports whether the period is a single day.
func (p Period) IsDay() bool { return p.First.Equal(p.Last) }

// IsMonth reports whether the period is a calendar month.
func (p Period) IsMonth() bool { return p.First.Day() == 1 && p.Last.Equal(MonthOf(p.First).Last) }

// Contains reports whether the period includes the given day.
func (p Period) Contains(day time.Time) bool { return !day.Before(p.First) && !day.After(p.Last) }

// Days lists the days of the period.
func (p Period) Days() []time.Time {
	var days []time.Time
	for day := p.First; !p.IsZero() && !day.After(p.Last); day = day.AddDate(0, 0, 1) {
		days = append(days, day)
	}
	return days
}

// String formats the period as a day (2026-12-19), a month (2026-12) or a range (2026-12-19..2026-12-21).
func (p Period) String() string {
	switch {
	case p.IsZero():
		return ""
	case p.IsDay():
		return p.First.Format(time.DateOnly)
	case p.IsMonth():
		return p.First.Format(monthLayout)
	}
	return p.First.Format(time.DateOnly) + ".." + p.Last.Format(time.DateOnly)
}
