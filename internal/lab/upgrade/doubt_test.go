//go:build slow

package upgrade

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// A released server leaves three things at each provider: a charge and a refund in doubt,
// and a refund that it recorded as failed although the provider applied it. The new
// version finishes all under their old references, so no money moves twice.
func TestWorkInDoubt(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release Release) {
		r := startReleased(t, release)
		s := &scenario{t: t, server: r.servers[0], simulator: r.simulator.URL()}
		var unfinished []call
		want := map[string]int64{}
		for provider := range currencies {
			unfinished = append(unfinished, s.leaveFailedRefund(provider))
			refundID := "paid" + provider + "1"
			if chargeID := s.pay("paid"+provider, provider); release.Schema == 3 {
				refundID = chargeID // the two had separate tables, so their ids could collide
			}
			unfinished = append(unfinished, s.leaveInDoubt(provider, "paid"+provider, refundID)...)
			for entry, amount := range map[string]int64{
				"charge late": 1000, "refund late": 300, "charge paid": 1000, "refund paid": 300, "charge unclear": 1000,
			} {
				want[entry+provider] = amount
			}
		}
		for _, server := range r.running {
			server.Kill()
		}
		runCommand(t, r.db, r.newer, "migrate")
		r.simulator.Disarm()
		require.NoError(t, r.start(0, r.newer))

		for _, c := range unfinished {
			s.poll(c, http.StatusCreated, "")
		}
		moved := map[string]int64{}
		for _, entry := range r.simulator.Ledger() {
			moved[entry.Kind+" "+entry.OutTradeNo] += entry.Amount
		}
		require.Equal(t, want, moved)
	})
}
