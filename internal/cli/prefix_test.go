package cli

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

// mustServe is serveOnly for flags that the server accepts.
func (s *shop) mustServe(args ...string) (stop func() error) {
	s.t.Helper()
	stop, err := s.serveOnly(args...)
	require.NoError(s.t, err)
	return stop
}

func (s *shop) expectNoStart(message string, args ...string) {
	s.t.Helper()
	_, err := s.serveOnly(args...)
	require.ErrorContains(s.t, err, message)
}

// showCode starts a QR payment of 10.00 CNY, and returns its reference.
func (s *shop) showCode(provider, order string) string {
	s.t.Helper()
	var charge struct {
		Number string `json:"number"`
	}
	body := strings.Replace(qrCharge(order), "wechat", provider, 1)
	response := s.expect(http.StatusCreated, "/v1/charges", provider+order, body)
	require.NoError(s.t, json.Unmarshal([]byte(response), &charge))
	return charge.Number
}

// control calls one of the simulator's controls for a trade.
func (s *shop) control(path, provider, number, fields string) {
	s.t.Helper()
	response := httptest.NewRecorder()
	s.simulator.Handler().ServeHTTP(response, httptest.NewRequestWithContext(s.t.Context(), http.MethodPost, path,
		strings.NewReader(fmt.Sprintf(`{"provider":%q,"out_trade_no":%q,%s}`, provider, number, fields))))
	require.Less(s.t, response.Code, 300, response.Body)
}

const (
	pay           = `"action":"pay"`
	foreignAmount = `"amount":1000,"currency":"CNY"`
)

// queryUntil makes the running server query its providers until the SQL condition holds.
func (s *shop) queryUntil(condition string) {
	s.t.Helper()
	conn := s.db.Conn(s.t)
	for began := time.Now(); one(s.t, conn, "SELECT ("+condition+")::text") != "true"; {
		if time.Since(began) > 2*time.Minute {
			s.t.Fatalf("%s is still false: %s", condition, s.summarize())
		}
		run(s.t, conn, testenv.UpdateUnlockedSQL("payments.movements", "due_at = now()", "status = 'pending'"))
		time.Sleep(50 * time.Millisecond)
	}
}

// summarize lists the states of the orders, the refunds and the kinds of the cases.
func (s *shop) summarize() string {
	return one(s.t, s.db.Conn(s.t), `SELECT concat_ws(' ',
		(SELECT string_agg(order_id || ':' || status, ' ' ORDER BY order_id) FROM payments.orders),
		(SELECT string_agg(kind, ' ') FROM payments.movements WHERE kind = 'refund'),
		(SELECT string_agg(kind, ' ' ORDER BY kind) FROM payments.cases WHERE resolved_at IS NULL))`)
}

// addNeighbour returns a new installation on the same provider accounts.
func (s *shop) addNeighbour() *shop {
	other := &shop{t: s.t, db: pgtest.New(s.t), simulator: s.simulator, providers: s.providers}
	require.NoError(s.t, apikeys.Store(s.t.Context(), other.db.Conn(s.t), "sk_test_shop", "shop", ""))
	return other
}

// addCopy returns an installation with the identity and the settings of s, after payonce detach-copy.
func (s *shop) addCopy() *shop {
	staging := s.addNeighbour()
	conn := staging.db.Conn(s.t)
	_, err := conn.Exec(s.t.Context(), `UPDATE payments.installation AS i SET (installation_id, policy) =
		(SELECT o.installation_id, o.policy FROM json_populate_record(i, $1::text::json) AS o)`,
		one(s.t, s.db.Conn(s.t), "SELECT to_json(i)::text FROM payments.installation AS i"))
	require.NoError(s.t, err)
	run(s.t, conn, "SELECT payments.detach_copy()")
	return staging
}

func TestThePrefixIsChosenOnce(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	s.expectNoStart("Does any other system")
	require.NoError(t, s.mustServe("--number-prefix", "typo")())
	s.mustServe("--number-prefix", "none")
	require.Equal(t, "100101", s.showCode("alipay", "100101"))
	s.mustServe()
	require.Equal(t, "100102", s.showCode("alipay", "100102"))
	s.mustServe("--number-prefix", "first")
	require.Equal(t, "first100103", s.showCode("alipay", "100103"))
	s.mustServe()
	require.Equal(t, "first100104", s.showCode("alipay", "100104"))
	s.expectNoStart("set it to first", "--number-prefix", "second")
	s.expectNoStart("set it to first", "--number-prefix", "none")
}

func TestStripeAloneNeedsNoPrefix(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerAtOnce)
	all := maps.Clone(s.providers)
	maps.DeleteFunc(s.providers, func(name, _ string) bool { return !strings.Contains(name, "STRIPE") })
	s.mustServe()
	s.expect(http.StatusCreated, "/v1/charges", "1", cardCharge("order1"))
	s.providers = all
	s.expectNoStart("Does any other system")
}

func TestAListedMerchantChoosesItsPrefixOnce(t *testing.T) {
	t.Parallel()
	s, file := newShop(t, pspsim.BuyerWaits), filepath.Join(t.TempDir(), "merchants.yaml")
	alipay := map[string]string{}
	for name, value := range s.providers {
		if key, ok := strings.CutPrefix(name, "PAYONCE_ALIPAY_"); ok {
			alipay[strings.ToLower(key)] = value
		}
	}
	s.providers = nil
	list := func(prefix string) []string {
		content, err := json.Marshal(map[string]any{"merchants": map[string]any{
			"shop": map[string]any{"number_prefix": prefix, "providers": map[string]any{"alipay": alipay}},
		}})
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, content, 0o600))
		return []string{"--merchants", file}
	}
	s.expectNoStart(`number_prefix of merchant "shop" is needed`, list("")...)
	s.mustServe(list("none")...)
	require.Equal(t, "100101", s.showCode("alipay", "100101"))
	s.mustServe(list("tea")...)
	require.Equal(t, "tea100102", s.showCode("alipay", "100102"))
	s.expectNoStart("set it to tea", list("")...)
	staging := s.addCopy()
	staging.expectNoStart("this copy's original", list("tea")...)
	staging.expectNoStart("this copy's original", list("tea2")...)
}

// The policies are those that 0.11.0 stores without flags, and with the flags of its checklist.
func TestAnExtraPaymentFollowsTheDatabase(t *testing.T) {
	t.Parallel()
	const stored = `{"lease_ns": 60000000000, "key_ttl_ns": 86400000000000, "number_prefix": %q, "auto_refund": %t}`
	for name, test := range map[string]struct {
		policy, flags, prefix, want string
	}{
		"new":             {"", "--number-prefix none", "", "refund"},
		"earlier default": {fmt.Sprintf(stored, "", false), "", "", "second_payment"},
		"earlier flags": {
			fmt.Sprintf(stored, "live", true), "--number-prefix live --second-payment refund", "live", "refund",
		},
		"a prefix none": {fmt.Sprintf(stored, "none", false), "--number-prefix none", "none", "second_payment"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, pspsim.BuyerWaits)
			run(t, s.db.Conn(t), "UPDATE payments.installation SET policy = nullif('"+test.policy+"', '')::jsonb")
			s.mustServe(strings.Fields(test.flags)...)
			for _, provider := range []string{"alipay", "wechat"} {
				require.Equal(t, test.prefix+"100101", s.showCode(provider, "100101"))
			}
			s.control("/buyer", "wechat", test.prefix+"100101", pay)
			s.control("/buyer", "alipay", test.prefix+"100101", pay)
			s.queryUntil("SELECT count(*) = 2 FROM payments.movements WHERE kind = 'charge' AND status = 'succeeded'")
			require.Equal(t, "100101:paid "+test.want, s.summarize())
		})
	}
}

// Two installations, a detached copy and a hand-written shop sell the same order IDs through one Alipay account, whose
// status queries omit the passback metadata.
func TestSystemsOnOneAccountKeepTheirPayments(t *testing.T) {
	t.Parallel()
	first := newShop(t, pspsim.BuyerWaits)
	first.simulator.SetWalletRules(pspsim.WalletRules{OmitPassback: true})
	first.mustServe("--number-prefix", "a1")
	second, staging := first.addNeighbour(), first.addCopy()
	second.mustServe("--number-prefix", "b2")
	staging.expectNoStart("Does any other system")
	for _, prefix := range []string{"a1", "A", "a12"} {
		staging.expectNoStart("the prefix a1 of this copy's original", "--number-prefix", prefix)
	}
	staging.mustServe("--number-prefix", "c3")
	staging.mustServe()

	// Each system is paid for one of the four orders.
	systems := []*shop{first, second, staging}
	for i, s := range systems {
		for order := range 4 {
			if number := s.showCode("alipay", fmt.Sprint(7000+order)); order == i {
				s.control("/buyer", "alipay", number, pay)
			}
		}
	}
	first.control("/payments", "alipay", "7003", foreignAmount)
	for i, s := range systems {
		// Once a second query of a charge has begun, the result of the first is stored.
		enough := one(t, s.db.Conn(t), "SELECT (max(inquiries) + 2)::text FROM payments.movements")
		s.queryUntil("SELECT bool_and(status = 'succeeded' OR inquiries >= " + enough + ") FROM payments.movements")
		want := strings.Replace("7000:processing 7001:processing 7002:processing 7003:processing",
			fmt.Sprint(7000+i, ":processing"), fmt.Sprint(7000+i, ":paid"), 1)
		require.Equal(t, want, s.summarize())
	}
	require.Equal(t, 4, first.countLedger("charge"))
	require.Zero(t, first.countLedger("refund"))
}

func TestAPrefixNeverProvesAPayment(t *testing.T) {
	t.Parallel()
	ours := newShop(t, pspsim.BuyerWaits)
	ours.simulator.SetWalletRules(pspsim.WalletRules{OmitPassback: true})
	ours.mustServe("--number-prefix", "live")
	theirs, staging := ours.addNeighbour(), ours.addCopy()
	theirs.mustServe("--number-prefix", "live")
	staging.mustServe("--number-prefix", "none") // Its order live7002 gets our reference too.

	for _, order := range []string{"7001", "7002", "7003"} {
		ours.showCode("alipay", order)
		run(t, ours.db.Conn(t), `SELECT payments.cancel_order('shop', '`+order+`');
			UPDATE payments.orders SET cancelled_at = cancelled_at - interval '2 seconds'`) // Alipay reports whole seconds.
	}
	theirs.control("/buyer", "alipay", theirs.showCode("alipay", "7001"), pay)
	staging.control("/buyer", "alipay", staging.showCode("alipay", "live7002"), pay)
	ours.control("/payments", "alipay", "live7003", foreignAmount)
	for _, s := range []*shop{ours, theirs, staging} {
		s.queryUntil("SELECT bool_and(status = 'succeeded') FROM payments.movements WHERE kind = 'charge'")
	}
	require.Equal(t, "7001:closed 7002:closed 7003:closed"+strings.Repeat(" unverified_payment", 3), ours.summarize())
	require.Equal(t, "7001:paid live7002:paid", theirs.summarize()+" "+staging.summarize())
	require.Zero(t, ours.countLedger("refund"))
}
