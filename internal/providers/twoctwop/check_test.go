package twoctwop_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/twoctwop"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// Check identifies the wrong setting from 2C2P's responses.
func TestCheck(t *testing.T) {
	t.Parallel()
	other := psptest.OtherKeys(t)
	for name, test := range map[string]struct {
		change func(*twoctwop.Config)
		kinds  []psp.TroubleKind
	}{
		"fine":        {func(*twoctwop.Config) {}, nil},
		"secret key":  {func(c *twoctwop.Config) { c.SecretKey = other.TwoCTwoPSecretKey }, []psp.TroubleKind{psp.TroubleKey}},
		"merchant id": {func(c *twoctwop.Config) { c.MerchantID = "JT02" }, []psp.TroubleKind{psp.TroubleAccount, psp.TroubleAccount}},
		"private key": {func(c *twoctwop.Config) { c.PrivateKey = other.TwoCTwoPMerchantPrivateKey }, []psp.TroubleKind{psp.TroubleProviderKey}},
		"2C2P's key":  {func(c *twoctwop.Config) { c.PublicKey = other.TwoCTwoPPublicKey }, []psp.TroubleKind{psp.TroubleProviderKey}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			provider, simulator, _ := setup(t, func(c *twoctwop.Config, _ *pspsim.Options) { test.change(c) })
			var kinds []psp.TroubleKind
			for _, trouble := range provider.Check(t.Context()) {
				kinds = append(kinds, trouble.Kind)
				require.NotEmpty(t, trouble.What)
			}
			require.Equal(t, test.kinds, kinds)
			require.Empty(t, simulator.Ledger())
		})
	}
	provider, _, server := setup(t, nil)
	server.Close()
	for _, trouble := range provider.Check(t.Context()) {
		require.Equal(t, psp.TroubleUnreachable, trouble.Kind)
	}
}
