package api

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// A client can move money twice only by using a new order or a new refund ID. If a problem's text mentions either,
// that problem must be tested in TestObeyingARejectionNeverChargesTwice or TestObeyingARejectionNeverRefundsTwice.
func TestOnlyTestedProblemsSpeakOfAnotherOrderOrRefund(t *testing.T) {
	t.Parallel()
	escapes := regexp.MustCompile(`(?i)(new|another) (order|one|refund_id)|in another way`)
	var codes []string
	for _, kind := range apiProblems() {
		if escapes.MatchString(kind.Problem().Detail) {
			codes = append(codes, kind.Code())
		}
	}
	require.ElementsMatch(t, []string{
		"order_taken", "order_mismatch", "order_closed", "order_paid", "charge_in_progress", "refund_mismatch", "refund_not_possible",
	}, codes)
}
