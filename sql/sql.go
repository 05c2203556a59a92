// Package sql holds the source of every function that payonce has in PostgreSQL, one function per file. Every
// migration run installs them again, after it has applied the migrations.
//
// README.md is a map of the folders.
package sql

import (
	"embed"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// GuardVersion is what guard.version() returns. Raise it with the first change to the guard's SQL after a release.
// Values up to 13 equal the schema version. Later values are independent of it.
const GuardVersion = 20

// Files holds the SQL source of the functions, in one folder per schema.
//
//go:embed before.sql install.sql retired.txt guard payments
var Files embed.FS

// YieldToClaims is the SQL that must precede any change to the guard's tables. The rest of the transaction then fails
// with 55P03 instead of making claims wait for long, and the caller tries again.
//
//go:embed yield.sql
var YieldToClaims string

// Before returns the SQL that runs before the tables of the given schemas are created. It must run in the same
// transaction as their creation and as the SQL of Install.
func Before(guardVersion int, schemas ...string) string {
	body, err := Files.ReadFile("before.sql")
	if err != nil {
		panic(err) // the file is embedded, so this cannot fail
	}
	return strings.NewReplacer("{{schemas}}", formatSchemas(schemas), "{{guard_version}}", strconv.Itoa(guardVersion)).Replace(string(body))
}

func formatSchemas(schemas []string) string { return "'" + strings.Join(schemas, "', '") + "'" }

// Install returns the SQL that installs all functions of the given schemas, to run in one transaction. The SQL also
// drops the installed functions that this version no longer has.
// "migrations" is the text of the migrations that create the schemas' tables. The transaction must name the service's
// role in the setting payonce.grantee.
func Install(files fs.FS, migrations string, guardVersion int, schemas ...string) (string, error) {
	// Skip the check of function bodies, so that the functions can be created in any order.
	parts := []string{"SET LOCAL check_function_bodies = off;"}
	var last, routines []string
	for _, schema := range schemas {
		err := fs.WalkDir(files, schema, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			body, err := fs.ReadFile(files, name)
			if path.Base(name) == "grants.sql" {
				last = append(last, string(body))
			} else {
				parts = append(parts, makeDurable(string(body)))
				routines = append(routines, ListSignatures(string(body))...)
			}
			return err
		})
		if err != nil {
			return "", fmt.Errorf("read the functions of schema %s: %w", schema, err)
		}
	}
	end, err := fs.ReadFile(files, "install.sql")
	if err != nil {
		return "", fmt.Errorf("read the end of the install: %w", err)
	}
	retired, err := fs.ReadFile(files, "retired.txt")
	if err != nil {
		return "", fmt.Errorf("read the list of retired functions: %w", err)
	}
	parts = append(parts, string(end))
	if !slices.Contains(schemas, "guard") {
		parts[len(parts)-1] = adaptToPayments(string(end))
	}
	parts = append(parts, last...)
	return strings.NewReplacer(
		"{{guard_version}}", strconv.Itoa(guardVersion),
		"{{schemas}}", formatSchemas(schemas),
		"{{routines}}", formatNames(routines, schemas),
		"{{retired}}", formatNames(strings.Fields(string(retired)), schemas),
		"{{tables}}", formatNames(listTablesAndTypes(migrations), schemas),
	).Replace(strings.Join(parts, "\n")), nil
}

// adaptToPayments adapts install.sql to an install that keeps a newer guard. Only its first block concerns the payment
// functions.
func adaptToPayments(install string) string {
	const end = "\n$do$;\n"
	first, _, _ := strings.Cut(install, end)
	return first + end + "SELECT guard.grant_access(pg_catalog.current_setting('payonce.grantee'));"
}
