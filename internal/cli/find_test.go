package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
)

func TestFoundDisputeIsOpenLostOrWon(t *testing.T) {
	t.Parallel()
	for status, outcome := range map[string]string{"pending": "open", "succeeded": "lost", "failed": "won"} {
		require.Contains(t, foundRow(operator.Found{Kind: "dispute", Status: status}), outcome)
		require.Contains(t, foundRow(operator.Found{Kind: "refund", Status: status}), status)
	}
}
