package pgtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/payonce/payonce/internal/database/localpg"
)

// localPrefix starts the folder names of test servers. It is followed by the ID of the process that created the folder.
const localPrefix = "payonce-test-"

// fast returns settings that give up durability for speed, because no test needs the data after a crash.
func fast() map[string]string {
	return map[string]string{
		"fsync": "off", "synchronous_commit": "off", "full_page_writes": "off", "max_connections": "300",
		"cron.database_name": "postgres",
	}
}

func startLocal(ctx context.Context) (*server, error) {
	sweepLocal()
	dir, err := localDir()
	if err != nil {
		return nil, err
	}
	if folder := os.Getenv("PAYONCE_TEST_SNAPSHOT_DIR"); folder != "" {
		if err := restoreSnapshot(ctx, folder, dir); err != nil {
			return nil, errors.Join(err, os.RemoveAll(dir))
		}
	}
	started, err := startCluster(ctx, dir)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	s := &server{admin: started.URL(), template: snapshotTemplate, stop: func() {
		_ = started.Stop(ctx)
		_ = os.RemoveAll(dir)
	}}
	// This call succeeds if a snapshot has supplied the template. It also records the restart in the template. Otherwise
	// each test's first claim would record it, and would block the other claims until it commits.
	if runAt(ctx, s.urlOf(snapshotTemplate, nil), "SELECT guard.detect_loss()") == nil {
		return s, nil
	}
	return prepare(ctx, s)
}

func startCluster(ctx context.Context, dir string) (*localpg.Cluster, error) {
	return localpg.Start(ctx, localpg.Options{DataDir: dir, Database: "postgres", Settings: fast()})
}

// chooseDataRoot chooses where test servers keep their data. It prefers a memory file system, because each test
// database has about 400 files. It checks the size, because a container's /dev/shm is often too small.
func chooseDataRoot() string {
	const memory, needed = "/dev/shm", 4 << 30
	var space syscall.Statfs_t
	if syscall.Statfs(memory, &space) == nil && float64(space.Bavail)*float64(space.Bsize) >= needed {
		return memory
	}
	return os.TempDir()
}

func localDir() (string, error) {
	dir, err := os.MkdirTemp(chooseDataRoot(), localPrefix+strconv.Itoa(os.Getpid())+"-")
	if err != nil {
		return "", fmt.Errorf("make a folder for the test server: %w", err)
	}
	// PostgreSQL runs under its own account, which must be able to enter the folder.
	if err := os.Chmod(dir, 0o755); err != nil { //nolint:gosec // see above
		return "", fmt.Errorf("open the test server's folder: %w", err)
	}
	return dir, nil
}

// sweepLocal removes what killed test processes left behind. Their servers
// went down with them.
func sweepLocal() {
	left, _ := filepath.Glob(filepath.Join(chooseDataRoot(), localPrefix+"*"))
	for _, dir := range left {
		number, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(dir), localPrefix), "-")
		pid, err := strconv.Atoi(number)
		if err == nil && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			_ = os.RemoveAll(dir)
		}
	}
}

// Instance is a local server that belongs to one test, which may stop, kill and restart it.
type Instance struct {
	*localpg.Cluster
	server *server
}

// ServerOption changes how Server starts its server.
type ServerOption func(*localpg.Options)

// WithBinDir selects the PostgreSQL installation whose programs are in dir.
func WithBinDir(dir string) ServerOption {
	return func(o *localpg.Options) { o.BinDir = dir }
}

// WithSetting sets one PostgreSQL setting.
func WithSetting(name, value string) ServerOption {
	return func(o *localpg.Options) { o.Settings[name] = value }
}

// WithoutChecksums makes a server whose pages have no checksums.
func WithoutChecksums() ServerOption {
	return func(o *localpg.Options) { o.NoChecksums = true }
}

// Durable makes commits survive a crash, as on a production server.
func Durable() ServerOption {
	return func(o *localpg.Options) {
		for _, name := range []string{"fsync", "synchronous_commit", "full_page_writes"} {
			delete(o.Settings, name)
		}
	}
}

// Server starts a server from the local binaries for this test alone.
func Server(t testing.TB, options ...ServerOption) *Instance {
	t.Helper()
	dir, err := localDir()
	if err != nil {
		t.Fatal(err)
	}
	o := localpg.Options{DataDir: dir, Database: "postgres", Settings: fast()}
	for _, option := range options {
		option(&o)
	}
	ctx := t.Context()
	started, err := localpg.Start(ctx, o)
	if err != nil {
		t.Fatalf("start a PostgreSQL server for this test: %v", errors.Join(err, os.RemoveAll(dir)))
	}
	s, err := prepare(ctx, &server{admin: started.URL(), stop: func() {
		_ = started.Stop(context.WithoutCancel(ctx))
		_ = os.RemoveAll(dir)
	}})
	if err != nil {
		t.Fatalf("prepare a PostgreSQL server for this test: %v", err)
	}
	t.Cleanup(s.stop)
	return &Instance{Cluster: started, server: s}
}

// New makes a migrated database on this server.
func (i *Instance) New(t testing.TB) *DB {
	t.Helper()
	return i.server.database(t, true)
}

// Empty makes a database without our schemas on this server.
func (i *Instance) Empty(t testing.TB) *DB {
	t.Helper()
	return i.server.database(t, false)
}

// Stop shuts the server down.
func (i *Instance) Stop(t testing.TB) {
	t.Helper()
	if err := i.Cluster.Stop(t.Context()); err != nil {
		t.Fatalf("stop the test's server: %v", err)
	}
}

// Restart starts the server again at the same URL.
func (i *Instance) Restart(t testing.TB) {
	t.Helper()
	if err := i.Cluster.Restart(t.Context()); err != nil {
		t.Fatalf("restart the test's server: %v", err)
	}
}
