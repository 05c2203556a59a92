package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/process"
)

// packageVersion is one version of the packages, with a database that has that version's SQL.
type packageVersion struct {
	// root holds its clients folder, and suffix ends the names of its apps.
	root, suffix string
	db           *benchdb.DB
	ops          []*load.Op
}

func prepareVersions(ctx context.Context, s *suite.Suite) (current, released *packageVersion, err error) {
	current, released = &packageVersion{}, &packageVersion{suffix: ofRelease}
	if current.root, err = findRoot(ctx); err != nil {
		return nil, nil, err
	}
	if released.root, err = clientapps.ExtractRelease(ctx, current.root); err != nil {
		return nil, nil, err
	}
	if err := errors.Join(current.install(ctx, s, "bench_frameworks"), released.install(ctx, s, "bench_frameworks_release")); err != nil {
		return nil, nil, err
	}
	return current, released, current.db.Exec(ctx, s.Postgres.Then)
}

// install creates a database with the SQL that the packages ship.
func (v *packageVersion) install(ctx context.Context, s *suite.Suite, database string) error {
	script, err := os.ReadFile(filepath.Clean(v.root + "/clients/guard.sql"))
	if err != nil {
		return fmt.Errorf("read the packages' SQL: %w", err)
	}
	if v.db, err = s.Postgres.EmptyDatabase(ctx, database); err != nil {
		return err
	}
	return errors.Join(v.db.Exec(ctx, string(script)), v.db.Grant(ctx, "guard"), v.db.Exec(ctx, appTables))
}

// startFrameworks starts Redis and the apps of both versions. The caller stops the fleet, also after an error.
func startFrameworks(ctx context.Context, s *suite.Suite, current, released *packageVersion) (*fleet, error) {
	servers := &fleet{clients: map[string]*harness{}}
	redis, stopRedis, err := s.Postgres.StartRedis(ctx, "always")
	if err != nil {
		return servers, err
	}
	servers.stops = append(servers.stops, stopRedis)
	var starting errgroup.Group
	for _, f := range frameworks {
		for _, v := range []*packageVersion{current, released} {
			if len(v.listRoutes(f, s.Quick)) == 0 {
				continue
			}
			build := func(root, dir string) ([]string, error) {
				command, err := process.Run(ctx, root, "bench/apps/build.sh", f.app, v.root+"/clients", dir)
				return strings.Split(command, "\n"), err
			}
			starting.Go(func() error {
				return servers.buildAndStart(ctx, s, f.Name+v.suffix, build, "DATABASE_URL="+v.db.AppURL, "REDIS_URL=redis://"+redis)
			})
		}
	}
	return servers, starting.Wait()
}
