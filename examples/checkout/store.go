package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// The shop's one product. Its price and stock are in the database, and are never taken from the browser.
const (
	sku      = "longjing"
	subject  = "Longjing tea 龙井茶, 100 g"
	currency = "CNY"
)

// The states of an order in the shop's database.
const (
	undecided = "open"
	shipped   = "shipped"
	soldOut   = "sold_out"
)

var errUnknownOrder = errors.New("the shop does not know the order")

//go:embed schema.sql
var schema string

// store keeps the shop's stock, orders and shipments.
type store struct{ db *pgxpool.Pool }

// openStore connects to the database, and creates the tables that are missing.
func openStore(ctx context.Context, url string) (store, error) {
	db, err := pgxpool.New(ctx, url)
	if err != nil {
		return store{}, fmt.Errorf("open the database: %w", err)
	}
	if _, err := db.Exec(ctx, schema); err != nil {
		db.Close()
		return store{}, fmt.Errorf("create the tables: %w", err)
	}
	return store{db}, nil
}

// offer is what one visitor can buy, or has bought.
type offer struct {
	// Amount is the price of the visitor's order, or else today's price.
	Amount int64
	Stock  int
	// State is the order's state, or "" if the order has not been placed.
	State string
	// Duplicates is the number of the order's payment requests that payonce has recognized as repeats.
	Duplicates int
	// Extras are payonce's IDs of the payments that the order could not take.
	Extras []string
}

func (s store) readOffer(ctx context.Context, orderID string) (found offer, err error) {
	err = s.db.QueryRow(ctx, `
		SELECT coalesce(o.amount, p.price), p.stock, coalesce(o.state, ''), coalesce(o.duplicates, 0), o.extras
		  FROM shop.products AS p LEFT JOIN shop.orders AS o ON o.id = $1
		 WHERE p.sku = $2`, orderID, sku).
		Scan(&found.Amount, &found.Stock, &found.State, &found.Duplicates, &found.Extras)
	if err != nil {
		return offer{}, fmt.Errorf("read order %q: %w", orderID, err)
	}
	return found, nil
}

// placeOrder stores the order at today's price, unless the order exists or nothing is in stock, and notes that a
// payment begins. It reserves nothing, because an order that is never paid would keep its reservation.
func (s store) placeOrder(ctx context.Context, orderID string) (offer, error) {
	_, err := s.db.Exec(ctx, `
		WITH earlier AS (UPDATE shop.orders SET charged_at = now() WHERE id = $1)
		INSERT INTO shop.orders (id, sku, amount) SELECT $1, sku, price FROM shop.products WHERE sku = $2 AND stock > 0
		    ON CONFLICT DO NOTHING`, orderID, sku)
	if err != nil {
		return offer{}, fmt.Errorf("place order %q: %w", orderID, err)
	}
	return s.readOffer(ctx, orderID)
}

func (s store) countDuplicate(ctx context.Context, orderID string) error {
	_, err := s.db.Exec(ctx, "UPDATE shop.orders SET duplicates = duplicates + 1 WHERE id = $1", orderID)
	if err != nil {
		return fmt.Errorf("count a duplicate of order %q: %w", orderID, err)
	}
	return nil
}

func (s store) noteExtra(ctx context.Context, orderID, chargeID string) error {
	const note = "UPDATE shop.orders SET extras = array_append(extras, $2) WHERE id = $1 AND $2 <> ALL (extras)"
	if _, err := s.db.Exec(ctx, note, orderID, chargeID); err != nil {
		return fmt.Errorf("note an extra payment of order %q: %w", orderID, err)
	}
	return nil
}

// decideOrder ships a paid order or marks it sold out, commits, and returns its state. The row lock makes every other
// call, concurrent or later, return the same decision.
func (s store) decideOrder(ctx context.Context, orderID string) (state string, err error) {
	err = pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		var item string
		err := tx.QueryRow(ctx, "SELECT state, sku FROM shop.orders WHERE id = $1 FOR UPDATE", orderID).
			Scan(&state, &item)
		if errors.Is(err, pgx.ErrNoRows) {
			return errUnknownOrder
		}
		if err != nil || state != undecided {
			return err
		}
		if state, err = ship(ctx, tx, orderID, item); err != nil {
			return err
		}
		_, err = tx.Exec(ctx, "UPDATE shop.orders SET state = $2 WHERE id = $1", orderID, state)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("decide paid order %q: %w", orderID, err)
	}
	return state, nil
}

// ship takes one unit from the stock and records the shipment. It returns the order's new state.
func ship(ctx context.Context, tx pgx.Tx, orderID, item string) (string, error) {
	taken, err := tx.Exec(ctx, "UPDATE shop.products SET stock = stock - 1 WHERE sku = $1 AND stock > 0", item)
	if err != nil || taken.RowsAffected() == 0 {
		return soldOut, err
	}
	_, err = tx.Exec(ctx, "INSERT INTO shop.shipments (order_id) VALUES ($1)", orderID)
	return shipped, err
}

// listAtRisk returns the orders whose refusal or payment payonce may have lost, unless they have been synced after the
// given recovery. since is the start of the lost period. An hour is added to it, because clocks differ.
func (s store) listAtRisk(ctx context.Context, recovery, since time.Time) ([]string, error) {
	rows, _ := s.db.Query(ctx, `
		SELECT id FROM shop.orders WHERE synced_after < $1 AND (state = $2 OR state = $3 AND charged_at > $4)`,
		recovery, soldOut, undecided, since.Add(-time.Hour))
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string]) // this also returns the query's error
	if err != nil {
		return nil, fmt.Errorf("list the orders to sync: %w", err)
	}
	return ids, nil
}

func (s store) markSynced(ctx context.Context, orderID string, recovery time.Time) error {
	_, err := s.db.Exec(ctx, "UPDATE shop.orders SET synced_after = $2 WHERE id = $1", orderID, recovery)
	if err != nil {
		return fmt.Errorf("mark order %q as synced: %w", orderID, err)
	}
	return nil
}
