package cli

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestServeRejectsThePublicKey(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	require.NoError(t, apikeys.Store(t.Context(), s.db.Conn(t), "sk_dev_payonce", devMerchant, devKeyLabel))
	_, err := s.serve()
	require.ErrorContains(t, err, "payonce apikey create")
	_, step, _ := strings.Cut(err.Error(), "run `payonce ")
	text, code := command(t, "", append(strings.Fields(strings.TrimSuffix(step, "`")), "--database-url", s.db.URL)...)
	require.Zero(t, code, text)
	_, err = s.serve()
	require.NoError(t, err)
}

func TestOnlyDevStartsADatabase(t *testing.T) {
	routes, err := filepath.Abs("testdata/routes.yaml")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	t.Setenv("PAYONCE_STRIPE_SECRET_KEY", "sk_test_a")
	t.Setenv("PAYONCE_STRIPE_WEBHOOK_SECRET", "whsec_a")
	text, code := command(t, "", "serve")
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, errNoDatabase.Error())
	require.NoDirExists(t, ".payonce")

	_, err = (&shop{t: t, db: new(pgtest.DB)}).proxy("--routes", routes)
	require.ErrorIs(t, err, errNoDatabase)
}

func TestWebhooksNeedASecret(t *testing.T) {
	t.Parallel()
	_, err := newShop(t, pspsim.BuyerWaits).serve("--outbox-url", "http://"+freeport.Closed())
	require.ErrorContains(t, err, "PAYONCE_OUTBOX_SECRET")
}

func TestMetricsAreOnlyAtTheProbeAddress(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	probes, err := freeport.Address(t.Context())
	require.NoError(t, err)
	_, err = s.serve("--probe-listen", probes)
	require.NoError(t, err)
	require.Equal(t, http.StatusNotFound, apiclient.Client{}.Get(t.Context(), "http://"+s.address+"/metrics").Status)
	require.Contains(t, get(t.Context(), "http://"+probes+"/metrics"), "payonce_build_info")
	for _, address := range []string{s.address, probes} {
		require.JSONEq(t, `{"status":"ok"}`, get(t.Context(), "http://"+address+"/healthz"))
	}
}
