// Package guardsql generates one plain SQL file that installs the guard without the payments schema.
package guardsql

import (
	_ "embed" // for head.sql and begin.sql
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"strconv"
	"strings"

	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/sql"
)

// Version is the version of the guard that Print writes.
const Version = sql.GuardVersion

//go:embed head.sql
var head string

//go:embed begin.sql
var begin string

// guardMigration matches the file names of the migrations that create the guard's tables, types and roles. Every
// install runs them again, so they must be idempotent.
var guardMigration = regexp.MustCompile(`^\d+_guard(_\w+)?\.sql$`)

// downMigration is the line in a tern migration file that separates the upgrade from the downgrade.
const downMigration = "---- create above / drop below ----"

// Options adapt the generated SQL file to its database.
type Options struct {
	// Schema is the name under which the guard's schema is installed, if the default name "guard" is taken.
	Schema string
	// Role is the role that is granted the rights that a service needs. It must already exist. If Role is empty,
	// the role payonce_app is created and used.
	Role string
	// NoTransaction omits BEGIN and COMMIT, so that the file can run inside the transaction of the user's own
	// migration.
	NoTransaction bool
}

// Print writes the SQL that installs this program's version of the guard, or upgrades an older version, in one
// transaction.
func Print(w io.Writer, options Options) error {
	return write(w, migrations.Files, sql.Files, Version, options)
}

const (
	transaction = `
BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE;

SET LOCAL client_min_messages = warning;
SET LOCAL standard_conforming_strings = on;

%s
COMMIT;
`
	// statement wraps the install in a single DO statement, which is atomic whichever tool runs it. It restores the
	// settings that it changed, so that a surrounding transaction is unaffected.
	statement = `
DO $payonce$
DECLARE
    c_names  CONSTANT text[] := ARRAY['role', 'client_min_messages', 'standard_conforming_strings', 'check_function_bodies', 'lock_timeout'];
    v_before text[];
BEGIN
    FOR v_i IN 1..pg_catalog.cardinality(c_names) LOOP
        v_before[v_i] := pg_catalog.current_setting(c_names[v_i]);
    END LOOP;
    PERFORM pg_catalog.set_config('client_min_messages', 'warning', true),
            pg_catalog.set_config('standard_conforming_strings', 'on', true);
    EXECUTE $install$
%s
$install$;
    FOR v_i IN 1..pg_catalog.cardinality(c_names) LOOP
        PERFORM pg_catalog.set_config(c_names[v_i], v_before[v_i], true);
    END LOOP;
END;
$payonce$;
`
)

func write(w io.Writer, migrations, functions fs.FS, version int, options Options) error {
	tables, err := tables(migrations)
	if err != nil {
		return err
	}
	install, err := sql.Install(functions, int32(version), version, "guard") //nolint:gosec // a small number
	if err != nil {
		return err
	}
	frame := transaction
	if options.NoTransaction {
		frame = statement
	}
	before := sql.Before(version, "guard")
	if options.Role != "" {
		before += findRole
	}
	file := head + fmt.Sprintf(frame, before+begin+makeRoleOptional(tables)+install)
	file, err = options.rename(strings.ReplaceAll(file, "{{version}}", strconv.Itoa(version)))
	if err != nil {
		return err
	}
	if _, err := io.WriteString(w, file); err != nil {
		return fmt.Errorf("write the guard's SQL: %w", err)
	}
	return nil
}

// schemaName matches the places where the file names its schema. plainName and possibleRole validate the names that
// replace the schema and the role: a quote, a backslash or a percent sign would break the SQL literals and format
// strings that contain them.
var (
	schemaName   = regexp.MustCompile(`\bguard\.([a-z_*%])|'guard'|\b((?i:schema) )guard\b`)
	plainName    = regexp.MustCompile(`^[a-z_][a-z0-9_]{0,62}$`)
	possibleRole = regexp.MustCompile(`^[^'"\\%$\x00-\x1f]{1,63}$`)
)

// findRole raises an error if Options.Role, which replaces payonce_app in this SQL, does not exist. Without this
// check, the install would create the role, and a mistyped name would go unnoticed.
const findRole = `DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = 'payonce_app') THEN
        RAISE EXCEPTION 'role payonce_app does not exist' USING ERRCODE = 'undefined_object';
    END IF;
END;
$do$;
`

func (o Options) rename(file string) (string, error) {
	if o.Role != "" {
		if !possibleRole.MatchString(o.Role) {
			return "", fmt.Errorf("%q is not the name of a role", o.Role)
		}
		identifier := o.Role
		if !plainName.MatchString(identifier) {
			identifier = `"` + identifier + `"`
		}
		file = strings.ReplaceAll(file, "'payonce_app'", "'"+o.Role+"'")
		file = strings.ReplaceAll(file, "payonce_app", identifier)
	}
	if o.Schema != "" {
		if !plainName.MatchString(o.Schema) || strings.HasPrefix(o.Schema, "pg_") {
			return "", fmt.Errorf("%q cannot be the name of the schema: use small letters, digits and underscores, and do not begin with pg_", o.Schema)
		}
		file = schemaName.ReplaceAllStringFunc(file, func(found string) string {
			return strings.Replace(found, "guard", o.Schema, 1)
		})
	}
	return file, nil
}

// makeRoleOptional lets a role without CREATEROLE install the guard for its own use. The first migration raises an
// error if it cannot create the role payonce_app, which only the payment server requires. A released migration cannot
// be edited, so this function replaces RAISE EXCEPTION with RAISE NOTICE in the generated copy.
func makeRoleOptional(tables string) string {
	const complaint = ` 'role payonce_app does not exist and % may not create it'`
	return strings.Replace(tables, "RAISE EXCEPTION"+complaint, "RAISE NOTICE"+complaint, 1)
}

// tables joins the guard's migrations, oldest first.
func tables(files fs.FS) (string, error) {
	entries, err := fs.ReadDir(files, ".")
	if err != nil {
		return "", fmt.Errorf("list migrations: %w", err)
	}
	var joined strings.Builder
	for _, entry := range entries {
		if !guardMigration.MatchString(entry.Name()) {
			continue
		}
		body, err := fs.ReadFile(files, entry.Name())
		if err != nil {
			return "", fmt.Errorf("read migration: %w", err)
		}
		up, _, _ := strings.Cut(string(body), downMigration)
		if strings.Contains(up, "{{") {
			return "", fmt.Errorf("migration %s is a template; a guard migration must be plain SQL", entry.Name())
		}
		joined.WriteString("\n" + strings.TrimSpace(up) + "\n")
	}
	return joined.String(), nil
}
