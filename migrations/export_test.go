package migrations

import (
	"context"
	"io/fs"

	"github.com/jackc/pgx/v5"
)

// ApplyFiles is like Upgrade, but lets a test supply the migration files and the function files.
func ApplyFiles(ctx context.Context, conn *pgx.Conn, tables, functions fs.FS) error {
	return ApplyRevision(ctx, conn, tables, functions, revision)
}

// ApplyRevision is like ApplyFiles, for a release with the given revision.
func ApplyRevision(ctx context.Context, conn *pgx.Conn, tables, functions fs.FS, revision int) error {
	_, err := Migrator{Conn: conn, Roles: []string{AppRole}}.apply(ctx, tables, functions, revision)
	return err
}
