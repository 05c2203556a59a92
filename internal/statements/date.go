package statements

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/i18n"
)

// dateOrder says whether the day or the month comes first in a date.
type dateOrder int

const (
	unknownOrder dateOrder = iota
	dayFirst
	monthFirst
)

// datesSeen collects evidence of whether a file's dates have the day or the month first.
type datesSeen struct {
	order     [monthFirst + 1]string
	unclear   string
	unclearAt int
}

func (d *datesSeen) see(line int, text string) {
	parts, _, ok := dateParts(text)
	switch {
	case !ok || len(parts[0]) == 4 || number(parts[0]) == number(parts[1]):
	case number(parts[0]) > 12:
		d.order[dayFirst] = text
	case number(parts[1]) > 12:
		d.order[monthFirst] = text
	case d.unclear == "":
		d.unclear, d.unclearAt = text, line
	}
}

// decide returns whether the file's dates have the day or the month first. A date such as 18/12/2026 settles that. If
// no date does, decide returns the format that the provider documents.
func (d *datesSeen) decide(documented dateOrder) (dateOrder, error) {
	switch {
	case d.order[dayFirst] != "" && d.order[monthFirst] != "":
		return 0, i18n.Errorf(i18n.Text{
			"the dates %q and %q do not go together: in one the day comes first, in the other the month",
			"日期 %q 与 %q 格式不一致：一个日在前，另一个月在前",
		},
			d.order[dayFirst], d.order[monthFirst])
	case d.order[dayFirst] != "":
		return dayFirst, nil
	case d.order[monthFirst] != "":
		return monthFirst, nil
	case documented == unknownOrder && d.unclear != "":
		return 0, lineError(d.unclearAt, i18n.Errorf(i18n.Text{"%q may be two days: write the dates as year-month-day", "%q 可能指两个不同的日期：请写成年-月-日"}, d.unclear))
	}
	return documented, nil
}

// dateParts splits a date into its three numbers and the time of day. It accepts forms such as 2026-12-18 09:12:09,
// 18/12/2026 9:12 and 2026年12月18日.
func dateParts(text string) (parts [3]string, clock string, ok bool) {
	day, clock, _ := strings.Cut(strings.Replace(strings.TrimSpace(text), "T", " ", 1), " ")
	numbers := strings.FieldsFunc(day, func(r rune) bool { return strings.ContainsRune("-/.年月日", r) })
	if len(numbers) != 3 || number(numbers[0]) < 0 {
		return parts, "", false
	}
	copy(parts[:], numbers)
	return parts, strings.TrimSpace(clock), true
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil || len(text) > 4 {
		return -1
	}
	return n
}

var errDate = i18n.Errorf(i18n.Text{
	"is not a supported date: write it as 2026-12-18 09:12:09",
	"不是支持的日期格式：请写成 2026-12-18 09:12:09",
})

// clocks are the accepted time formats. A spreadsheet may drop the seconds.
var clocks = []string{"15:04:05", "15:04", "15:04:05.000", "3:04:05 PM", "3:04 PM", "150405", "15:04:05Z07:00"}

// groupedClock matches a time such as 091209 that a spreadsheet formatted as the number 91,209.
var groupedClock = regexp.MustCompile(`^(\d{1,3})[,.'’\pZ](\d{3})(?:[,.]00)?$`)

// spelled are the accepted date formats that have the month's name.
var spelled = []string{"2 Jan 2006", "2-Jan-2006", "2-Jan-06", "Jan 2, 2006", "January 2, 2006", "2 January 2006"}

// spelledOut reads a date with the month's name, or the count of days that a
// spreadsheet shows when a cell has lost its format.
func spelledOut(text string, zone *time.Location) (time.Time, bool) {
	if days, err := strconv.ParseFloat(text, 64); err == nil && days > 36526 && days < 73050 {
		seconds := math.Round(days * 24 * 60 * 60)
		at := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC).Add(time.Duration(seconds) * time.Second)
		return time.Date(at.Year(), at.Month(), at.Day(), at.Hour(), at.Minute(), at.Second(), 0, zone), true
	}
	if !strings.ContainsAny(text, "abceglnoptuvry") {
		return time.Time{}, false
	}
	for _, day := range spelled {
		for _, clock := range []string{"", " 15:04:05", " 15:04"} {
			if at, err := time.ParseInLocation(day+clock, text, zone); err == nil {
				return at, true
			}
		}
	}
	return time.Time{}, false
}

// time reads when a row happened, in the provider's time zone.
func (r Row) time(f Field) (time.Time, error) {
	text := r.Text(f)
	if at, found := spelledOut(text, r.format.Zone); found {
		text = strings.TrimSuffix(at.Format(time.DateTime), " 00:00:00")
	}
	parts, clock, ok := dateParts(text)
	if !ok {
		return time.Time{}, i18n.Errorf(i18n.Text{"%q %w", "%q %w"}, text, errDate)
	}
	year, month, day := number(parts[0]), number(parts[1]), number(parts[2])
	if len(parts[0]) != 4 {
		day, month, year = number(parts[0]), number(parts[1]), number(parts[2])
		if r.dates == monthFirst {
			day, month = month, day
		}
		if len(parts[2]) == 2 {
			year += 2000
		}
	}
	if clock == "" {
		if clock = r.Text(ClockField); groupedClock.MatchString(clock) {
			clock = groupedClock.ReplaceAllString(clock, "$1$2")
		}
		if len(clock) < 6 && !strings.Contains(clock, ":") && clock != "" {
			clock = strings.Repeat("0", 6-len(clock)) + clock // a spreadsheet drops zeros in front
		}
	}
	at := time.Date(year, time.Month(month), day, 0, 0, 0, 0, r.format.Zone)
	if year < 2000 || at.Day() != day || int(at.Month()) != month {
		return time.Time{}, i18n.Errorf(i18n.Text{"%q %w", "%q %w"}, text, errDate)
	}
	if clock == "" {
		return at, nil
	}
	for _, layout := range clocks {
		if t, err := time.Parse(layout, clock); err == nil {
			zone := r.format.Zone
			if strings.HasSuffix(layout, "Z07:00") {
				zone = t.Location()
			}
			return time.Date(year, time.Month(month), day, t.Hour(), t.Minute(), t.Second(), 0, zone).In(r.format.Zone), nil
		}
	}
	return time.Time{}, i18n.Errorf(i18n.Text{"%q is not a time of day: write it as 09:12:09", "%q 不是有效的时间：请写成 09:12:09"}, clock)
}
