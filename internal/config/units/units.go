// Package units reads durations and sizes as people type them.
package units

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	errDuration = errors.New("must be a duration with a unit, such as 10s, 5m, 24h or 7d")
	errSize     = errors.New("must be a size such as 65536, 64kB or 2MB")

	durationPart = regexp.MustCompile(`^(\d+(?:\.\d+)?)\s*([a-zA-Z]+)\s*`)
	sizePattern  = regexp.MustCompile(`^(\d+(?:\.\d+)?)\s*(?:([kmg])i?)?b?$`)
)

const day = 24 * time.Hour

var durationUnits = map[string]time.Duration{
	"ms": time.Millisecond,
	"s":  time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day,
	"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
}

// ParseDuration reads what time.ParseDuration reads, and also days, weeks and words, as in "7d" or "1 hour 30 min".
// It refuses a number without a unit, and the unit M, which may mean minutes or months.
func ParseDuration(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if duration, err := time.ParseDuration(text); err == nil {
		return duration, nil
	}
	var total time.Duration
	for {
		part := durationPart.FindStringSubmatch(text)
		if part == nil || part[2] == "M" {
			return 0, errDuration
		}
		count, err := strconv.ParseFloat(part[1], 64)
		unit, known := durationUnits[strings.ToLower(part[2])]
		length := math.Round(count * float64(unit))
		if err != nil || !known || length >= float64(math.MaxInt64-total) {
			return 0, errDuration
		}
		total += time.Duration(length)
		if text = text[len(part[0]):]; text == "" {
			return total, nil
		}
	}
}

// ParseSize reads a number of bytes, such as "2MB". As in PostgreSQL, each unit is 1024 times the previous one.
func ParseSize(text string) (int64, error) {
	part := sizePattern.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if part == nil {
		return 0, errSize
	}
	size, err := strconv.ParseFloat(part[1], 64)
	size *= map[string]float64{"": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30}[part[2]]
	if err != nil || size >= math.MaxInt64 || part[2] == "" && strings.Contains(part[1], ".") {
		return 0, errSize
	}
	return int64(size), nil
}
