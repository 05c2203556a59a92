package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// startSimulator returns the provider settings of a new simulator.
func startSimulator(t *testing.T) map[string]string {
	t.Helper()
	keys := psptest.Keys(t)
	nowhere := "https://" + freeport.Closed()
	_, server := psptest.Simulate(t, pspsim.Options{Keys: keys, Buyer: pspsim.BuyerWaits, NotifyURL: nowhere})
	return buildDevEnvironment(keys, server.URL, nowhere)
}

// The command must work during first setup, when the provider settings exist
// but the database may not.
func TestDoctorAsksTheProviders(t *testing.T) {
	_, code := command(t, "", "doctor", "--ask-providers", "--data-dir", t.TempDir())
	require.Equal(t, exitFailed, code, "no provider is configured")
	for name, value := range startSimulator(t) {
		t.Setenv(name, value)
	}
	text, code := command(t, "", "doctor", "--ask-providers", "--data-dir", t.TempDir())
	require.Zero(t, code, text)
	require.Contains(t, text, "no database was checked: 4 checks")
	require.Contains(t, text, "NOTE  provider_works: alipay: ")

	t.Setenv("PAYONCE_WECHAT_APP_ID", "wx0000000000000009")
	text, code = command(t, "", "doctor", "--ask-providers", "--database-url", pgtest.New(t).URL)
	require.Equal(t, exitFound, code)
	require.Contains(t, text, "PROBLEM  provider_account: wechat: WeChat Pay responds APPID_MCHID_NOT_MATCH")
	require.Contains(t, text, "bind the application wx0000000000000009")
	require.Contains(t, text, "PostgreSQL ")

	text, code = command(t, "", "doctor", "--ask-providers", "--database-url", "postgres://"+freeport.Closed()+"/nowhere?connect_timeout=2")
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, "provider_account")
	require.Contains(t, text, "connect to the database")

	t.Setenv("PAYONCE_ALIPAY_PRIVATE_KEY", "not a key")
	text, code = command(t, "", "doctor", "--ask-providers", "--data-dir", t.TempDir())
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, "alipay: the private key")
	require.NotContains(t, text, "nothing has to be done")
}
