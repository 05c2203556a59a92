package alipay

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"time"

	sdk "github.com/smartwalle/alipay/v3"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.EventLister = (*Provider)(nil)

const (
	// logPageSize is the number of entries on a page of the account log. Alipay allows no smaller page.
	logPageSize = 1000
	// logPageBytes allows 16 KiB for each entry, because several of its fields are free text.
	logPageBytes = logPageSize << 14
	// logSpan is the period of the account log that is read at a time. Each period is sorted in memory, because Alipay
	// does not document the order of the entries.
	logSpan = 24 * time.Hour
	// logCallTime is the timeout for reading one page, or for the queries that confirm one entry.
	logCallTime = 30 * time.Second
	// halfFen is half of the smallest amount, in yuan. It is the tolerance for comparing a floating-point sum with
	// zero.
	halfFen = 0.005
)

// logEntry is an entry of Alipay's account log, which lists each change of the balance. Its fields are our references
// for the payment (number) and for the refund (refundID). refundID is empty unless the entry is a refund with a
// reference of its own.
type logEntry struct{ number, refundID string }

// ListEvents implements psp.EventLister by reading Alipay's account log. The log is filtered by when the money moved,
// so it includes a new refund of an old trade. ListEvents then queries each entry's trade, because an entry does not
// show whether the payment is ours, and may be only a fee or a transfer.
func (p *Provider) ListEvents(ctx context.Context, since time.Time, apply func(psp.Notification) error) error {
	// Some events report only a trade's refunded total, without a refund ID. Apply them last, so that no refund counts
	// twice. For example, after a refund of 30 with an ID, a total of 100 adds only the remaining 70.
	var totals []psp.Notification
	for end := clock.Now().Add(time.Second); since.Before(end); since = since.Add(logSpan) {
		entries, err := p.readAccountLog(ctx, since, since.Add(min(logSpan, end.Sub(since))))
		if err != nil {
			return err
		}
		confirmed, err := psp.LookUpEach(ctx, entries, func(entry logEntry) (psp.Notification, error) {
			return psp.ReadListEntry(ctx, entry.number+" "+entry.refundID, func() (psp.Notification, error) { return p.confirmEntry(ctx, entry) })
		})
		if err != nil {
			return err
		}
		for _, n := range confirmed {
			if n.Event == psp.EventRefundFull && n.RefundID == "" {
				totals = append(totals, n)
			} else if n.Event != psp.EventOther {
				if err := apply(n); err != nil {
					return err
				}
			}
		}
	}
	for _, n := range totals {
		if err := apply(n); err != nil {
			return err
		}
	}
	return nil
}

// ListLag implements psp.EventLister. Alipay documents no lag for the account log, so it is assumed to be the same
// as for queries.
func (p *Provider) ListLag() time.Duration { return queryLag }

// readAccountLog lists the distinct entries of the period [from, to), oldest first. It skips payments that the caller
// has already recorded, except fully refunded ones. A full refund may have no reference of its own, so the only way to
// find it may be to query its payment.
func (p *Provider) readAccountLog(ctx context.Context, from, to time.Time) ([]logEntry, error) {
	var items []sdk.AccountLogItem
	for page := 1; len(items) == (page-1)*logPageSize; page++ {
		err := psp.RetryListCall(ctx, func() error {
			ctx, cancel := context.WithTimeout(psp.WithResponseLimit(ctx, logPageBytes), logCallTime)
			defer cancel()
			response, err := send[struct {
				sdk.Error
				Items []sdk.AccountLogItem `json:"detail_list"`
			}](ctx, p, sdk.BillAccountLogQuery{
				StartTime: from.In(beijing).Format(time.DateTime), EndTime: to.In(beijing).Format(time.DateTime),
				PageNo: strconv.Itoa(page), PageSize: strconv.Itoa(logPageSize),
			})
			if result, failed := failure(asking, err, response, func() sdk.Error { return response.Error }); failed {
				return describeFailure("read the account log", result.Response)
			}
			items = append(items, response.Items...)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	kept := map[string]float64{} // the net amount per trade; only its sign matters
	for _, item := range items {
		amount, err := strconv.ParseFloat(item.TransAmount, 64)
		if err != nil {
			amount = math.Inf(-1)
		}
		kept[item.MerchantOrderNo] += amount
	}
	slices.SortStableFunc(items, func(a, b sdk.AccountLogItem) int {
		return cmp.Or(cmp.Compare(a.TransDt, b.TransDt), cmp.Compare(a.MerchantOutRefundNo, b.MerchantOutRefundNo))
	})
	var entries []logEntry
	seen := map[logEntry]bool{}
	for _, item := range items {
		if entry := (logEntry{item.MerchantOrderNo, item.MerchantOutRefundNo}); reference.MatchString(entry.number) && !seen[entry] {
			seen[entry] = true
			if entry.refundID != "" || kept[entry.number] < halfFen || !psp.IsRecorded(ctx, entry.number) {
				entries = append(entries, entry)
			}
		}
	}
	return entries, nil
}

// reference matches a valid merchant reference (out_trade_no). Alipay rejects a query for any other text.
var reference = regexp.MustCompile(`^[\w-]{1,64}$`)

// confirmEntry queries the trade of an account log entry and builds its event. For a fully refunded payment it builds
// a refund event, because a payment event would tell the merchant to fulfill the order.
func (p *Provider) confirmEntry(ctx context.Context, entry logEntry) (psp.Notification, error) {
	ctx, cancel := context.WithTimeout(ctx, logCallTime)
	defer cancel()
	if !psp.AwaitListTurn(ctx) {
		return psp.Notification{}, fmt.Errorf("alipay: query trade %s: the rate limit leaves no time for it", entry.number)
	}
	status := p.Query(ctx, psp.Trade{Number: entry.number})
	if !status.Verdict.IsConclusive() {
		return psp.Notification{}, describeFailure("query trade "+entry.number, status.Response)
	}
	if status.Verdict != psp.Succeeded {
		return psp.Notification{Event: psp.EventOther}, nil
	}
	n := psp.Notification{
		Event: psp.EventPaid, Key: keyOf(entry.number), Number: entry.number,
		Mark: status.Mark, TradeNo: status.TradeNo, Money: status.Paid, PaidAt: status.PaidAt, Code: status.Code,
	}
	back := psp.Response{Verdict: psp.NotFound}.ForRefund()
	if entry.refundID != "" {
		back = p.findRefund(ctx, entry.number, entry.refundID)
	}
	switch {
	case !back.Verdict.IsConclusive():
		return psp.Notification{}, describeFailure("query refund "+entry.refundID, back.Response)
	case back.Verdict == psp.Succeeded:
		n = refund(n, entry.refundID, back.Paid)
		n.Refunded, n.RefundedTotal = back.Paid, money.Money{}
	case status.Refunded:
		n = refund(n, "", status.RefundedTotal)
	}
	return n, nil
}

func describeFailure(action string, result psp.Response) error {
	return fmt.Errorf("alipay: %s: %w: %w", action, psp.ErrLookupFailed, result.Explain())
}
