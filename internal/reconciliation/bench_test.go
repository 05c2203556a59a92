package reconciliation_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// BenchmarkImport reconciles one day's WeChat Pay statement against a database that has a payment for each line.
// Run it with: go test -bench Import -benchtime 1x ./internal/reconciliation
func BenchmarkImport(b *testing.B) {
	for _, lines := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint(lines), func(b *testing.B) {
			db := pgtest.New(b)
			conn := db.Conn(b)
			_, err := conn.Exec(b.Context(), fmt.Sprintf(`
INSERT INTO payments.orders (order_id, merchant, amount, currency, status, paid_charge_id, created_at, updated_at)
SELECT 'tea-' || i, 'tea', 1000, 'CNY', 'paid', 'ch_' || md5(i::text), t.at, t.at
  FROM generate_series(1, %[1]d) AS i, LATERAL (SELECT '2025-11-18 00:00+08'::timestamptz + i * interval '80 ms') AS t (at);
INSERT INTO payments.movements (movement_id, order_id, merchant, idempotency_key, fence, provider, number, amount, currency, status, trade_no,
       created_at, updated_at)
SELECT o.paid_charge_id, o.order_id, o.merchant, o.order_id, 0, 'wechat', o.order_id, o.amount, o.currency, 'succeeded',
       '42000' || substr(o.order_id, 5), o.created_at, o.created_at
  FROM payments.orders AS o ORDER BY o.created_at`, lines))
			require.NoError(b, err)
			_, err = conn.Exec(b.Context(), "VACUUM ANALYZE")
			require.NoError(b, err)
			file := writeBill(b, lines)
			info, err := file.Stat()
			require.NoError(b, err)
			most := watchMemory(b)
			for b.Loop() {
				statement, err := (&reconciliation.Books{DB: db.AppConn(b)}).Import(b.Context(), file, info.Size(), time.Date(2025, 11, 18, 0, 0, 0, 0, time.UTC))
				require.NoError(b, err)
				require.Equal(b, lines, statement.Entries)
			}
			b.ReportMetric(float64(most())/(1<<20), "MB")
			var known int64
			require.NoError(b, conn.QueryRow(b.Context(), "SELECT known FROM payments.statement_sums").Scan(&known))
			require.Equal(b, int64(lines)*1000, known)
		})
	}
}

func writeBill(b testing.TB, lines int) *os.File {
	b.Helper()
	file, err := os.Create(filepath.Join(b.TempDir(), "bill.csv"))
	require.NoError(b, err)
	b.Cleanup(func() { _ = file.Close() })
	text := bufio.NewWriter(file)
	write := func(format string, args ...any) {
		_, err := fmt.Fprintf(text, format, args...)
		require.NoError(b, err)
	}
	write("交易时间,公众账号ID,商户号,特约商户号,设备号,微信订单号,商户订单号,用户标识,交易类型,交易状态,付款银行,货币种类,应结订单金额,代金券金额," +
		"微信退款单号,商户退款单号,退款金额,充值券退款金额,退款类型,退款状态,商品名称,商户数据包,手续费,费率,订单金额,申请退款金额,费率备注\r\n")
	at := time.Date(2025, 11, 18, 0, 0, 0, 0, time.UTC)
	for i := range lines {
		write("`%s,`wx1,`190,`0,`,`42000%d,`tea-%d,`o1,`NATIVE,`SUCCESS,`OTHERS,`CNY,`10.00,`0.00,`0,`0,`0.00,`0.00,`,`,`tea,`,`0.06000,`0.60%%,`10.00,`0.00,`\r\n",
			at.Add(time.Duration(i)*80*time.Millisecond).Format(time.DateTime), i+1, i+1)
	}
	write("总交易单数,应结订单总金额,退款总金额,充值券退款总金额,手续费总金额,订单总金额,申请退款总金额\r\n`%d,`%d.00,`0.00,`0.00,`%.5f,`%[2]d.00,`0.00\r\n",
		lines, lines*10, float64(lines)*0.06)
	require.NoError(b, text.Flush())
	_, err = file.Seek(0, io.SeekStart)
	require.NoError(b, err)
	return file
}

// watchMemory returns a function that reports the peak memory that the program
// obtained from the system.
func watchMemory(b *testing.B) func() uint64 {
	b.Helper()
	stop, most := make(chan struct{}), make(chan uint64)
	go func() {
		var highest uint64
		sample := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
		for {
			metrics.Read(sample)
			highest = max(highest, sample[0].Value.Uint64()-sample[1].Value.Uint64())
			select {
			case <-stop:
				most <- highest
				return
			case <-time.After(20 * time.Millisecond):
			}
		}
	}()
	return func() uint64 { close(stop); return <-most }
}
