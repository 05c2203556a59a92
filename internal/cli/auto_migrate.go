package cli

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/migrations"
)

// The pause before a failed step of an upgrade runs again doubles from the first to the longest.
const (
	firstStepPause   = 5 * time.Second
	longestStepPause = 10 * time.Minute
)

func newMigrator(ctx context.Context, conn *pgx.Conn, log *slog.Logger) migrations.Migrator {
	report := func(message string) { log.InfoContext(ctx, "upgrading the database", "progress", message) }
	return migrations.Migrator{Conn: conn, InServer: true, Report: report}
}

// checkSchema upgrades the database if autoMigrate is set. It rejects a database on which this program cannot run, and
// warns of one that has a newer release.
func (s *settings) checkSchema(ctx context.Context, url string, log *slog.Logger) error {
	return withConnection(ctx, url, func(conn *pgx.Conn) error {
		if s.autoMigrate {
			if _, err := newMigrator(ctx, conn, log).Upgrade(ctx); err != nil {
				return err
			}
		}
		installed, err := migrations.Inspect(ctx, conn)
		if err != nil {
			return err
		}
		if installed.IsAhead() {
			log.WarnContext(ctx, "the database has a newer release, on which this program can run",
				"installed", installed.String(), "own", migrations.Own.String())
		}
		if err := installed.Check(); err != nil || s.databaseURL != "" {
			return err
		}
		return guard.SchedulePurge(ctx, conn)
	})
}

// finishUpgrade runs the steps that follow an automatic upgrade, until they have succeeded or ctx ends. A step that
// fails is retried beside the later ones, so that it never waits for an index build.
func (s *settings) finishUpgrade(ctx context.Context, url string, log *slog.Logger) {
	if !s.autoMigrate {
		return
	}
	var retries sync.WaitGroup
	defer retries.Wait()
	for _, step := range migrations.Steps {
		if tryStep(ctx, url, step, log) {
			continue
		}
		retries.Go(func() {
			for pause := firstStepPause; ; pause = min(2*pause, longestStepPause) {
				select {
				case <-ctx.Done():
					return
				case <-time.After(pause):
				}
				if tryStep(ctx, url, step, log) {
					return
				}
			}
		})
	}
}

// tryStep reports whether the step needs no retry.
func tryStep(ctx context.Context, url string, step migrations.Step, log *slog.Logger) bool {
	err := withConnection(ctx, url, func(conn *pgx.Conn) error { return newMigrator(ctx, conn, log).Run(ctx, step) })
	switch {
	case err == nil, ctx.Err() != nil:
	case errors.Is(err, migrations.ErrPooled):
		log.WarnContext(ctx, "the upgrade is not finished", "error", err)
	default:
		log.ErrorContext(ctx, "a step of the upgrade failed, and will be retried", "error", err)
		return false
	}
	return true
}
