package reconciliation

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/statements"
)

// defaultMaxLookUps limits how many lines of one file are looked up at the provider. Each takes about 400 bytes of
// memory.
const defaultMaxLookUps = 1_000_000

// errUnmatchable means that a line lacks the IDs that payonce stores.
var errUnmatchable = i18n.Errorf(i18n.Text{"matching needs the columns", "对账需要以下列"})

// identity holds the kind and IDs of one transaction. A transaction can have two sources: a file that the user
// imports, and a report that payonce downloads from the provider. The file's kind and IDs may be missing or
// misleading, so an identity comes from the report and replaces them. It has no amounts, because the amounts to
// reconcile must come from the file.
type identity struct {
	kind                                                                 statements.Kind
	number, tradeNo, refundNo, refundTradeNo, mark, orderID, cardCountry string
	hasMark                                                              bool
}

// identities maps the line IDs of a file to their identities. A nil value is a line that the provider has not listed.
type identities map[string]*identity

// complete replaces the IDs and the kind of an entry with those that the provider's own report has for it.
func (all identities) complete(e statements.Entry) (statements.Entry, error) {
	switch found, wanted := all[e.ID]; {
	case found != nil:
		e.Kind, e.Number, e.TradeNo, e.RefundNo, e.RefundTradeNo = found.kind, found.number, found.tradeNo, found.refundNo, found.refundTradeNo
		e.Mark, e.HasMark, e.OrderID, e.MissingColumns = found.mark, found.hasMark, found.orderID, nil
		e.CardCountry = cmp.Or(e.CardCountry, found.cardCountry)
	case wanted && e.MissingColumns != nil:
		return e, i18n.Errorf(i18n.Text{
			"the configured account has no transaction %.60q on that day: the file may be of another account or of a sandbox",
			"已配置的账户当天没有交易 %.60q：该文件可能属于其他账户或沙盒",
		}, e.ID)
	}
	return e, nil
}

// findDownloader returns the adapter that can look up a file's lines at the provider. It returns nil if the
// provider is not configured, or if the format has no line IDs that also appear in the provider's own report.
func (b *Books) findDownloader(format *statements.Format) psp.Statements {
	for _, provider := range b.Providers {
		if adapter, ok := provider.(psp.Statements); ok && provider.Name() == format.Provider && format.UniqueIDs {
			return adapter
		}
	}
	return nil
}

// lookUpLines finds the IDs and kind of each line of an imported file, by downloading the provider's own reports for
// the dates of those lines. For example, Stripe's balance history export needs this: it has no PaymentIntent IDs, may
// give a refund the ID of its charge, and labels a dispute as an "adjustment".
func lookUpLines(ctx context.Context, adapter psp.Statements, file *statements.File, limit int) (identities, error) {
	all, days := identities{}, map[time.Time]bool{}
	_, err := file.Read(func(e statements.Entry) error {
		if e.ID != "" {
			all[strings.Clone(e.ID)], days[statements.DayOf(e.At)] = nil, true
		}
		if len(all) > limit {
			return i18n.Errorf(i18n.Text{"%w: more than %d lines need their IDs from the provider", "%w：超过 %d 行需要向支付渠道查询编号"}, statements.ErrTooLarge, limit)
		}
		return cmp.Or(checkDays(len(days)), ctx.Err())
	})
	if err != nil {
		return nil, err
	}
	left := len(all)
	for _, day := range appendNeighbors(days) {
		if left == 0 {
			break
		}
		err := readDownload(ctx, adapter, day, func(e statements.Entry) error {
			if found, wanted := all[e.ID]; wanted && found == nil {
				left--
				all[strings.Clone(e.ID)] = &identity{
					kind: e.Kind, number: strings.Clone(e.Number), tradeNo: strings.Clone(e.TradeNo), refundNo: strings.Clone(e.RefundNo),
					refundTradeNo: strings.Clone(e.RefundTradeNo), mark: strings.Clone(e.Mark), orderID: strings.Clone(e.OrderID), hasMark: e.HasMark,
					cardCountry: strings.Clone(e.CardCountry),
				}
			}
			return nil
		})
		if err != nil {
			return nil, i18n.Errorf(i18n.Text{
				"the file lacks IDs that matching needs, and the provider could not be asked for them: %w",
				"文件缺少对账所需的编号，且无法向支付渠道查询：%w",
			}, err)
		}
	}
	return all, nil
}

// appendNeighbors returns the given days, followed by the days just before and after them. An imported file may use
// another time zone than the provider, so the provider may report one of its lines a day earlier or later.
func appendNeighbors(days map[time.Time]bool) []time.Time {
	own, beside := slices.SortedFunc(maps.Keys(days), time.Time.Compare), map[time.Time]bool{}
	for _, day := range own {
		beside[day.AddDate(0, 0, -1)], beside[day.AddDate(0, 0, 1)] = true, true
	}
	maps.DeleteFunc(beside, func(day time.Time, _ bool) bool { return days[day] })
	return append(own, slices.SortedFunc(maps.Keys(beside), time.Time.Compare)...)
}

// readDownload downloads the provider's payments report for one day, and calls the given function for every entry.
func readDownload(ctx context.Context, adapter psp.Statements, day time.Time, each func(statements.Entry) error) error {
	var download statements.Download
	if err := adapter.Statement(ctx, adapter.StatementReports()[0], day, &download); errors.Is(err, psp.ErrStatementEmpty) {
		return nil
	} else if err != nil {
		return err
	}
	content, err := download.Content()
	if err == nil {
		_, err = providers.StatementReader().Read(content, content.Size(), each)
	}
	return err
}
