package demo

import (
	"fmt"
	"math/rand/v2"

	"github.com/payonce/payonce/internal/pspsim"
)

// trouble is a failure scenario that some customers run into.
type trouble struct {
	says string
	// customers is the number of customers who run into this scenario.
	customers int
	// faults are injected into the customer's provider before the charge.
	faults []pspsim.Fault
	// clicks is the number of concurrent requests that the customer sends. Zero
	// means one.
	clicks int
	// event names an extra webhook that the provider sends after the payment, besides its normal webhook. times is the
	// number of copies that it sends.
	event string
	times int
	// killed means that the server is killed once, while all these customers are
	// being charged.
	killed bool
}

// midCharge is how long the provider delays a charge, in milliseconds, so that
// the server can be killed during it.
const midCharge = 700

// troubles lists the scenarios. The demo serves their customers in random order, except that the customers of the last
// scenario always come last.
var troubles = []trouble{
	{says: "nothing goes wrong", customers: 4},
	// The provider responds slowly, so that the requests of both clicks overlap.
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

// plan lists the purchases. The same seed always gives the same list.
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
				provider = "alipay" // WeChat Pay has no webhook for a closed trade
			}
			all = append(all, purchase{
				provider: provider, currency: currencies[provider], amount: 100 * (5 + random.Int64N(95)), trouble: t,
			})
		}
	}
	for i := range all {
		// The ID must suit every provider: 2C2P accepts only letters and digits, and WeChat Pay requires at least 6
		// characters.
		all[i].orderID = fmt.Sprintf("order%02d", i+1)
	}
	return all
}
