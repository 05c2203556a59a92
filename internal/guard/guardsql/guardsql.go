// Package guardsql generates one plain SQL file that installs the guard without the payments schema.
package guardsql

import (
	_ "embed" // for the parts of the script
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

//go:embed end.sql
var end string

// frame wraps the install in a single DO statement, which is atomic whichever tool runs it.
//
//go:embed frame.sql
var frame string

// downMigration is the line in a tern migration file that separates the upgrade from the downgrade.
const downMigration = "---- create above / drop below ----"

// Options adapt the generated SQL file to its database.
type Options struct {
	// Schema is the name under which the guard's schema is installed, if the default name "guard" is taken.
	Schema string
	// Role is the role that is granted the rights that a service needs. It must already exist. If Role is empty,
	// the role payonce_app is created and used, unless the guard was installed for another role before.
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

func write(w io.Writer, migrations, functions fs.FS, version int, options Options) error {
	tables, err := tables(migrations)
	if err != nil {
		return err
	}
	install, err := sql.Install(functions, tables, version, "guard")
	if err != nil {
		return err
	}
	steps := sql.Before(version, "guard") + begin + sql.YieldToClaims + makeRoleOptional(tables) + install + end
	script := strings.Replace(frame, "{{install}}", steps, 1)
	if !options.NoTransaction {
		script = "\nBEGIN ISOLATION LEVEL READ COMMITTED READ WRITE;\n" + script + "\nCOMMIT;\n"
	}
	file, err := options.rename(strings.ReplaceAll(head+script, "{{version}}", strconv.Itoa(version)))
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

// roleMarker is the expression in frame.sql that installers replace with the name of a role.
const roleMarker = "pg_catalog.current_setting('payonce.role', true)"

func (o Options) rename(file string) (string, error) {
	if o.Schema != "" {
		if !plainName.MatchString(o.Schema) || strings.HasPrefix(o.Schema, "pg_") {
			return "", fmt.Errorf("%q cannot be the name of the schema: use small letters, digits and underscores, and do not begin with pg_", o.Schema)
		}
		file = schemaName.ReplaceAllStringFunc(file, func(found string) string {
			return strings.Replace(found, "guard", o.Schema, 1)
		})
	}
	if o.Role != "" {
		if !possibleRole.MatchString(o.Role) {
			return "", fmt.Errorf("%q is not the name of a role", o.Role)
		}
		file = strings.Replace(file, roleMarker, "'"+o.Role+"'", 1)
	}
	return file, nil
}

// makeRoleOptional edits the generated copy of the first migration, which is frozen. That migration insists on the role
// payonce_app, which only the payment server requires. The copy creates the role only if the install will use it, and
// continues if it may not create roles.
func makeRoleOptional(tables string) string {
	const (
		missing   = `NOT EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = 'payonce_app')`
		complaint = ` 'role payonce_app does not exist and % may not create it'`
	)
	return strings.NewReplacer(
		missing, "pg_catalog.current_setting('payonce.grantee') = 'payonce_app'\n        AND "+missing,
		"RAISE EXCEPTION"+complaint, "RAISE NOTICE"+complaint,
	).Replace(tables)
}

// tables joins the guard's migrations, oldest first.
func tables(files fs.FS) (string, error) {
	entries, err := fs.ReadDir(files, ".")
	if err != nil {
		return "", fmt.Errorf("list migrations: %w", err)
	}
	var joined strings.Builder
	for _, entry := range entries {
		if !migrations.IsGuard(entry.Name()) {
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
