package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"uuid"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/bench/internal/textbook"
)

// The overhead command has fewer rounds than the latency experiment, and they are shorter by this factor.
const (
	overheadRounds = 12
	overheadLength = 0.7
)

// overheadStage holds the databases of the overhead command. It measures the latency experiment's routes, without the
// proxy and the last release, which would need builds of their own.
type overheadStage struct {
	db *benchdb.DB
	// twins is nil if the payment API is left out.
	twins *twins
}

func installOverhead(ctx context.Context, s *suite.Suite, hasPayments bool) (stage overheadStage, err error) {
	create := s.Postgres.GuardDatabase
	if hasPayments {
		create = s.Postgres.Database
	}
	if stage.db, err = create(ctx, "bench_routes"); err != nil {
		return stage, err
	}
	err = errors.Join(stage.db.Exec(ctx, floorTable+"; CREATE TABLE probes (key text)"),
		stage.db.Grant(ctx, "public"), textbook.Install(ctx, stage.db))
	if err != nil || !hasPayments {
		return stage, err
	}
	t, err := createTwins(ctx, s)
	stage.twins = &t
	return stage, errors.Join(err, storeAPIKey(ctx, stage.db))
}

func (stage overheadStage) startHandlers(ctx context.Context, servers *fleet) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	if stage.twins == nil {
		guard := handlerSet{program, stage.db, []string{waySQL, wayPair}, []string{modeVariable + "=" + modeGuard}}
		return servers.startHandlerSets(ctx, []handlerSet{guard})
	}
	mode := modeVariable + "=" + modeSmall
	return servers.startHandlerSets(ctx, append(stage.twins.listHandlers(program, mode),
		handlerSet{program, stage.db, []string{waySQL, wayPair, wayAPI}, []string{mode}}))
}

// measure records the figures under the latency experiment's names, and checks the rows that the requests wrote.
func (stage overheadStage) measure(ctx context.Context, s *suite.Suite, say func(string, ...any)) error {
	servers := &fleet{clients: map[string]*harness{}}
	defer servers.stop()
	if err := stage.startHandlers(ctx, servers); err != nil {
		return err
	}
	replay, err := usageSQL.prepareReplay(ctx, servers.clients[waySQL])
	if err != nil {
		return err
	}
	ops := []*load.Op{replay}
	for _, u := range usages {
		ops = append(ops, u.listOperations(servers)...)
	}
	err = stage.db.With(ctx, func(conn *pgx.Conn) error {
		ops = append(ops, listProbes(conn)...)
		for _, p := range paces {
			p.seconds, p.afterRound = p.seconds*overheadLength, func() { say(".") }
			say("Measuring %s, in %d rounds ", p.Name, s.Rounds(overheadRounds))
			err := p.withRounds(overheadRounds).measure(ctx, s, "latency", ops)
			say("\n")
			if err != nil {
				return err
			}
			recordWays(s, p)
		}
		return nil
	})
	if err != nil {
		return err
	}
	say("Checking the rows that the requests wrote\n")
	err = errors.Join(checkWrites(ctx, stage.db, ops, []*load.Op{replay}),
		checkRows(ctx, stage.db, []rowCount{{"probes", "probes", countCalls(ops, opCommittedRow)}}))
	if stage.twins != nil {
		err = errors.Join(err, stage.twins.checkOperations(ctx, ops))
	}
	return err
}

// listProbes returns the operations that time a round trip and a commit, without HTTP.
func listProbes(conn *pgx.Conn) []*load.Op {
	return []*load.Op{
		newPing(opEmptyStatement, conn),
		load.NewOp(opCommittedRow, func(ctx context.Context, _ int, _ int64) error {
			_, err := conn.Exec(ctx, "INSERT INTO probes VALUES ($1)", uuid.New().String())
			return err
		}),
	}
}
