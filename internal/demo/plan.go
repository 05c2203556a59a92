package demo

import (
	"fmt"
	"math/rand/v2"

	"github.com/payonce/payonce/internal/pspsim"
)

// trouble is what happens to a customer.
type trouble struct {
	says string
	// customers is how many it happens to.
	customers int
	// faults hit the customer's provider before the charge.
	faults []pspsim.Fault
	// clicks is how often the customer clicks at once; 0 is one click.
	clicks int
	// event is what the provider tells after the payment, so many times.
	event string
	times int
	// killed: the server is, for all of them at once.
	killed bool
}

// midCharge is how long a charge takes during which the server is killed, in
// milliseconds.
const midCharge = 700

// troubles happen to customers in any order, but for the last: its customers
// come last.
var troubles = []trouble{
	{says: "nothing goes wrong", customers: 4},
	// The provider takes a moment, so that both clicks are under way.
	{says: "double click", customers: 4, clicks: 2, faults: []pspsim.Fault{{Op: "charge", Fault: "delay", DelayMS: 200}}},
	{says: "no answer after the money moved", customers: 4, faults: []pspsim.Fault{
		{Op: "charge", Fault: "drop_after"}, {Op: "query", Fault: "drop_after"},
	}},
	{says: "provider's 5xx, no money moved", customers: 2, faults: []pspsim.Fault{{Op: "charge", Fault: "error_before"}}},
	{says: "provider's 5xx after the money moved", customers: 2, faults: []pspsim.Fault{{Op: "charge", Fault: "error_after"}}},
	{says: "notification sent 4 times", customers: 2, event: "paid", times: 3},
	{says: "old notification after the payment", customers: 2, event: "closed", times: 1},
	{says: "server killed with -9 mid-charge", customers: 2, killed: true, faults: []pspsim.Fault{
		{Op: "charge", Fault: "delay", DelayMS: midCharge},
	}},
}

// purchase is what one customer wants: one packet of tea.
type purchase struct {
	orderID  string
	provider string
	amount   int64
	currency string
	trouble  trouble
}

var currencies = map[string]string{"alipay": "CNY", "wechat": "CNY", "stripe": "USD", "2c2p": "SGD"}

// plan lists the purchases, the same for the same seed.
func plan(seed uint64) []purchase {
	random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // has to repeat, guards nothing
	names := []string{"alipay", "wechat", "stripe", "2c2p"}
	var all []purchase
	for i, t := range troubles {
		if i == len(troubles)-1 {
			random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		}
		for range t.customers {
			provider := names[random.IntN(len(names))]
			if t.event == "closed" && provider == "wechat" {
				provider = "alipay" // WeChat Pay tells of payments only
			}
			all = append(all, purchase{
				provider: provider, currency: currencies[provider], amount: 100 * (5 + random.Int64N(95)), trouble: t,
			})
		}
	}
	for i := range all {
		// Letters and digits, since 2C2P takes nothing else; WeChat Pay wants 6.
		all[i].orderID = fmt.Sprintf("order%02d", i+1)
	}
	return all
}
