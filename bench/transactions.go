package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/bench/internal/textbook"
	"github.com/payonce/payonce/internal/guard"
)

// The operations and figures of the transactions experiment.
const (
	opEnterStore = "enter_request + store_request"
	opSealed     = "enter_request + store_request, sealed"
	opOpenClose  = "open_request + close_request"
	opTextbook   = "textbook SQL"

	figureWAL      = "WAL per request"
	figureWALRatio = "WAL per request / a durable claim's"
)

const transactionPoolSize = 16

// measureTransactions compares ways to guard a transaction that inserts one row, without HTTP.
func measureTransactions(ctx context.Context, s *suite.Suite) error {
	contract, err := readContract(ctx)
	if err != nil {
		return err
	}
	db, err := s.Postgres.Database(ctx, "bench_transactions")
	if err != nil {
		return err
	}
	if err := errors.Join(db.Exec(ctx, appTables), textbook.Install(ctx, db)); err != nil {
		return err
	}
	// This is an application's pool, where pgx prepares each statement on first use.
	config, err := pgxpool.ParseConfig(db.AppURL)
	if err != nil {
		return err
	}
	config.MaxConns = transactionPoolSize
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()

	ops := listTransactions(pool, contract)
	// This also opens the connections and prepares their statements.
	if err := recordTransactionWAL(ctx, s, db, ops); err != nil {
		return err
	}
	condition := report.Condition{Experiment: "transactions", Clients: manyClients}
	if err := s.Compare(ctx, condition, s.Seconds(0.3), 11, ops...); err != nil {
		return err
	}
	for _, op := range ops[1:] {
		s.RecordRatio(condition, opEnterStore, op.Name, report.PerSecond)
	}
	return checkRows(ctx, db, []rowCount{
		{"completed keys", completedKeys, countCalls(ops, opEnterStore, opSealed, opOpenClose)},
		{"textbook keys", "textbook.keys WHERE completed_at IS NOT NULL", countCalls(ops, opTextbook)},
		{"orders", "orders", countCalls(ops, "")},
	})
}

func readContract(ctx context.Context) (contract guardops.Contract, err error) {
	root, err := findRoot(ctx)
	if err != nil {
		return contract, err
	}
	encoded, err := os.ReadFile(filepath.Clean(root + "/clients/contract.json"))
	if err != nil {
		return contract, fmt.Errorf("read the packages' statements: %w", err)
	}
	err = json.Unmarshal(encoded, &contract)
	return contract, err
}

func listTransactions(pool *pgxpool.Pool, contract guardops.Contract) []*load.Op {
	newOp := func(name string, serve func(context.Context, guard.Request) error) *load.Op {
		return load.NewOp(name, func(ctx context.Context, _ int, _ int64) error { return serve(ctx, guardops.NewRequest()) })
	}
	return []*load.Op{
		newOp(opEnterStore, func(ctx context.Context, r guard.Request) error { return contract.EnterAndStore(ctx, pool, r, false) }),
		newOp(opSealed, func(ctx context.Context, r guard.Request) error { return contract.EnterAndStore(ctx, pool, r, true) }),
		newOp(opOpenClose, func(ctx context.Context, r guard.Request) error { return contract.OpenAndClose(ctx, pool, r) }),
		newOp(opTextbook, func(ctx context.Context, r guard.Request) error {
			if err := textbook.Claim(ctx, pool, r); err != nil {
				return err
			}
			return guardops.CommitOrder(ctx, pool, r, func(tx pgx.Tx) error { return textbook.Store(ctx, tx, r) })
		}),
		newOp(routeUnguarded, func(ctx context.Context, r guard.Request) error {
			return guardops.CommitOrder(ctx, pool, r, func(pgx.Tx) error { return nil })
		}),
	}
}

// recordTransactionWAL measures the whole transaction, its order included.
func recordTransactionWAL(ctx context.Context, s *suite.Suite, db *benchdb.DB, ops []*load.Op) error {
	callsEach := max(1, int(100*s.Scale))
	written := map[string]float64{}
	for _, op := range ops {
		before, err := queryNumber(ctx, db, walPosition)
		if err != nil {
			return err
		}
		if err := op.Warm(ctx, transactionPoolSize, callsEach); err != nil {
			return fmt.Errorf("%s: %w", op.Name, err)
		}
		after, err := queryNumber(ctx, db, walPosition)
		if err != nil {
			return err
		}
		written[op.Name] = float64(after-before) / float64(transactionPoolSize*callsEach)
		s.Record(report.Figure{Experiment: "transactions", Name: figureWAL, Column: op.Name, Value: written[op.Name], Unit: "bytes"})
	}
	s.Figure("transactions", figureWALRatio, written[opEnterStore]/written[opOpenClose], "×", "")
	return nil
}
