package pspsim

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha1" //nolint:gosec // WeChat Pay tells this hash and no other
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// wechatBills are the kinds of bills, by the last part of their paths.
var wechatBills = map[string]struct {
	write func(*wechatAPI, []booking) string
	// choice is the name of the parameter that selects the bill's content.
	choice  string
	choices []string
}{
	"tradebill":    {(*wechatAPI).tradeBill, "bill_type", []string{"", "ALL"}},
	"fundflowbill": {(*wechatAPI).fundBill, "account_type", []string{"", "BASIC"}},
}

func (a *wechatAPI) billRoutes() map[string]func(wechatRequest) answer {
	routes := map[string]func(wechatRequest) answer{"GET /v3/billdownload/file": a.downloadBill}
	for kind := range wechatBills {
		routes["GET /v3/bill/"+kind] = func(r wechatRequest) answer { return a.bill(kind, r.URL.Query()) }
	}
	return routes
}

// bill returns the download URL of a day's bill (WeChat Pay's documentation, pages 4012084430 and 4013071254).
func (a *wechatAPI) bill(kind string, query url.Values) answer {
	bill, day := wechatBills[kind], query.Get("bill_date")
	if _, err := time.Parse(time.DateOnly, day); err != nil {
		return a.parameterErrorIn("query", "bill_date", "the value is missing or not allowed")
	}
	if !slices.Contains(bill.choices, query.Get(bill.choice)) {
		return a.parameterErrorIn("query", bill.choice, "the value is not allowed")
	}
	if !a.published(wechatName, day, 10) {
		return a.error(http.StatusBadRequest, "STATEMENT_CREATING", "账单生成中，请稍后再试")()
	}
	booked := a.booked(wechatName, day)
	if len(booked) == 0 {
		return a.error(http.StatusBadRequest, "NO_STATEMENT_EXIST", "账单文件不存在")()
	}
	hash := sha1.Sum([]byte(bill.write(a, booked))) //nolint:gosec // as above
	return a.json(http.StatusOK, map[string]string{
		"hash_type": "SHA1", "hash_value": hex.EncodeToString(hash[:]),
		"download_url": "https://api.mch.weixin.qq.com/v3/billdownload/file?" + url.Values{
			"token": {kind + "." + day}, "tartype": {strings.ToLower(query.Get("tar_type"))},
		}.Encode(),
	})
}

// downloadBill serves a bill's file. The response is not signed.
func (a *wechatAPI) downloadBill(r wechatRequest) answer {
	kind, day, _ := strings.Cut(r.URL.Query().Get("token"), ".")
	bill, known := wechatBills[kind]
	if !known {
		return a.parameterErrorIn("query", "token", "the value is not allowed")
	}
	text := []byte(bill.write(a, a.booked(wechatName, day)))
	if r.URL.Query().Get("tartype") == "gzip" {
		var packed bytes.Buffer
		file := gzip.NewWriter(&packed)
		_, _ = file.Write(text)
		_ = file.Close()
		text = packed.Bytes()
	}
	return answer{status: http.StatusOK, header: http.Header{"Content-Type": {"application/octet-stream"}}, body: text}
}

// wechatLine writes a line whose cells each begin with a backtick. A line break inside
// a cell is written as a two-character escape.
func wechatLine(cells ...string) string {
	return "`" + strings.NewReplacer("\r", `\r`, "\n", `\n`).Replace(strings.Join(cells, ",`")) + "\r\n"
}

func wechatBillTime(at time.Time) string { return at.In(wechatZone).Format(time.DateTime) }

// tradeBill writes the bill of payments and refunds.
func (a *wechatAPI) tradeBill(booked []booking) string {
	var text strings.Builder
	text.WriteString("\ufeff交易时间,公众账号ID,商户号,特约商户号,设备号,微信订单号,商户订单号,用户标识,交易类型,交易状态,付款银行,货币种类,应结订单金额,代金券金额," +
		"微信退款单号,商户退款单号,退款金额,充值券退款金额,退款类型,退款状态,商品名称,商户数据包,手续费,费率,订单金额,申请退款金额,费率备注\r\n")
	var count int
	var paidSum, refundedSum, fees, coupons int64
	for _, b := range booked {
		state, payment, given := "SUCCESS", yuan(b.amount), "0.00"
		refund := []string{"0", "0", "0.00", "0.00", "", ""}
		switch b.kind {
		case bookedPayment:
			paidSum, coupons = paidSum+b.amount, coupons+b.coupon
		case bookedRefund:
			state, payment, given = "REFUND", "0.00", yuan(-b.amount)
			refund = []string{b.refund.ownNumber, b.refund.number, given, "0.00", "ORIGINAL", "SUCCESS"}
			refundedSum -= b.amount
			if !b.reversedAt.IsZero() {
				state = "REVOKED"
			}
		default:
			continue
		}
		count, fees = count+1, fees+b.fee
		keys := a.options.Keys
		cells := []string{
			wechatBillTime(b.at), keys.WeChatAppID, keys.WeChatMchID, "0", "", b.tradeNo, b.outTradeNo, "oSIMULATED", cmp.Or(b.method, "NATIVE"), state,
			"OTHERS", "CNY", yuan(max(b.amount-b.coupon, 0)), yuan(b.coupon),
		}
		cells = append(append(cells, refund...), b.subject, b.attach, yuan(b.fee)+"000", "0.60%", payment, given, "")
		text.WriteString(wechatLine(cells...))
	}
	text.WriteString("总交易单数,应结订单总金额,退款总金额,充值券退款总金额,手续费总金额,订单总金额,申请退款总金额\r\n")
	text.WriteString(wechatLine(strconv.Itoa(count), yuan(paidSum-coupons), yuan(refundedSum), "0.00", yuan(fees)+"000", yuan(paidSum), yuan(refundedSum)))
	return text.String()
}

// fundBill writes the bill that lists each change of the account's balance.
func (a *wechatAPI) fundBill(booked []booking) string {
	var text strings.Builder
	text.WriteString("\ufeff记账时间,微信支付业务单号,资金流水单号,业务名称,业务类型,收支类型,收支金额(元),账户结余(元),资金变更提交申请人,备注,业务凭证号\r\n")
	var balance, income, expenses int64
	var incomes, outgoings int
	add := func(b booking, name, kind, voucher string, amount int64) {
		balance += amount
		way := "收入"
		if amount < 0 {
			way, expenses, outgoings = "支出", expenses-amount, outgoings+1
		} else {
			income, incomes = income+amount, incomes+1
		}
		text.WriteString(wechatLine(wechatBillTime(b.at), b.tradeNo, fmt.Sprintf("1000%s%020d", b.at.In(wechatZone).Format("20060102"), incomes+outgoings), name, kind, way,
			yuan(max(amount, -amount)), yuan(balance), "system", "", voucher))
	}
	for _, b := range booked {
		balance = b.balance
		switch b.kind {
		case bookedPayment:
			add(b, "交易", "交易", b.outTradeNo, b.amount-b.coupon)
			if b.fee > 0 {
				add(b, "交易", "扣除交易手续费", b.outTradeNo, -b.fee)
			}
		case bookedRefund: // includes the returned fee
			add(b, "退款", "退款", b.refund.number, b.amount-b.fee)
		case bookedPayout:
			add(b, "提现", "提现", "", b.amount)
		}
	}
	text.WriteString("资金流水总笔数,收入笔数,收入金额,支出笔数,支出金额\r\n")
	text.WriteString(wechatLine(strconv.Itoa(incomes+outgoings), strconv.Itoa(incomes), yuan(income), strconv.Itoa(outgoings), yuan(expenses)))
	return text.String()
}
