package twoctwop_test

import (
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/twoctwop"
	"github.com/payonce/payonce/internal/pspsim"
)

func TestRefunds(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order1", 1000))
	first := provider.Refund(t.Context(), refundOf("r1", 300))
	require.Equal(t, sgd(300), first.Paid)
	require.Equal(t, first, provider.Refund(t.Context(), refundOf("r1", 300)))
	require.Equal(t, "11", provider.Refund(t.Context(), refundOf("r1", 100)).Code, "the same number over another amount")
	require.Equal(t, sgd(300), provider.QueryRefund(t.Context(), refundOf("r1", 300)).Paid)
	require.Equal(t, psp.InDoubt, provider.QueryRefund(t.Context(), refundOf("r1", 299)).Verdict, "a number over another amount")
	require.Equal(t, psp.Terminal, provider.Refund(t.Context(), refundOf(strings.Repeat("r", 101), 1)).Verdict)
	require.Len(t, simulator.Ledger(), 2)
}

// An unsettled payment cannot be refunded. A full refund is sent as a void instead, and a partial refund fails.
func TestUnsettledPaymentIsVoided(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, func(_ *twoctwop.Config, o *pspsim.Options) { o.Unsettled = true })
	provider.Charge(t.Context(), order("order1", 1000))
	part := provider.Refund(t.Context(), refundOf("r1", 300))
	require.Equal(t, psp.Terminal, part.Verdict)
	require.Equal(t, "12", part.Code)
	require.Equal(t, psp.NotFound, provider.QueryRefund(t.Context(), refundOf("r2", 1000)).Verdict)
	whole := provider.Refund(t.Context(), refundOf("r2", 1000))
	require.Equal(t, psp.Succeeded, whole.Verdict, "%+v", whole)
	require.Equal(t, sgd(1000), whole.Paid)
	require.Equal(t, psp.Succeeded, provider.QueryRefund(t.Context(), refundOf("r2", 1000)).Verdict)
	require.Equal(t, psp.NotFound, provider.QueryRefund(t.Context(), refundOf("r1", 300)).Verdict)
	again := provider.Refund(t.Context(), refundOf("r2", 1000))
	require.Equal(t, psp.InDoubt, again.Verdict, "voided already: to be asked about")
	require.Len(t, simulator.Ledger(), 2)
}

func xmlAnswer(kind, more string) string {
	return "<PaymentProcessResponse><processType>" + kind + "</processType><invoiceNo>order1</invoiceNo>" + more + "</PaymentProcessResponse>"
}

// A success code alone is not enough: the refund status in the response decides
// the outcome.
func TestRefundStatuses(t *testing.T) {
	t.Parallel()
	var answer string
	provider := speakingXML(t, func() string { return answer })
	for told, verdict := range map[string]psp.Verdict{
		"<respCode>00</respCode><status>RF</status>":             psp.Succeeded,
		"<respCode>00</respCode><status>RP</status>":             psp.Pending,
		"<respCode>00</respCode><status>REFUND_PENDING</status>": psp.Pending,
		"<respCode>42</respCode>":                                psp.Pending,
		"<respCode>00</respCode><status>RR1</status>":            psp.Terminal,
		"<respCode>00</respCode><status>S</status>":              psp.InDoubt,
		"<respCode>00</respCode>":                                psp.InDoubt,
		"<respCode>77</respCode><status>RF</status>":             psp.InDoubt,
		"<status>RF</status>":                                    psp.InDoubt,
		"<respCode>96</respCode>":                                psp.Transient,
		"<respCode>46</respCode>":                                psp.Terminal,
	} {
		answer = xmlAnswer("R", told)
		require.Equal(t, verdict, provider.Refund(t.Context(), refundOf("r1", 300)).Verdict, told)
	}
	for _, told := range []string{
		xmlAnswer("V", "<respCode>00</respCode><status>RF</status>"),
		"<PaymentProcessResponse><respCode>00</respCode><status>RF</status><invoiceNo>order2</invoiceNo><processType>R</processType></PaymentProcessResponse>",
		"<Other/>", "", "no XML",
	} {
		answer = told
		require.Equal(t, psp.InDoubt, provider.Refund(t.Context(), refundOf("r1", 300)).Verdict, told)
	}
}

// Our refund is found in the list by its reference. A listed refund with the
// same amount and no reference might be ours.
func TestQueryRefundReadsTheList(t *testing.T) {
	t.Parallel()
	var answer string
	provider := speakingXML(t, func() string { return answer })
	entry := func(amount, status, number string) string {
		return `<refund amount="` + amount + `" status="` + status + `" referenceNo="9001234" dateTime="` + time.Now().Format("20060102150405") +
			`" userDefined1="` + number + `"/>`
	}
	for list, verdict := range map[string]psp.Verdict{
		"":                         psp.NotFound,
		entry("3.00", "RF", "r1"):  psp.Succeeded,
		entry("3.00", "RP", "r1"):  psp.Pending,
		entry("3.00", "RFF", "r1"): psp.Terminal,
		entry("3.00", "?", "r1"):   psp.InDoubt,
		entry("4.00", "RF", "r1"):  psp.InDoubt,
		entry("what", "RF", "r1"):  psp.InDoubt,
		entry("3.00", "RF", "r2"):  psp.NotFound,
		entry("3.00", "RF", ""):    psp.InDoubt,
		`<refund amount="3.00" status="RF" dateTime="20200102030405"/>`: psp.InDoubt,
		entry("3.00", "RR", ""):                                psp.NotFound,
		entry("4.00", "RF", ""):                                psp.NotFound,
		entry("what", "RF", ""):                                psp.InDoubt,
		entry("3.00000", "RF", "") + entry("3.00", "RF", "r1"): psp.Succeeded,
	} {
		answer = xmlAnswer("RS", "<respCode>00</respCode><status>RF</status><refundList>"+list+"</refundList>")
		require.Equal(t, verdict, provider.QueryRefund(t.Context(), refundOf("r1", 300)).Verdict, list)
	}
	for _, code := range []string{"12", "17", "44", "96", "99", "77", ""} {
		answer = xmlAnswer("RS", "<respCode>"+code+"</respCode>")
		require.Equal(t, psp.InDoubt, provider.QueryRefund(t.Context(), refundOf("r1", 300)).Verdict, "a refused question: %s", code)
	}
}

// Only the documented algorithms are accepted, whatever the response's header
// says.
func TestMaintenanceAlgorithmsArePinned(t *testing.T) {
	t.Parallel()
	success := func() string { return xmlAnswer("R", "<respCode>00</respCode><status>RF</status>") }
	for name, provider := range map[string]*twoctwop.Provider{
		"RS256":        speakingSealed(t, jose.RS256, jose.RSA_OAEP, jose.A256GCM, success),
		"PS512":        speakingSealed(t, jose.PS512, jose.RSA_OAEP, jose.A256GCM, success),
		"RSA-OAEP-256": speakingSealed(t, jose.PS256, jose.RSA_OAEP_256, jose.A256GCM, success),
		"A128GCM":      speakingSealed(t, jose.PS256, jose.RSA_OAEP, jose.A128GCM, success),
	} {
		require.Equal(t, psp.InDoubt, provider.Refund(t.Context(), refundOf("r1", 300)).Verdict, name)
	}
	require.Equal(t, psp.Succeeded, speakingXML(t, success).Refund(t.Context(), refundOf("r1", 300)).Verdict)
}

// If the response to a full refund was lost, 2C2P rejects the retry as already
// refunded. Its list of refunds then shows whether that refund was ours.
func TestEverythingRefundedBefore(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order1", 1000))
	require.Equal(t, psp.Succeeded, provider.Refund(t.Context(), refundOf("r1", 1000)).Verdict)
	other := provider.Refund(t.Context(), refundOf("r2", 1000))
	require.Equal(t, psp.Terminal, other.Verdict)
	require.Equal(t, "49", other.Code)
	require.Len(t, simulator.Ledger(), 2)

	answers := []string{
		xmlAnswer("R", "<respCode>49</respCode>"),
		xmlAnswer("RS", `<respCode>00</respCode><refundList><refund amount="10.00" status="RF" referenceNo="9" userDefined1="r1"/></refundList>`),
	}
	lost := speakingXML(t, func() string {
		answer := answers[0]
		answers = answers[1:]
		return answer
	})
	require.Equal(t, psp.Succeeded, lost.Refund(t.Context(), refundOf("r1", 1000)).Verdict)
}

// An asynchronous refund is queried until it has a final status.
func TestRefundThatTakesItsTime(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, nil)
	request := order("order1", 1000)
	request.Method = "PPQR"
	provider.Charge(t.Context(), request)
	require.Equal(t, psp.Pending, provider.Refund(t.Context(), refundOf("r1", 300)).Verdict)
	require.Eventually(t, func() bool {
		return provider.QueryRefund(t.Context(), refundOf("r1", 300)).Verdict == psp.Succeeded
	}, time.Minute, 10*time.Millisecond)
}

func TestRefundAfterAFullPortalRefundIsDeclined(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order1", 1000))
	require.NoError(t, simulator.RefundInCardDashboard("2c2p", "order1", 1000))
	result := provider.Refund(t.Context(), refundOf("r1", 1000))
	require.Equal(t, psp.Terminal, result.Verdict)
	require.Equal(t, "49", result.Code)
	require.False(t, result.Ended, "it says nothing about an earlier request")
}
