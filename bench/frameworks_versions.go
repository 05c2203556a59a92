package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/tests/upgrade"
)

// comparedVersion is the version of comparedRelease.
const comparedVersion = "0.12.0"

var comparedRelease = upgrade.Releases[11]

// textbookAppTable is the table of bench/apps/python/textbook.py.
const textbookAppTable = `CREATE TABLE textbook_keys (
    id uuid PRIMARY KEY DEFAULT gen_random_uuid(), key text NOT NULL UNIQUE,
    request_path text NOT NULL, request_hash text NOT NULL, response_status integer, response_body jsonb,
    locked_at timestamptz, completed_at timestamptz, created_at timestamptz NOT NULL DEFAULT now(),
    expires_at timestamptz NOT NULL);
CREATE INDEX ON textbook_keys (expires_at);
GRANT SELECT, INSERT, UPDATE, DELETE ON textbook_keys TO payonce_app`

// packageVersion is one version of the packages, with a database that has that version's SQL.
type packageVersion struct {
	// clients is the folder that contains the packages. prefix is put before the names of this version's routes.
	clients, prefix string
	db              *benchdb.DB
}

// findVersions returns two versions of the packages: the working tree's and comparedRelease's. It creates no
// databases.
func findVersions(ctx context.Context, s *suite.Suite) ([]*packageVersion, error) {
	root, err := findRoot(ctx)
	if err != nil {
		return nil, err
	}
	const extract = `[ -e "$1/clients" ] ||
		{ mkdir "$1" && git archive --output "$1/tar" "$0" clients bench/apps/gorm && tar -xf "$1/tar" -C "$1"; }`
	released := filepath.Join(s.Postgres.Dir(), "release")
	if _, err := process.Run(ctx, root, "sh", "-c", extract, comparedRelease.Commit, released); err != nil {
		return nil, fmt.Errorf("extract the released packages (a shallow clone lacks their commit): %w", err)
	}
	return []*packageVersion{{clients: root + "/clients"}, {clients: released + "/clients", prefix: releasedPrefix}}, nil
}

// installVersions calls findVersions, and creates a database for each version.
func installVersions(ctx context.Context, s *suite.Suite, database string) ([]*packageVersion, error) {
	versions, err := findVersions(ctx, s)
	if err != nil {
		return nil, err
	}
	for _, v := range versions {
		if err := v.install(ctx, s.Postgres, database); err != nil {
			return nil, err
		}
	}
	return versions, nil
}

func (v *packageVersion) isReleased() bool { return v.prefix == releasedPrefix }

// install creates a database with the SQL that the packages ship.
func (v *packageVersion) install(ctx context.Context, server *benchdb.Server, database string) error {
	script, err := os.ReadFile(filepath.Clean(v.clients + "/guard.sql"))
	if err != nil {
		return fmt.Errorf("read the packages' SQL: %w", err)
	}
	change := server.Then
	if v.isReleased() {
		database, change = database+"_release", ""
	}
	if v.db, err = server.EmptyDatabase(ctx, database); err != nil {
		return err
	}
	return errors.Join(v.db.Exec(ctx, string(script)), v.db.Grant(ctx, "guard"), v.db.Exec(ctx, appTables),
		v.db.Exec(ctx, textbookAppTable), v.db.Exec(ctx, change))
}
