package doctor

import (
	"cmp"
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/cluster/freeport"
	"github.com/payonce/payonce/internal/lab/pspsim"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
)

// asked asks all providers of a simulator, which is in another time by ahead, with the
// settings as change leaves them.
func asked(t *testing.T, ahead time.Duration, change func(map[string]string)) map[string][]Code {
	t.Helper()
	keys, err := pspsim.SharedKeys()
	require.NoError(t, err)
	simulator := pspsim.New(pspsim.Options{Keys: keys, Buyer: pspsim.BuyerWaits, NotifyURL: "https://pay.example"})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", time.Now().Add(ahead).UTC().Format(http.TimeFormat))
		simulator.Handler().ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		simulator.Close()
		server.Close()
	})
	settings := keys.Environment(server.URL, "https://pay.example")
	if change != nil {
		change(settings)
	}
	found := map[string][]Code{}
	all, err := providers.Configured(func(name string) string { return settings[name] }, nil)
	require.NoError(t, err)
	for _, provider := range all {
		report := AskProviders(t.Context(), []psp.Provider{provider})
		for _, finding := range report.Findings {
			require.NotEmpty(t, finding.Do)
			require.Contains(t, finding.What, provider.Name()+": ")
			found[provider.Name()] = append(found[provider.Name()], finding.Code)
		}
	}
	require.Empty(t, simulator.Ledger())
	return found
}

func TestAskProviders(t *testing.T) {
	t.Parallel()
	works := asked(t, 0, nil)
	require.Len(t, works, 4)
	for name, codes := range works {
		require.Equal(t, []Code{ProviderWorks}, codes, name)
	}
	wrong := asked(t, 0, func(settings map[string]string) {
		other, err := pspsim.NewKeys()
		require.NoError(t, err)
		for _, name := range []string{"PAYONCE_ALIPAY_PRIVATE_KEY", "PAYONCE_WECHAT_PUBLIC_KEY", "PAYONCE_STRIPE_SECRET_KEY"} {
			settings[name] = other.Environment("", "")[name]
		}
		settings["PAYONCE_2C2P_BASE_URL"], settings["PAYONCE_2C2P_MAINTENANCE_URL"] = "http://"+freeport.Closed(), "http://"+freeport.Closed()+"/"
	})
	require.Equal(t, []Code{ProviderKey}, wrong["alipay"])
	require.Equal(t, []Code{ProviderPublicKey}, wrong["wechat"])
	require.Equal(t, []Code{ProviderKey}, wrong["stripe"])
	require.Contains(t, wrong["2c2p"], ProviderUnreachable)
}

// A wrong clock is told as such, not as the refused signature that it leads to.
func TestAskProvidersAtAnotherTime(t *testing.T) {
	t.Parallel()
	for _, ahead := range []time.Duration{-10 * time.Minute, 10 * time.Minute} {
		for name, codes := range asked(t, ahead, func(settings map[string]string) {
			settings["PAYONCE_ALIPAY_PRIVATE_KEY"] = settings["PAYONCE_WECHAT_PRIVATE_KEY"]
		}) {
			require.Equal(t, []Code{ProviderClock}, codes, name)
		}
	}
}

// complains is a provider that has something against our settings.
type complains struct {
	psp.Provider
	trouble psp.Trouble
}

func (c complains) Name() string                        { return "alipay" }
func (c complains) Check(context.Context) []psp.Trouble { return []psp.Trouble{c.trouble} }

func TestEachTroubleIsAFinding(t *testing.T) {
	t.Parallel()
	for kind, code := range map[psp.TroubleKind]Code{
		psp.TroubleOther: ProviderAnswer, psp.TroubleUnreachable: ProviderUnreachable, psp.TroubleClock: ProviderClock,
		psp.TroubleKey: ProviderKey, psp.TroubleProviderKey: ProviderPublicKey, psp.TroubleCertificate: ProviderCertificate,
		psp.TroubleAccount: ProviderAccount, psp.TroubleContract: ProviderContract,
	} {
		for _, do := range []string{"", "look there"} {
			report := AskProviders(t.Context(), []psp.Provider{complains{trouble: psp.Trouble{Kind: kind, What: "this is so", Do: do}}})
			require.Equal(t, []Finding{{
				Code: code, Severity: catalogue[code].severity, What: "alipay: this is so", Why: catalogue[code].why, Do: cmp.Or(do, catalogue[code].do),
			}}, report.Findings)
		}
	}
}
