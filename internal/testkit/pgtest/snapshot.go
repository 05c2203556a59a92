package pgtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// snapshotTemplate is the name of the migrated database in a snapshot.
const snapshotTemplate = "payonce_template"

// compactCatalog removes the dead rows that the migrations leave in the catalog, so that each test has less to copy.
const compactCatalog = "VACUUM FULL pg_proc, pg_attribute, pg_class, pg_depend, pg_type, pg_constraint, pg_index"

// restoreSnapshot copies the snapshot in folder to dir. A snapshot holds the files of a stopped server with a migrated
// template database. Copying them is much faster than running initdb and the migrations.
// Nothing detects an outdated snapshot, so each run of the tests needs a new folder.
func restoreSnapshot(ctx context.Context, folder, dir string) error {
	snapshot, err := ensureSnapshot(ctx, folder)
	if err != nil {
		return err
	}
	return copyFolder(ctx, snapshot+"/.", dir)
}

// ensureSnapshot returns the path of the snapshot in folder. The first caller creates it while the others wait.
func ensureSnapshot(ctx context.Context, folder string) (string, error) {
	lock, err := os.Open(folder) //nolint:gosec // scripts/test.sh creates the folder
	if err != nil {
		return "", fmt.Errorf("open the snapshot's folder: %w", err)
	}
	defer func() { _ = lock.Close() }()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock the snapshot's folder: %w", err)
	}
	snapshot := filepath.Join(folder, "snapshot")
	if _, err := os.Stat(snapshot); err == nil { //nolint:gosec // as above
		return snapshot, nil
	}
	dir, err := localDir()
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := initializeSnapshot(ctx, dir); err != nil {
		return "", err
	}
	// The copy gets its final name last, so that an interrupted copy is never used.
	unfinished := filepath.Join(folder, filepath.Base(dir))
	if err := copyFolder(ctx, dir, unfinished); err != nil {
		return "", err
	}
	if err := os.Rename(unfinished, snapshot); err != nil { //nolint:gosec // as above
		return "", fmt.Errorf("save the snapshot: %w", err)
	}
	return snapshot, nil
}

// initializeSnapshot starts a server in dir, creates the roles and the template database, and stops the server.
func initializeSnapshot(ctx context.Context, dir string) error {
	cluster, err := startCluster(ctx, dir)
	if err != nil {
		return err
	}
	s := &server{admin: cluster.URL(), template: snapshotTemplate}
	if err = s.makeTemplate(ctx); err == nil {
		err = runAt(ctx, s.urlOf(s.template, nil), compactCatalog)
	}
	return errors.Join(err, cluster.Stop(ctx))
}

// copyFolder keeps the files' owners and permissions, because PostgreSQL checks both.
func copyFolder(ctx context.Context, from, to string) error {
	if output, err := exec.CommandContext(ctx, "cp", "-Rp", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("copy %s: %w: %s", from, err, output)
	}
	return nil
}
