package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/statementtest"
)

// wechatBill is a WeChat Pay statement with two payments. The first has payonce's mark, but is not in the database.
// The second was made by another program on the same account.
const wechatBill = "交易时间,微信订单号,商户订单号,交易状态,货币种类,应结订单金额,商户退款单号,退款金额,商品名称,商户数据包,手续费,订单金额,申请退款金额\n" +
	"`2025-11-18 09:20:11,`420001,`tea-1,`SUCCESS,`CNY,`10.00,`0,`0.00,`=cmd,`ch_01a293889b81770299d25e292ed0add7,`0.06000,`10.00,`0.00\n" +
	"`2025-11-18 10:02:45,`420002,`coffee-1,`SUCCESS,`CNY,`1.00,`0,`0.00,`cup,`,`0.00600,`1.00,`0.00\n" +
	"总交易单数,应结订单总金额,退款总金额,手续费总金额,订单总金额,申请退款总金额\n`2,`11.00,`0.00,`0.06600,`11.00,`0.00\n"

func TestStatementImport(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	run := func(args ...string) string {
		t.Helper()
		text, code := command(t, "", append([]string{"statement"}, append(args, "--database-url", db.URL)...)...)
		require.Zero(t, code, text)
		return text
	}
	require.Contains(t, run("show", "2025-11-18"), "No statement of 2025-11-18 was read")
	path := filepath.Join(t.TempDir(), "bill.csv")
	require.NoError(t, os.WriteFile(path, []byte(wechatBill), 0o600))
	for range 2 {
		require.Contains(t, run("import", path), "wechat trade bill, 2 lines compared")
		require.Regexp(t, `(?s)Asia/Shanghai.*payments +1 +10.00\nfees +0.06\nother programs +1 +1.00\n.*net +10.934\ndifference +10.00\n`, run("show", "2025-11-18"))
		require.Regexp(t, `(?m)^Paid, but not recorded here +2025-11-18 +wechat +tea-1 +420001 +10.00 CNY +0.00 +Look at the order`, run("show", "2025-11-18"))
	}
	require.Contains(t, run("show", "2025-11-18", "--format", "csv"), "2025-11-18,wechat,Asia/Shanghai,CNY,payments,,,,,1,10.00,,,,\r\n")
	require.Contains(t, run("show", "2025-11-18", "--format", "json"), `"difference":"10.00"`)
	log := run("log", "--from", "2025-11-18", "--to", "2025-11-18")
	require.Equal(t, log, run("log", "2025-11"))
	require.Equal(t, 5, strings.Count(log, "\n"), "a head, our payment, another program's, and their totals: %s", log)
	require.Contains(t, log, "other_program_total,,,wechat,payment,,,,,,,,CNY,CNY,1,1.00,0.006")
	require.Contains(t, log, "total,,,wechat,payment,,,,,,,,CNY,CNY,1,10.00,0.06")

	for _, refused := range []struct{ says, args string }{
		{"write it as 2026-12-19", "show yesterday"}, {"it may be text, json or csv", "show 2025-11-18 --format xls"},
		{"unknown statement format", "import cli.go"}, {"is before", "log --from 2025-11-18 --to 2025-11-17"},
		{"both --from and --to", "log"}, {"Open differences: 1.", "sign-off 2025-11"}, {"is not a month", "sign-off 2025-11-18"},
		{"write it as alipay=0.6%", "import " + path + " --fees alipay"},
	} {
		text, code := command(t, "", append(append([]string{"statement"}, strings.Fields(refused.args)...), "--database-url", db.URL)...)
		require.NotZero(t, code)
		require.Contains(t, text, refused.says)
	}
}

func TestStatementHistory(t *testing.T) {
	t.Parallel()
	db, dir := pgtest.New(t), t.TempDir()
	run := func(wantCode int, args ...string) string {
		t.Helper()
		text, code := command(t, "", append([]string{"statement"}, append(args, "--database-url", db.URL)...)...)
		require.Equal(t, wantCode, code, text)
		return text
	}
	write := func(name, content string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
		return filepath.Join(dir, name)
	}
	cut, _, _ := strings.Cut(wechatBill, "总交易单数")
	text := run(exitFailed, "import", write("cut.csv", cut), write("first.csv", wechatBill), "--actor", "ann")
	require.Contains(t, text, "--without-totals")
	require.Contains(t, text, "This is import 2.", "a bad file does not stop the others")
	require.Contains(t, run(exitFound, "show", "2025-11-18", "--check"), "wechat: Open differences: 1.")

	run(0, "import", write("corrected.csv", strings.Replace(wechatBill, "ch_01a", "other", 1)), "--replace", "2")
	require.Regexp(t, `(?s)nothing matched.*No line is payonce's.*Balances were not checked`, run(0, "show", "2025-11-18", "--check"))
	require.Contains(t, run(0, "import", filepath.Join(dir, "first.csv")), "skipped. This file is import 2, which was replaced")
	require.Contains(t, run(exitFailed, "import", write("17.csv", strings.ReplaceAll(wechatBill, "11-18", "11-17")), "--replace", "3"), "and period")
	require.Contains(t, run(exitFailed, "empty", "wechat", "2025-11-18"), "has transactions")
	require.Regexp(t, `(?m)^2 +wechat +trade bill +2025-11-18 +2 +replaced +ann +\S+ +[0-9a-f]{12} +first.csv$`, run(0, "imports", "2025-11"))
	require.Contains(t, run(exitFound, "show", "2025-11", "--check"), "No complete statement: 2025-11-19..2025-11-30.")
	run(0, "empty", "wechat", "2025-11")
	require.Contains(t, run(0, "show", "2025-11", "--check", "--format", "json"), `"reconciled":true`)

	require.Contains(t, run(0, "sign-off", "2025-11", "--actor", "ann"), "2025-11 is signed off for wechat.")
	require.Contains(t, run(exitFailed, "undo", "3"), "2025-11 is signed off")
	require.Contains(t, run(exitFailed, "reopen", "2025-11"), "needs a reason")
	run(0, "reopen", "2025-11", "--actor", "bob", "--reason", "wrong file")
	require.Regexp(t, `(?s)Signed off by ann on .*Reopened by bob on .*: wrong file\.`, run(0, "show", "2025-11"))
	run(0, "undo", "3")
	run(exitFound, "show", "2025-11", "--check")
	run(0, "undo", "2")
	require.Contains(t, run(0, "show", "2025-11"), "No complete statement: 2025-11-18.", "the declaration omitted it")
	require.Contains(t, run(exitFailed, "undo", "3"), "no active import 3")
	require.Contains(t, run(exitFailed, "import", "x", "--merchant", "nobody"), "--merchants")
	require.Contains(t, run(0, "show", "2025-11", "--merchant", "nobody"), "No statement of 2025-11")
}

func TestStatementWithOneLine(t *testing.T) {
	t.Parallel()
	path, url := filepath.Join(t.TempDir(), "report.csv"), pgtest.New(t).URL
	require.NoError(t, os.WriteFile(path, []byte("balance_transaction_id,created_utc,currency,gross,fee,reporting_category\ntxn_1,2025-11-10 10:00:00,usd,-5.00,0,fee\n"), 0o600))
	require.Contains(t, runForOutput(t, url, "statement read "+path), ", 1 line. ")
	require.Contains(t, runForOutput(t, url, "statement read --csv "+path), ",1,-5.00,0.00,-5.00\r\n")
	require.Contains(t, runForOutput(t, url, "statement import "+path), ", 1 line compared.")
	require.Contains(t, runForOutput(t, url, "statement import --json "+path), `"import_id":1,"status":"duplicate","lines":1`)
}

func TestFutureDaysAreNotMissing(t *testing.T) {
	t.Parallel()
	db, today := pgtest.New(t), statements.DayOf(time.Now().UTC())
	yesterday := today.AddDate(0, 0, -1)
	runForOutput(t, db.URL, "statement empty stripe "+yesterday.Format(time.DateOnly))
	books := reconciliation.Books{DB: db.Conn(t)}
	report, err := books.Report(t.Context(), statements.Period{First: yesterday, Last: today.AddDate(0, 0, 9)}, 1)
	require.NoError(t, err)
	require.False(t, report.Reconciled())
	require.Contains(t, report.Accounts[0].Findings(i18n.English), "The period has not ended yet.")
	for _, day := range report.Accounts[0].MissingDays { // only if midnight has just passed
		require.True(t, day.Before(statements.DayOf(time.Now().UTC())), day)
	}
}

func TestDownloadsAreNamedAsInImports(t *testing.T) {
	for name, value := range startSimulator(t) {
		t.Setenv(name, value)
	}
	sheet := runForOutput(t, pgtest.New(t).URL, "statement --csv --day "+time.Now().AddDate(0, 0, -5).Format(time.DateOnly))
	for _, report := range []string{"alipay,,trade bill,", "alipay,,account bill,", "wechat,,trade bill,", "wechat,,fund flow bill,"} {
		require.Contains(t, sheet, report)
	}
}

func TestStatementNamesBothFeesAndAShiftedDay(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	s := statementtest.NewShop(t, db)
	s.Pay("stripe", "tea1", 1990, statementtest.Noon, true)
	s.Commit()
	path := filepath.Join(t.TempDir(), "november.csv")
	require.NoError(t, os.WriteFile(path, []byte("balance_transaction_id,created,currency,gross,fee,reporting_category,payment_intent_id\ntxn_1,"+
		statementtest.Noon.UTC().Add(8*time.Hour).Format(time.DateTime)+",usd,19.90,1.18,charge,"+s.Query("SELECT trade_no FROM payments.movements")[0]+"\n"), 0o600))
	for _, step := range [][2]string{
		{"statement import " + path + " --day 2025-11 --fees stripe=2.9%+0.30", "another time zone than UTC, so 2025-11-30 stays incomplete"},
		{"statement show 2025-11", `Fee higher than agreed .* 1\.18 USD +0\.88 `},
		{"statement show 2025-11 --format json", `"agreed_fee":"0.88".*"fee":"1.18"`},
		{"cases list", `US\$1\.18 instead of US\$0\.88`},
	} {
		text, code := command(t, "", append(strings.Fields(step[0]), "--database-url", db.URL)...)
		require.Zero(t, code, text)
		require.Regexp(t, step[1], text)
	}
}

func TestStatementCheckReportsAnAdjustment(t *testing.T) {
	t.Parallel()
	db, path := pgtest.New(t), filepath.Join(t.TempDir(), "bill.csv")
	run := func(wantCode int, args ...string) string {
		t.Helper()
		text, code := command(t, "", append(append([]string{"statement"}, args...), "--database-url", db.URL)...)
		require.Equal(t, wantCode, code, text)
		return text
	}
	importBills := func(period string, trades, funds []statementtest.Line) {
		for _, bill := range []string{statementtest.TradeBill("alipay", trades...), statementtest.FundsReport("alipay", funds...)} {
			require.NoError(t, os.WriteFile(path, []byte(bill), 0o600))
			run(0, "import", path, "--day", period)
		}
	}
	trades, funds, late := statementtest.NovemberWithLateFee()
	importBills("2025-11", trades, funds)
	run(0, "sign-off", "2025-11")
	require.Contains(t, run(exitFailed, "sign-off", "2025-11"), "is already signed off; to sign it off again, reopen it first")
	require.Contains(t, run(exitFailed, "sign-off", "2020-01"), "2020-01 has no statements")
	run(0, "show", "2025-11", "--check")
	importBills("2025-12-01", []statementtest.Line{late}, nil)
	require.Regexp(t, `(?s)SIGNED +ADJUSTMENT +NOW\nfees +CNY +0.60 +12.00 +12.60\nnet +CNY +99.40 +-12.00 +87.40\n.*Adjusted after the sign-off: 2025-11-30.`,
		run(exitFound, "show", "2025-11", "--check"))
	require.Contains(t, run(0, "log", "2025-11"), "adjustment,2025-11-30,,alipay,fee,")
}
