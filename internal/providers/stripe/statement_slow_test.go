//go:build slow

package stripe_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// The request is valid according to Stripe's OpenAPI description, and the
// description's example response can be parsed.
func TestStatementAgainstStripeMock(t *testing.T) {
	t.Parallel()
	config := simulatedConfig(t)
	config.SecretKey, config.BaseURL = "sk_test_123", psptest.StartStripeMock(t, "../../..").String()
	provider, err := stripe.New(config)
	require.NoError(t, err)
	var file bytes.Buffer
	require.NoError(t, provider.Statement(t.Context(), "", time.Now(), &file))
	require.Equal(t, 2, strings.Count(file.String(), "\n"))
}
