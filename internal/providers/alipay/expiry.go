package alipay

import (
	"regexp"
	"strconv"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// codeLife is how long the buyer can scan a code of precreate, whatever is asked for
	// (opendocs.alipay.com/open/02ekfg). It is also how long a link can be opened where the
	// order has no end.
	codeLife = 2 * time.Hour
	// A time_expire is to be one minute to 15 days ahead.
	soonest, latest = time.Minute, 15 * 24 * time.Hour
	// grace is for who is just paying when the time is over, and for clocks that differ.
	grace = 10 * time.Minute
)

// beginsAtOnce tells the charges whose trade is there from the call on: they can be closed,
// and the same call again has to be the same, so that a time counted from now is left to
// Alipay. Others need a time_expire: without it the buyer can open a link for days, and
// nobody can close what was never opened.
func beginsAtOnce(request psp.ChargeRequest) bool {
	return methodOf(request) == methodCreate || methodOf(request) == methodPay
}

// ends is until when the buyer can pay.
func ends(request psp.ChargeRequest, now time.Time) time.Time {
	last := request.ExpiresAt
	switch {
	case !last.IsZero():
	case methodOf(request) == methodCreate:
		last = now.Add(latest)
	default:
		last = now.Add(codeLife)
	}
	if span := spanOf(request.Fields[fieldTimeout]); span > 0 && now.Add(span).Before(last) {
		last = now.Add(span)
	}
	if code := now.Add(codeLife); methodOf(request) == methodPrecreate && code.Before(last) {
		last = code
	}
	// A minute more than the least, and less than the most: it takes time to get there.
	if earliest := now.Add(soonest + time.Minute); last.Before(earliest) {
		return earliest
	}
	if farthest := now.Add(latest - time.Minute); last.After(farthest) {
		return farthest
	}
	return last
}

// unopened tells whether nobody can open the trade's code or link any more. ExpiresAt is
// what Charge told, if its answer arrived.
func unopened(trade psp.Trade) bool {
	if trade.ExpiresAt.IsZero() {
		return clock.Now().Sub(trade.StartedAt) > codeLife+grace
	}
	return clock.Now().Sub(trade.ExpiresAt) > grace
}

var timeouts = regexp.MustCompile(`^([1-9][0-9]{0,4})([mhd])$`)

// spanOf reads a timeout_express from now on; 0: it is none.
func spanOf(text string) time.Duration {
	if text == "1c" {
		now := clock.Now().In(beijing)
		return time.Date(now.Year(), now.Month(), now.Day()+1, 0, 0, 0, 0, beijing).Sub(now)
	}
	parts := timeouts.FindStringSubmatch(text)
	if parts == nil {
		return 0
	}
	count, _ := strconv.Atoi(parts[1]) // digits
	span := time.Duration(count) * map[string]time.Duration{"m": time.Minute, "h": time.Hour, "d": 24 * time.Hour}[parts[2]]
	if span > latest {
		return 0
	}
	return span
}

// moment reads one of Alipay's times; zero where it tells none.
func moment(text string) time.Time {
	at, err := time.ParseInLocation(time.DateTime, text, beijing)
	if err != nil {
		return time.Time{}
	}
	return at.UTC()
}
