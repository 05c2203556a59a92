package benchdb

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/localpg"
)

// countingServer is a script that runs postgres under Callgrind. Each call of pg_backend_pid makes Callgrind write the
// backend's instruction count to a file, and reset the count to zero.
const countingServer = `#!/bin/sh
server=$(dirname "$(readlink "$(dirname "$0")/initdb")")/postgres
[ "$1" != --version ] || exec "$server" "$@"
exec valgrind --quiet --tool=callgrind --dump-before=pg_backend_pid --callgrind-out-file=count.%p "$server" "$@"
`

// Counter is a PostgreSQL server that counts the CPU instructions of its backends.
type Counter struct {
	*Server
	// countDir is the server's working directory.
	countDir string
}

// StartCounter starts a second PostgreSQL server from the same binaries as l, under Valgrind. The caller must stop it.
// prepare runs first, at full speed. The server then restarts on another port, so look its databases up with Find.
func (l *Server) StartCounter(ctx context.Context, prepare func(*Server) error) (*Counter, error) {
	if _, err := exec.LookPath("valgrind"); err != nil {
		return nil, errors.New("valgrind is not installed (Debian: `apt-get install valgrind`)")
	}
	c := &Counter{Server: &Server{Then: l.Then, dir: filepath.Join(l.dir, "counter")}}
	if err := c.start(ctx, l, prepare); err != nil {
		return nil, errors.Join(fmt.Errorf("start PostgreSQL under Valgrind: %w", err), c.Stop(context.WithoutCancel(ctx)))
	}
	return c, nil
}

func (c *Counter) start(ctx context.Context, model *Server, prepare func(*Server) error) error {
	var programs string
	err := model.With(ctx, "postgres", func(conn *pgx.Conn) error {
		return conn.QueryRow(ctx, "SELECT setting FROM pg_catalog.pg_config WHERE name = 'BINDIR'").Scan(&programs)
	})
	if err != nil {
		return err
	}
	bin := filepath.Join(c.dir, "bin")
	err = errors.Join(
		os.MkdirAll(bin, 0o755), //nolint:gosec // PostgreSQL's account has to pass through
		os.Symlink(filepath.Join(programs, "initdb"), filepath.Join(bin, "initdb")),
		os.WriteFile(filepath.Join(bin, "postgres"), []byte(countingServer), 0o755), //nolint:gosec // that account runs it
	)
	if err != nil {
		return err
	}
	// Turn autovacuum off. It would invalidate cached plans at random times, and replanning would change the counts.
	options := localpg.Options{
		DataDir: c.dir, Database: "postgres", BinDir: programs, Settings: map[string]string{"autovacuum": "off"},
	}
	if c.cluster, err = localpg.Start(ctx, options); err != nil {
		return err
	}
	err = c.With(ctx, "postgres", func(conn *pgx.Conn) error {
		if _, err := conn.Exec(ctx, createRoles); err != nil {
			return err
		}
		err := conn.QueryRow(ctx, "SHOW data_directory").Scan(&c.countDir)
		c.countDir = filepath.Dir(c.countDir)
		return err
	})
	if err == nil {
		err = prepare(c.Server)
	}
	if err == nil {
		err = c.cluster.Stop(ctx)
	}
	if err == nil {
		options.BinDir = bin
		c.cluster, err = localpg.Start(ctx, options)
	}
	return err
}

// Count returns how many instructions a backend runs outside the kernel while the given function runs. The pool must
// have one connection.
func (c *Counter) Count(ctx context.Context, pool *pgxpool.Pool, work func() error) (int64, error) {
	if _, err := c.takeCount(ctx, pool); err != nil {
		return 0, err
	}
	if err := work(); err != nil {
		return 0, err
	}
	return c.takeCount(ctx, pool)
}

var countSummary = regexp.MustCompile(`(?m)^summary: (\d+)$`)

func (c *Counter) takeCount(ctx context.Context, pool *pgxpool.Pool) (int64, error) {
	var pid int
	if err := pool.QueryRow(ctx, "SELECT pg_catalog.pg_backend_pid()").Scan(&pid); err != nil {
		return 0, fmt.Errorf("end a count of instructions: %w", err)
	}
	files, _ := filepath.Glob(filepath.Join(c.countDir, fmt.Sprintf("count.%d.*", pid))) // The pattern is valid.
	if len(files) != 1 {
		return 0, fmt.Errorf("found %d counts of instructions in %s, not one", len(files), c.countDir)
	}
	content, err := os.ReadFile(files[0])
	if err := errors.Join(err, os.Remove(files[0])); err != nil {
		return 0, fmt.Errorf("read a count of instructions: %w", err)
	}
	summary := countSummary.FindSubmatch(content)
	if summary == nil {
		return 0, errors.New("a count of instructions has no summary")
	}
	return strconv.ParseInt(string(summary[1]), 10, 64)
}
