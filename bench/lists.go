package main

import (
	"context"
	_ "embed" // the orders
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/operator"
)

//go:embed lists.sql
var ordersSQL string

// measureLists times the queries that support and finance staff make. The flag --most-keys sets the number of orders.
func measureLists(ctx context.Context, s *suite.Suite) error {
	db, err := s.Postgres.Database(ctx, "bench_lists")
	if err != nil {
		return err
	}
	orders := s.Rows(s.MostKeys)
	s.Step("making %d orders", orders)
	if err := db.With(ctx, func(conn *pgx.Conn) error { return fillOrders(ctx, conn, orders) }); err != nil {
		return err
	}
	pool, err := pgxpool.New(ctx, db.URL)
	if err != nil {
		return fmt.Errorf("connect as the owner: %w", err)
	}
	defer pool.Close()
	desk, err := operator.New(ctx, pool, api.Stored)
	if err != nil {
		return err
	}
	sample, err := desk.Payments(ctx, operator.Query{Provider: "stripe", Limit: 1})
	if err != nil {
		return err
	}
	for _, question := range questions(*sample.Rows[0].TradeNo) {
		if _, err := pool.Exec(ctx, "SELECT pg_stat_statements_reset()"); err != nil {
			return fmt.Errorf("reset the statistics: %w", err)
		}
		var took []float64
		for range 7 {
			start := time.Now()
			if err := question.ask(ctx, desk); err != nil {
				return fmt.Errorf("ask for %s: %w", question.name, err)
			}
			took = append(took, float64(time.Since(start).Microseconds())/1e3)
		}
		// Also count the pages read. Unlike the duration, they show on any machine whether an index was used.
		var pages int64
		if err := pool.QueryRow(ctx, "SELECT sum(shared_blks_hit + shared_blks_read)::bigint / 7 FROM pg_stat_statements").Scan(&pages); err != nil {
			return fmt.Errorf("read the statistics: %w", err)
		}
		slices.Sort(took)
		s.Figure("lists", question.name, took[3], "ms", fmt.Sprintf("%d orders, %d pages read, median of 7 calls", orders, pages))
	}
	return nil
}

// fillOrders drops the indexes, inserts the orders, and then rebuilds the indexes.
func fillOrders(ctx context.Context, conn *pgx.Conn, orders int64) error {
	indexes, err := conn.Query(ctx, `
		SELECT pg_get_indexdef(i.indexrelid), i.indexrelid::regclass::text
		  FROM pg_index AS i
		 WHERE i.indrelid IN ('payments.orders'::regclass, 'payments.movements'::regclass) AND NOT i.indisprimary`)
	if err != nil {
		return fmt.Errorf("read the indexes: %w", err)
	}
	var definition, name string
	var before, after []string
	_, err = pgx.ForEachRow(indexes, []any{&definition, &name}, func() error {
		before, after = append(before, "DROP INDEX "+name), append(after, definition)
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the indexes: %w", err)
	}
	run := func(statements ...string) error {
		for _, sql := range statements {
			if _, err := conn.Exec(ctx, sql); err != nil {
				return fmt.Errorf("run %.60q: %w", sql, err)
			}
		}
		return nil
	}
	if err := run(append(before, "SET maintenance_work_mem = '1GB'")...); err != nil {
		return err
	}
	for sql := range strings.SplitSeq(strings.TrimSpace(ordersSQL), ";\n") {
		if _, err := conn.Exec(ctx, strings.ReplaceAll(sql, "$1", fmt.Sprint(orders))); err != nil {
			return fmt.Errorf("make the orders: %w", err)
		}
	}
	return run(append(after, "VACUUM (ANALYZE) payments.orders", "VACUUM (ANALYZE) payments.movements", "VACUUM (ANALYZE) payments.cases")...)
}

type question struct {
	name string
	ask  func(context.Context, *operator.Desk) error
}

// questions returns the queries that the console and the commands can make. number is a provider's transaction ID to
// search for.
func questions(number string) []question {
	year := time.Now().AddDate(-1, 0, 0)
	queries := []struct {
		name string
		q    operator.Query
	}{
		{"all", operator.Query{}},
		{"paid", operator.Query{State: "paid"}},
		{"refunded", operator.Query{State: "refunded"}},
		{"closed", operator.Query{State: "closed"}},
		{"succeeded", operator.Query{State: "succeeded"}},
		{"failed", operator.Query{State: "failed"}},
		{"in doubt", operator.Query{State: "in_doubt"}},
		{"open", operator.Query{State: "open"}},
		{"resolved", operator.Query{State: "resolved"}},
		{"of one provider", operator.Query{Provider: "2c2p"}},
		{"of a small merchant", operator.Query{Merchant: "merchant 17"}},
		{"of a merchant long ago", operator.Query{Merchant: "season"}},
		{"of a day half a year ago", operator.Query{From: year.AddDate(0, 6, 0), Until: year.AddDate(0, 6, 1)}},
		{"the oldest", operator.Query{Until: year.Add(3 * time.Hour)}},
	}
	var all []question
	add := func(list string, states []string, ask func(context.Context, *operator.Desk, operator.Query) error) {
		for _, query := range queries {
			if query.q.State != "" && !slices.Contains(states, query.q.State) || list == "cases" && query.q.Merchant != "" {
				continue
			}
			query.q.Limit = 100
			all = append(all, question{list + ": " + query.name, func(ctx context.Context, d *operator.Desk) error { return ask(ctx, d, query.q) }})
		}
	}
	add("orders", operator.OrderStates, func(ctx context.Context, d *operator.Desk, q operator.Query) error {
		_, err := d.Orders(ctx, q)
		return err
	})
	add("payments", operator.PaymentStates, func(ctx context.Context, d *operator.Desk, q operator.Query) error {
		_, err := d.Payments(ctx, q)
		return err
	})
	add("refunds", operator.PaymentStates, func(ctx context.Context, d *operator.Desk, q operator.Query) error {
		_, err := d.Refunds(ctx, q)
		return err
	})
	add("cases", operator.CaseStates, func(ctx context.Context, d *operator.Desk, q operator.Query) error {
		_, err := d.CaseList(ctx, q)
		return err
	})
	for name, text := range map[string]string{
		"a number in a line": "paid 12.34 " + number + " succeeded", "nothing": "nothing-like-it-1 2026122022001400010500000001 4711",
	} {
		all = append(all, question{"find " + name, func(ctx context.Context, d *operator.Desk) error {
			_, _, err := d.Find(ctx, text, 100)
			return err
		}})
	}
	return all
}
