package main

import (
	"bytes"
	"context"
	"errors"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/textbook"
	"github.com/payonce/payonce/internal/guard"
)

func openTextbook(ctx context.Context, l *benchdb.Server) (*peer, error) {
	db, err := l.Database(ctx, "bench_textbook")
	if err != nil {
		return nil, err
	}
	if err := textbook.Install(ctx, db); err != nil {
		return nil, err
	}
	pool, err := db.Pool(ctx, poolSize, textbook.Statements()...)
	if err != nil {
		return nil, err
	}
	serve := func(ctx context.Context, r guard.Request) error {
		if err := textbook.Claim(ctx, pool, r); err != nil {
			return err
		}
		return textbook.Store(ctx, pool, r)
	}
	done := guardops.NewRequest()
	if err := serve(ctx, done); err != nil {
		pool.Close()
		return nil, err
	}
	return &peer{
		name:  textbook.Name,
		fresh: func(ctx context.Context) error { return serve(ctx, guardops.NewRequest()) },
		replay: func(ctx context.Context) error {
			found, err := textbook.Find(ctx, pool, done)
			if err == nil && (found == nil || !bytes.Equal(found.Body, guardops.Response().Body)) {
				return errors.New("the textbook's guard replayed other bytes than were stored")
			}
			return err
		},
		close: pool.Close,
	}, nil
}
