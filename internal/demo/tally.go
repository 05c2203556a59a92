package demo

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/jackc/pgx/v5"
)

// Tally is the demo's result for one of the two compared servers. It does not rely on the server's own statistics. Its
// sources are the simulated providers' payment records (the ledger), the database, the merchant webhooks and the
// responses that customers got.
type Tally struct {
	// Requests counts the requests that customers sent, including retries.
	Requests int `json:"requests"`
	// Customers is the number of customers, each of whom buys one packet of tea.
	Customers int `json:"customers"`
	// Charges counts the debits in the ledger, and DoubleCharges counts the debits after a customer's first.
	Charges       int `json:"charges_in_the_ledger"`
	DoubleCharges int `json:"double_charges"`
	Orders        int `json:"orders"`
	// StockSold is the number of packets that were taken from the stock.
	StockSold int `json:"stock_sold"`
	Mails     int `json:"mails"`
	// Lost adds up two kinds of error: charges in the ledger whose order is not marked as paid, and customers who got
	// a success response without being charged.
	Lost int `json:"lost"`
	// Unequal counts customers who got different final responses to the same request.
	Unequal int `json:"unequal_answers"`
}

// Broken describes each incorrect result in the tally. It returns nothing if the tally is correct.
func (t Tally) Broken() []string {
	var broken []string
	check := func(held bool, format string, args ...any) {
		if !held {
			broken = append(broken, fmt.Sprintf(format, args...))
		}
	}
	check(t.DoubleCharges == 0, "%d double charges", t.DoubleCharges)
	check(t.Charges == t.Customers, "%d charges for %d customers", t.Charges, t.Customers)
	check(t.Orders == t.Customers, "%d orders for %d customers", t.Orders, t.Customers)
	check(t.StockSold == t.Customers, "%d packets of tea sold to %d customers", t.StockSold, t.Customers)
	check(t.Mails == t.Customers, "%d mails to %d customers", t.Mails, t.Customers)
	check(t.Lost == 0, "%d payments lost", t.Lost)
	check(t.Unequal == 0, "%d customers got unequal answers", t.Unequal)
	return broken
}

// order is an order in the database of one of the compared servers. Number is the order number that the provider sees,
// which the rest of payonce calls the reference. The field Reference is something else: the customer's order ID.
type order struct {
	Number, Reference string
	Paid              bool
}

// readOrders returns the orders of this trial's server, and for each customer the order number of every charge in the
// providers' ledger.
func (p *trial) readOrders(ctx context.Context) ([]order, map[string][]string, error) {
	trades := p.Simulator.Trades()
	rows, _ := p.db.Query(ctx, p.ordersSQL)
	orders, err := pgx.CollectRows(rows, pgx.RowToStructByPos[order])
	if err != nil {
		return nil, nil, fmt.Errorf("read the orders: %w", err)
	}
	customers := map[string]string{}
	for _, o := range orders {
		customers[o.Number] = o.Reference
	}
	charges := map[string][]string{}
	for _, t := range trades {
		for _, entry := range t.Entries {
			if customer := customers[t.OutTradeNo]; entry.Kind == "charge" {
				charges[customer] = append(charges[customer], t.OutTradeNo)
			}
		}
	}
	return orders, charges, nil
}

// count computes the current tally of this trial's server.
func (p *trial) count(ctx context.Context) (Tally, error) {
	orders, charges, err := p.readOrders(ctx)
	if err != nil {
		return Tally{}, err
	}
	var left int
	if err := p.db.QueryRow(ctx, p.stockSQL, sku).Scan(&left); err != nil {
		return Tally{}, fmt.Errorf("read the stock: %w", err)
	}
	t := Tally{Customers: len(p.customers), Orders: len(orders), StockSold: stock - left, Mails: len(p.Mailbox.Mails())}
	for reference, numbers := range charges {
		t.Charges += len(numbers)
		for _, number := range numbers {
			if !slices.Contains(orders, order{number, reference, true}) {
				t.Lost++
			}
		}
	}
	for _, c := range p.customers {
		t.Requests += len(c.charge.Responses()) + 1 // plus the request that created the order
		t.DoubleCharges += max(0, len(charges[c.orderID])-1)
		if c.charge.Got(http.StatusCreated) && len(charges[c.orderID]) == 0 {
			t.Lost++
		}
		if len(c.charge.Outcomes()) > 1 {
			t.Unequal++
		}
	}
	return t, nil
}
