package statements_test

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/statements"
)

// describe reads a file, and returns a line for each entry with its date, kind and amounts.
func describe(content string) ([]string, error) {
	var got []string
	_, err := providers.StatementReader().Read(strings.NewReader(content), int64(len(content)), func(e statements.Entry) error {
		text := fmt.Sprintf("%s %s %s %s net %s %s", e.At.Format("01-02"), e.Kind, e.Amount.Text(e.Currency), e.Currency,
			(e.Settled - e.Fee).Text(e.SettledCurrency), e.SettledCurrency)
		for i, amount := range []statements.Amount{e.Coupon, e.Tax, e.Withheld, e.Balance} {
			if amount != 0 {
				text += " " + []string{"coupon", "tax", "withheld", "balance"}[i] + " " + amount.Text("")
			}
		}
		got = append(got, text)
		return nil
	})
	return got, err
}

// record2C2P builds a record from "position=value" pairs.
func record2C2P(width int, pairs string) string {
	cells := make([]string, width)
	for _, pair := range strings.Fields("1=2C2P2026121801 3=D 8=18/12/2026 9=100000 15=001 32=THB " + pairs) {
		position, value, _ := strings.Cut(pair, "=")
		at, _ := strconv.Atoi(position)
		cells[at-1] = value
	}
	return strings.Join(cells, ",") + "\n"
}

func installments(width int) string {
	return record2C2P(width, "2=2 3=H 18=3500.00 21=105.00 30=3390.80") +
		record2C2P(width, "13=A1 15=006 18=3000.00 21=90.00 22=6.30 29=2.70 30=2906.40 43=M 44=3 45=0.00 53=VI 54=15000011") +
		record2C2P(width, "13=A2 18=500.00 21=15.00 22=1.05 29=0.45 30=484.40 53=VI 54=15000012")
}

func alipayWithCoupon(subject, store, coupon string) string {
	return "支付宝交易号,商户订单号,业务类型,商品名称,创建时间,完成时间,门店名称,对方账户,订单金额（元）,商家实收（元）,券名称,卡消费金额（元）,退款批次号/请求号,服务费（元）,分润（元）,备注\n" +
		"21,tea-1,交易," + subject + ",2026-12-17 23:59:00,2026-12-18 00:01:00," + store + ",*明,100.00,98.00," + coupon + ",0.00,,-0.60,0.00,a,b\n" +
		"#交易合计：1笔，商家实收共98.00元，商家优惠共2.00元\n"
}

func zipTexts(t *testing.T, texts ...string) string {
	t.Helper()
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for i, text := range texts {
		member, err := archive.Create(fmt.Sprintf("bill_%d.csv", i+1))
		require.NoError(t, err)
		_, err = io.WriteString(member, text)
		require.NoError(t, err)
	}
	require.NoError(t, archive.Close())
	return file.String()
}

const (
	stripeColumns   = "balance_transaction_id,created_utc,currency,gross,fee,net,reporting_category"
	stripeConverted = stripeColumns + ",customer_facing_currency,customer_facing_amount\n"
)

func TestLayouts(t *testing.T) {
	t.Parallel()
	const coupon = "12-18 payment 100.00 CNY net 97.40 CNY coupon 2.00"
	for name, test := range map[string][]string{
		"2C2P installments": {
			installments(79), "12-18 payment 3000.00 THB net 2906.40 THB tax 6.30 withheld 2.70", "12-18 payment 500.00 THB net 484.40 THB tax 1.05 withheld 0.45",
		},
		"2C2P rounded header": {
			record2C2P(67, "2=2 3=H 18=902.34 21=27.07 30=874.18") + record2C2P(67, "18=12.34 21=0.37 30=11.9511 45=13") +
				record2C2P(67, "18=890 21=26.7 30=862.231 45=14"),
			"12-18 payment 12.34 THB net 11.9511 THB", "12-18 payment 890.00 THB net 862.231 THB",
		},
		"Alipay comma in a coupon": {alipayWithCoupon("茶", "", "满50,减2"), coupon},
		"Alipay commas everywhere": {alipayWithCoupon("茶,1,2", "一店,2", "满1,000"), coupon},
		"Alipay bill in two parts": {zipTexts(t, alipayWithCoupon("茶", "", ""), "门店,名称,笔数\n合计,,2\n", alipayWithCoupon("杯", "", "")), coupon, coupon},
		"WeChat Pay refund bill": {
			"交易时间,微信订单号,商户订单号,交易状态,应结订单金额,退款申请时间,商户退款单号,退款金额,手续费,订单金额,申请退款金额\n" +
				"`2026-11-28 09:00:00,`42,`tea-1,`REFUND,`0.00,`2026-12-18 10:00:00,`rf-1,`29.00,`-0.18000,`0.00,`30.00\n总交易单数,退款总金额\n`1,`29.00\n",
			"12-18 refund -30.00 CNY net -28.82 CNY coupon -1.00",
		},
		"Stripe UTC only": {
			stripeColumns + "\ntxn_1,2026-12-18 10:00:00,usd,40.00,1.46,38.54,charge\ntxn_2,2026-12-18 10:00:00,usd,-5.00,0.00,-5.00,refund\n",
			"12-18 payment 40.00 USD net 38.54 USD", "12-18 refund -5.00 USD net -5.00 USD",
		},
		"Stripe account time zone": {
			"created," + stripeColumns + "\n2026-11-30 19:00:00,txn_1,2026-12-01 03:00:00,usd,40.00,1.46,38.54,charge\n", "12-01 payment 40.00 USD net 38.54 USD",
		},
		"time with an offset": {stripeColumns + "\ntxn_1,2026-11-30T19:00:00-08:00,usd,40.00,1.46,38.54,charge\n", "12-01 payment 40.00 USD net 38.54 USD"},
		"Stripe balance history": {
			"id,Type,Source,Amount,Fee,Net,Currency,Created (UTC)\ntxn_1,charge,ch_1,40.00,1.46,38.54,usd,2026-12-18 10:00\n" +
				"txn_2,payout,po_1,-38.54,0.00,-38.54,usd,2026-12-20 01:00\n",
			"12-18 payment 40.00 USD net 38.54 USD", "12-20 payout -38.54 USD net -38.54 USD",
		},
		"Stripe adjustments": {
			"id,Type,Source,Amount,Fee,Net,Currency,Created (UTC)\n" +
				"txn_1,adjustment,du_1,-40.00,15.00,-55.00,usd,2026-12-18 10:00\n" +
				"txn_2,adjustment,du_1,40.00,0.00,40.00,usd,2026-12-18 11:00\n" +
				"txn_3,adjustment,re_1,5.00,0.00,5.00,usd,2026-12-18 12:00\n" +
				"txn_4,adjustment,,1.00,0.00,1.00,usd,2026-12-18 13:00\n",
			"12-18 dispute -40.00 USD net -55.00 USD", "12-18 dispute_won 40.00 USD net 40.00 USD",
			"12-18 refund 5.00 USD net 5.00 USD", "12-18 other 1.00 USD net 1.00 USD",
		},
		"Stripe network costs": {
			stripeColumns + "\ntxn_2,2026-12-02 11:00:00,usd,-1.80,0.00,-1.80,network_cost\n",
			"12-02 fee -1.80 USD net -1.80 USD",
		},
		"Stripe positive payouts": {
			"payout_id,effective_at,currency,gross,fee,reporting_category\npo_1,2026-12-18,usd,78.05,0.00,payout\npo_1,2026-12-19,usd,-78.05,0.00,payout_reversal\n",
			"12-18 payout -78.05 USD net -78.05 USD", "12-19 payout 78.05 USD net 78.05 USD",
		},
		"Stripe conversion":   {stripeConverted + "txn_1,2026-12-18,eur,90.00,3.00,87.00,charge,usd,100.00\n", "12-18 payment 100.00 USD net 87.00 EUR"},
		"three decimals":      {stripeConverted + "txn_1,2026-12-18,aed,149.50,5.34,144.16,charge,kwd,12.500\n", "12-18 payment 12.500 KWD net 144.16 AED"},
		"only three decimals": {stripeConverted + "txn_1,2026-12-18,jpy,6000,200,5800,charge,kwd,12.500\n", "12-18 payment 12.500 KWD net 5800 JPY"},
	} {
		got, err := describe(test[0])
		require.NoError(t, err, name)
		require.Equal(t, test[1:], got, name)
	}
}

func TestInstallmentTransactionIDs(t *testing.T) {
	t.Parallel()
	for _, width := range []int{76, 79, 85} {
		_, got, err := read([]byte(installments(width)))
		require.NoError(t, err)
		require.Contains(t, got[0], "A1/15000011/")
		require.Contains(t, got[1], "A2/15000012/")
	}
}

func TestAddedTotalRowAndCarriageReturns(t *testing.T) {
	t.Parallel()
	for _, file := range []string{alipay, alipayFunds, wechat, stripe, settlement()} {
		want, err := describe(file)
		require.NoError(t, err)
		got, err := describe(file + "Total,,,,,,,,,,,,12,,,,,1008.50,7.25\n")
		require.NoError(t, err)
		require.Equal(t, want, got)
		got, err = describe(strings.Repeat(strings.ReplaceAll(file, "\n", "\r"), 200))
		require.NoError(t, err)
		require.Equal(t, slices.Repeat(want, 200), got)
	}
}

func TestUnusableReportsNameTheRemedy(t *testing.T) {
	t.Parallel()
	for _, test := range [][2]string{
		{"id,Created date (UTC),Amount,Amount Refunded,Currency,Fee,Status\n", `download "Balance change from activity"`},
		{"交易时间,微信支付单号,商户订单号,交易状态,交易金额(元)\n", "交易账单"},
		{strings.Replace(stripe, ",fee,", ",x,", 1), "lacks the column fee"},
		{strings.Replace(alipay, "完成时间", "x", 1), "lacks the column 完成时间"},
		{strings.Replace(wechat, "微信订单号", "x", 1), "lacks the column 微信订单号"},
		{strings.Replace(installments(79), "15000011", "", 1), "the layout is unknown"},
		{strings.Replace(alipay, "2026121822000000000000000012", "2026122500041700000000000000", 1), "shortened by a spreadsheet"},
		{strings.Replace(wechat, "`190", "`191", 1), "mixes the merchant accounts"},
		{strings.Replace(stripe, "2026-12-18 10:00:00", "", 1), "is not a supported date"},
		{strings.Replace(settlement(), "951.85", "951.86", 1), "net amounts"},
	} {
		_, err := describe(test[0])
		require.ErrorContains(t, err, test[1])
	}
}

func TestCutAtEveryByte(t *testing.T) {
	t.Parallel()
	converted := stripeConverted + "txn_1,2026-12-18,eur,90.00,3.00,87.00,charge,usd,100.00\n"
	quoted := `"` + strings.NewReplacer(",", `","`, "\n", "\"\n\"").Replace(strings.TrimSpace(converted)) + `"`
	for _, file := range []string{alipay, string(gbk(t, alipayFunds)), wechat, settlement(), installments(79), stripe, converted, quoted, zipTexts(t, wechat)} {
		want, err := describe(file)
		require.NoError(t, err)
		for size := range len(file) {
			statement, _, err := read([]byte(file[:size]))
			if err != nil {
				continue
			}
			got, err := describe(file[:size])
			require.NoError(t, err)
			require.True(t, slices.Equal(want[:len(got)], got), "%q from %q", got, file[:size])
			require.Equal(t, statement.Format.Totals != nil, statement.Verified)
			if statement.Verified {
				require.Equal(t, want, got, file[:size])
			}
		}
	}
}

func TestWithoutTotals(t *testing.T) {
	t.Parallel()
	body, _, _ := strings.Cut(wechat, "总交易单数")
	_, err := describe(body)
	require.ErrorIs(t, err, statements.ErrNoTotals)
	reader := providers.StatementReader()
	reader.WithoutTotals = true
	statement, _, err := reader.Summarize(strings.NewReader(body), int64(len(body)))
	require.NoError(t, err)
	require.False(t, statement.Verified)
	_, _, err = reader.Summarize(strings.NewReader(body), int64(len(body)-len("0.00\n")))
	require.ErrorContains(t, err, "ends inside this row")
}

func TestWorkbooks(t *testing.T) {
	t.Parallel()
	for name, sample := range samples(t) {
		book := excelize.NewFile()
		_, err := book.NewSheet("December")
		require.NoError(t, err)
		for y, row := range sample.rows {
			for x, text := range row {
				cell, err := excelize.CoordinatesToCellName(x+1, y+1)
				require.NoError(t, err)
				if at, err := time.Parse(time.DateTime, text); err == nil {
					require.NoError(t, book.SetCellValue("December", cell, at))
				} else if number, err := strconv.ParseFloat(text, 64); err == nil {
					require.NoError(t, book.SetCellFloat("December", cell, number, 17, 64))
				} else {
					require.NoError(t, book.SetCellStr("December", cell, text))
				}
			}
		}
		file, err := book.WriteToBuffer()
		require.NoError(t, err)
		_, want, err := read(sample.content)
		require.NoError(t, err)
		_, got, err := read(file.Bytes())
		require.NoError(t, err, name)
		require.Equal(t, want, got, name)
	}
}

// countingFile counts the bytes that are read.
type countingFile struct {
	io.ReaderAt
	read int
}

func (f *countingFile) ReadAt(into []byte, at int64) (int, error) {
	f.read += len(into)
	return f.ReaderAt.ReadAt(into, at)
}

func TestOversizedFilesAreRejectedEarly(t *testing.T) {
	t.Parallel()
	blank := stripe + strings.Repeat("\n", 16<<20)
	var member bytes.Buffer
	packer := gzip.NewWriter(&member)
	_, err := io.WriteString(packer, blank)
	require.NoError(t, errors.Join(err, packer.Close()))
	for name, content := range map[string]string{
		"lines": blank, "gzip": member.String(), "gzip of 1 GiB": strings.Repeat(member.String(), 64), "zip": zipTexts(t, blank),
		"members": zipTexts(t, slices.Repeat([]string{stripe}, 1001)...),
	} {
		file := &countingFile{ReaderAt: strings.NewReader(content)}
		_, _, err := providers.StatementReader().Summarize(file, int64(len(content)))
		require.ErrorIs(t, err, statements.ErrTooLarge, name)
		require.Less(t, file.read, len(content), name)
	}
	_, _, err = providers.StatementReader().Summarize(strings.NewReader(stripe), statements.MaxSize+1)
	require.ErrorIs(t, err, statements.ErrTooLarge)
}

func TestInsertedColumnBetweenBackticks(t *testing.T) {
	t.Parallel()
	want, err := describe(wechat)
	require.NoError(t, err)
	got, err := describe(strings.NewReplacer(",商户号", ",,商户号", ",`190", ",,`190").Replace(wechat))
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func TestStripeRowWithTheWrongSignIsRejected(t *testing.T) {
	t.Parallel()
	for category, gross := range map[string]string{"refund": "5.00", "charge": "-5.00", "refund_failure": "-5.00", "charge_failure": "5.00"} {
		_, err := describe(fmt.Sprintf("%s\ntxn_1,2026-12-18 10:00:00,usd,%s,0,%[2]s,%s\n", stripeColumns, gross, category))
		require.ErrorContains(t, err, "line 2: the amount has the wrong sign for a "+category)
	}
}

func TestSpacesAfterSeparatorsInWeChatTotals(t *testing.T) {
	t.Parallel()
	got, err := describe("交易时间, 微信订单号, 商户订单号, 交易状态, 应结订单金额, 商户退款单号, 退款金额, 手续费, 订单金额\n" +
		"`2026-12-18 09:00:00, `42, `tea-1, `SUCCESS, `30.00, `0, `0.00, `0.18, `30.00\n总交易单数, 订单总金额\n`1, `30.00\n")
	require.NoError(t, err)
	require.Equal(t, []string{"12-18 payment 30.00 CNY net 29.82 CNY"}, got)
}

func TestTimeOfDayFormattedAsANumber(t *testing.T) {
	t.Parallel()
	for _, cell := range []string{`"91,209"`, `"91,209.00"`, "91.209", "91\u00a0209"} {
		file := strings.ReplaceAll(installments(79), "100000", cell)
		statement, err := providers.StatementReader().Read(strings.NewReader(file), int64(len(file)), func(e statements.Entry) error {
			require.Equal(t, "2026-12-18 09:12:09", e.At.Format(time.DateTime), cell)
			return nil
		})
		require.NoError(t, err, cell)
		require.Equal(t, 2, statement.Entries)
	}
	_, err := describe(strings.ReplaceAll(installments(79), "100000", "250000"))
	require.ErrorContains(t, err, `"250000" is not a time of day`)
}

func TestHeadersInTitleCase(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"Balance Transaction Id,Payout Id,Effective At,Currency,Gross,Fee,Reporting Category\ntxn_1,po_1,2026-12-18,usd,78.05,0.00,payout\n": "12-18 payout -78.05 USD net -78.05 USD",
		"balance_transaction_id,created,currency,gross,fee,Reporting Category\ntxn_1,2026-12-18,usd,40.00,1.46,charge\n":                     "12-18 payment 40.00 USD net 38.54 USD",
		"Created,Created UTC,Currency,Gross,Fee,reporting-category\n2026-12-17 19:00,2026-12-18 03:00,usd,40.00,1.46,charge\n":               "12-18 payment 40.00 USD net 38.54 USD",
	} {
		got, err := describe(content)
		require.NoError(t, err, content)
		require.Equal(t, []string{want}, got, content)
	}
}

func TestAReformattedTransactionIDIsQuoted(t *testing.T) {
	t.Parallel()
	for _, file := range []struct{ content, id string }{
		{record2C2P(67, "2=1 3=H 18=890 21=26.7 30=862.231") + record2C2P(67, "18=890 21=26.7 30=862.231 44=VI 45=15000001"), "15000001"},
		{installments(79), "15000011"}, {wechat, "`420002"},
	} {
		for _, form := range []string{"15000001.0", "15000001,00", "15,000,001", "15.000.001", "15 000 001", "15\u202f000\u202f001", "15'000'001", "1,50,00,001"} {
			cell := `"` + form + `"`
			if file.content == wechat {
				cell = "`" + form
			}
			_, err := describe(strings.Replace(file.content, file.id, cell, 1))
			require.ErrorContains(t, err, strconv.Quote(form)+" is an ID that a spreadsheet reformatted as a number")
		}
	}
}
