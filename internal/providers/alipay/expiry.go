package alipay

import (
	"cmp"
	"regexp"
	"strconv"
	"time"

	sdk "github.com/smartwalle/alipay/v3"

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
)

// setExpiry sets the trade's time limit and returns until when the buyer can pay.
//
// Links and QR codes need an absolute time_expire, since no call closes one that was never
// opened. The other methods create their trade at once, and a resend must be identical,
// so a limit that counts from now is left to Alipay.
func (p *Provider) setExpiry(trade *sdk.Trade, request psp.ChargeRequest) time.Time {
	now, method := clock.Now(), methodOf(request)
	if method == methodPay {
		trade.TimeoutExpress = cmp.Or(request.Fields[fieldTimeout], paymentCodeTimeout)
		return now.Add(passwordTime)
	}
	if method != methodCreate && p.config.LinkLifetime > 0 {
		// A request's own timeout overrides the setting, as for a link sent by mail.
		limit := now.Add(cmp.Or(spanOf(request.Fields[fieldTimeout]), p.config.LinkLifetime))
		if request.ExpiresAt.IsZero() || limit.Before(request.ExpiresAt) {
			request.ExpiresAt = limit
		}
	}
	last := ends(request, now)
	if method == methodCreate && (request.ExpiresAt.IsZero() || last.Before(request.ExpiresAt)) {
		trade.TimeoutExpress = request.Fields[fieldTimeout]
	} else {
		trade.TimeExpire = last.In(beijing).Format(time.DateTime)
	}
	return last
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
		return clock.Now().Sub(trade.StartedAt) >= codeLife+psp.CloseGrace
	}
	return clock.Now().Sub(trade.ExpiresAt) >= psp.CloseGrace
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
