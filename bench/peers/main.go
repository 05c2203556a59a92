// Command peers compares the guard with other ways to prevent duplicate payments: textbook SQL, Redis and DBOS.
// It is a separate module, so that payonce does not depend on them.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/bench/internal/textbook"
)

const (
	// poolSize is how many connections each peer has. Only openGuard uses another size.
	poolSize    = 16
	manyClients = 64
)

// peer is one of the compared implementations of idempotency.
type peer struct {
	name string
	// fresh does the work under a new key. replay repeats a request whose key is already completed.
	fresh, replay func(context.Context) error
	close         func()
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	scale := flag.Float64("scale", 1, "stretches every measurement; 1 is the reference")
	dataDir := flag.String("data-dir", "/var/tmp", "folder on a disk, for the servers' files while they run")
	out := flag.String("out", "", "folder for the results")
	quick := flag.Bool("quick", false, "one client only")
	flag.Parse()
	err := run(ctx, *scale, *quick, *dataDir, *out)
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, scale float64, quick bool, dataDir, out string) error {
	l, err := benchdb.Start(ctx, dataDir)
	if err != nil {
		return err
	}
	defer func() { _ = l.Stop(context.WithoutCancel(ctx)) }()
	s, err := suite.New(ctx, l, scale, quick, os.Stdout)
	if err != nil {
		return err
	}
	peers, err := openPeers(ctx, l)
	defer func() {
		for _, p := range peers {
			p.close()
		}
	}()
	if err != nil {
		return err
	}
	if err := measure(ctx, s, peers); err != nil {
		return err
	}
	if out == "" {
		return nil
	}
	return s.Result.Write(filepath.Join(out, report.FileName))
}

// openPeers starts all peers. After an error it still returns those that started, so that the caller can close them.
func openPeers(ctx context.Context, l *benchdb.Server) ([]*peer, error) {
	var peers []*peer
	for _, open := range []func(context.Context, *benchdb.Server) (*peer, error){
		openGuard, openUnbatchedGuard, openTextbook, openRedisAlways, openRedisEverySecond, openDBOS,
	} {
		p, err := open(ctx, l)
		if err != nil {
			return peers, err
		}
		peers = append(peers, p)
	}
	return peers, nil
}

func measure(ctx context.Context, s *suite.Suite, peers []*peer) error {
	var fresh []*load.Op
	for _, p := range peers {
		if err := p.replay(ctx); err != nil { // A peer that does not replay would look fast.
			return fmt.Errorf("%s: %w", p.name, err)
		}
		fresh = append(fresh, load.NewOp(p.name, func(ctx context.Context, _ int, _ int64) error { return p.fresh(ctx) }))
	}
	condition := report.Condition{Experiment: "peers", Clients: 1}
	if err := s.Compare(ctx, condition, s.Seconds(0.1), 7, fresh...); err != nil || s.Quick {
		return err
	}
	condition.Clients = manyClients
	if err := s.Compare(ctx, condition, s.Seconds(0.2), 31, fresh...); err != nil {
		return err
	}
	for _, op := range fresh[1:] {
		s.RecordRatio(condition, fresh[0].Name, op.Name, report.PerSecond)
	}
	s.RecordRatio(condition, guardops.UnbatchedName, textbook.Name, report.PerSecond)
	return nil
}
