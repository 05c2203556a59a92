package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
)

// side is one of the two servers that are compared.
type side struct {
	name    string
	command []string
	// ordersSQL selects three columns for each order: the order number that the provider sees, the customer's order
	// ID, and whether the order is paid.
	ordersSQL string
	stockSQL  string
}

var (
	unguardedSide = side{
		name: "naive shop", command: []string{"unguarded"},
		ordersSQL: "SELECT order_id, reference, status = 'paid' FROM unguarded.orders",
		stockSQL:  "SELECT on_hand FROM unguarded.inventory WHERE sku = $1",
	}
	guardedSide = side{
		name: "payment API",
		// The demo kills the server during a charge, and must then wait for that charge's lease to expire. 12s is the
		// shortest lease that the server accepts with this provider deadline.
		command: []string{"serve", "--lease", "12s", "--provider-deadline", "2s"},
		// Stripe identifies a payment by the order ID. The other providers identify it by the charge's reference
		// (c.number).
		ordersSQL: `SELECT CASE WHEN c.provider <> 'stripe' THEN c.number ELSE o.order_id END, o.order_id, o.status = 'paid'
  FROM payments.orders AS o LEFT JOIN payments.charges AS c ON c.charge_id = o.paid_charge_id`,
		stockSQL: "SELECT on_hand FROM payments.inventory WHERE sku = $1",
	}
)

const (
	sku   = "tea"
	stock = 1000

	// requestTimeout is longer than one charge takes on either side. patience limits how long a customer
	// keeps retrying.
	requestTimeout = 15 * time.Second
	patience       = 40 * time.Second
	// calmFor is how long a run's Tally must stay unchanged before it counts as final. settleWithin is how long the
	// payment API may take to reach a correct Tally.
	calmFor      = 2 * time.Second
	settleWithin = 30 * time.Second
)

// trial is the run of one side. It holds that run's test environment and customers.
type trial struct {
	side
	*Demo
	*demoenv.Env
	customers []*customer
}

// customer buys one packet of tea and retries until the server returns a final
// response, as an app on a bad network does.
type customer struct {
	purchase
	charge *apiclient.Call
}

// runSide starts one of the two compared servers, lets all customers buy from it, and counts the results.
func (d *Demo) runSide(ctx context.Context, s side, purchases []purchase) (Tally, error) {
	d.say("\n%s\n", s.name)
	env, err := demoenv.Open(ctx, demoenv.Options{
		Binary: d.options.Binary, Args: s.command, Servers: 1, DatabaseURL: func(int) string { return d.databaseURL },
		Dir: d.dir, Name: s.command[0], Keys: d.keys,
	})
	if err != nil {
		return Tally{}, err
	}
	defer env.Close()
	p := trial{side: s, Demo: d, Env: env}
	for _, bought := range purchases {
		c, err := p.order(ctx, bought)
		if err != nil {
			return Tally{}, err
		}
		p.customers = append(p.customers, c)
	}
	struck := slices.IndexFunc(p.customers, func(c *customer) bool { return c.trouble.killed })
	for i, c := range p.customers[:struck] {
		if err := errors.Join(p.strike(ctx, c), p.show(ctx, i)); err != nil {
			return Tally{}, err
		}
	}
	if err := p.killMidCharge(ctx, p.customers[struck:]); err != nil {
		return Tally{}, err
	}
	for i := struck; i < len(p.customers); i++ {
		if err := p.show(ctx, i); err != nil {
			return Tally{}, err
		}
	}
	tally, err := p.settle(ctx)
	if err == nil && s.name == guardedSide.name {
		d.statements, err = p.closeBooks(ctx)
	}
	return tally, err
}

// order creates the order that a customer will pay. No fault is injected at
// this step.
func (p *trial) order(ctx context.Context, b purchase) (*customer, error) {
	got := p.NewCall("/v1/orders", "order-"+b.orderID, b.orderID, b.amount, map[string]any{
		"order_id": b.orderID, "amount": b.amount, "currency": b.currency, "items": []map[string]any{{"sku": sku, "quantity": 1}},
	}).SendUntilFinal(ctx, requestTimeout, patience)
	if got.Status != http.StatusCreated {
		return nil, fmt.Errorf("order %s was answered %d: %s", b.orderID, got.Status, got.Body)
	}
	return &customer{purchase: b, charge: p.NewCall("/v1/charges", "pay-"+b.orderID, b.orderID, b.amount,
		demoenv.Charge(b.orderID, b.provider, b.amount, b.currency))}, nil
}

// pay sends the charge request and retries it until the response is final.
func (c *customer) pay(ctx context.Context) error {
	if got := c.charge.SendUntilFinal(ctx, requestTimeout, patience); got.Status == 0 {
		return fmt.Errorf("order %s had no end after %s: %+v", c.orderID, patience, c.charge.Responses())
	}
	return nil
}

// strike runs a customer's payment under that customer's failure scenario.
func (p *trial) strike(ctx context.Context, c *customer) error {
	if err := p.arm(c); err != nil {
		return err
	}
	if err := together(slices.Repeat([]*customer{c}, max(1, c.trouble.clicks)), func(c *customer) error { return c.pay(ctx) }); err != nil {
		return err
	}
	if c.trouble.event == "" {
		return nil
	}
	number, err := p.awaitPayment(ctx, c)
	if err != nil {
		return err
	}
	return p.NotifyAgain(ctx, c.provider, number, c.trouble.event, c.trouble.times)
}

// arm injects the faults of the customer's scenario into the customer's
// provider.
func (p *trial) arm(c *customer) error {
	for _, fault := range c.trouble.faults {
		fault.Provider = c.provider
		if err := p.FailProvider(fault); err != nil {
			return err
		}
	}
	return nil
}

func together(customers []*customer, do func(*customer) error) error {
	errs := make([]error, len(customers))
	var running sync.WaitGroup
	for i, c := range customers {
		running.Go(func() { errs[i] = do(c) })
	}
	running.Wait()
	return errors.Join(errs...)
}

// awaitPayment waits until the customer's order is paid, and returns the order number that the provider sees.
func (p *trial) awaitPayment(ctx context.Context, c *customer) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, settleWithin)
	defer cancel()
	for {
		orders, _, err := p.readOrders(ctx)
		if err != nil {
			return "", err
		}
		if i := slices.IndexFunc(orders, func(o order) bool { return o.Reference == c.orderID && o.Paid }); i >= 0 {
			return orders[i].Number, nil
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// killMidCharge kills the server while the providers work on the customers'
// charges, and starts it again. The customers keep trying.
func (p *trial) killMidCharge(ctx context.Context, customers []*customer) error {
	for _, c := range customers {
		if err := p.arm(c); err != nil {
			return err
		}
	}
	p.say("  the server is killed with -9 while it charges the last %d; they keep trying\n", len(customers))
	reached := p.chargesAsked() + len(customers)
	paid := make(chan error, 1)
	go func() { paid <- together(customers, func(c *customer) error { return c.pay(ctx) }) }()
	for p.chargesAsked() < reached {
		select {
		case err := <-paid:
			return errors.Join(err, errors.New("the last customers' charges ended before the server could be killed"))
		case <-time.After(5 * time.Millisecond):
		}
	}
	err := p.KillServer(ctx, 0, 0)
	err = errors.Join(err, <-paid)
	time.Sleep(midCharge * time.Millisecond) // lets the providers finish the delayed charges
	return err
}

// chargesAsked counts the charge requests that the providers have received.
func (p *trial) chargesAsked() int {
	n := 0
	for operation, times := range p.Simulator.Requests() {
		if strings.HasSuffix(operation, "/charge") {
			n += times
		}
	}
	return n
}

// show prints a progress line with one customer's result so far.
func (p *trial) show(ctx context.Context, i int) error {
	c := p.customers[i]
	_, charges, err := p.readOrders(ctx)
	if err != nil {
		return err
	}
	note, requests, word := "", len(c.charge.Responses()), "requests"
	if charged := len(charges[c.orderID]); charged > 1 {
		note = fmt.Sprintf("  CHARGED %d TIMES", charged)
	}
	if requests == 1 {
		word = "request"
	}
	told := 0
	for _, end := range c.charge.Outcomes() {
		told = end.Status
	}
	p.say("  %2d/%d  %-6s  %-36s  %d after %d %s%s\n", i+1, len(p.customers), c.provider, c.trouble.says, told, requests, word, note)
	return nil
}

// settle waits for outstanding provider and merchant webhooks, and returns the
// tally once it has stopped changing.
func (p *trial) settle(ctx context.Context) (Tally, error) {
	p.say("  waiting for the last notifications and mails\n")
	started, since := time.Now(), time.Now()
	var last Tally
	for {
		tally, err := p.count(ctx)
		if err != nil {
			return Tally{}, err
		}
		if tally != last {
			last, since = tally, time.Now()
		}
		// The payment API's tally may still become correct, so keep waiting for up to settleWithin. A
		// double charge is the exception, because waiting cannot undo it.
		expected := p.name != guardedSide.name || len(tally.Broken()) == 0 || tally.DoubleCharges > 0
		if time.Since(since) > calmFor && (expected || time.Since(started) > settleWithin) {
			return tally, nil
		}
		if !apiclient.Sleep(ctx, 100*time.Millisecond) {
			return Tally{}, ctx.Err()
		}
	}
}
