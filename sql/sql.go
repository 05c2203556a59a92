// Package sql holds every function that payonce has in PostgreSQL, one a file.
// They are installed from here, after the migrations, each time.
//
// The guard's functions for HTTP requests have four folders. guard/durable claims a key as a committed
// row, and guard/transactional as a lock inside a transaction that cannot commit first. guard/earlier has the wrappers that
// released packages call, and guard/rules has the internal decisions that all three share.
package sql

import (
	"embed"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
)

// GuardVersion is what guard.version() returns. Raise it with the first change to the guard's
// SQL after a release. Up to 13 it was the schema version; it now counts on its own.
const GuardVersion = 15

// Files are the functions, in a folder for each schema.
//
//go:embed before.sql install.sql guard payments
var Files embed.FS

// Before returns the SQL that runs before the tables of the given schemas are created. It must run in the same
// transaction as their creation and as the SQL of Install.
func Before(guardVersion int, schemas ...string) string {
	body, err := Files.ReadFile("before.sql")
	if err != nil {
		panic(err) // the file is embedded, so this cannot fail
	}
	return strings.NewReplacer("{{schemas}}", "'"+strings.Join(schemas, "', '")+"'", "{{guard_version}}", strconv.Itoa(guardVersion)).Replace(string(body))
}

// Install returns the SQL that installs all functions of the given schemas, to run in one transaction. A function that
// this version retires is dropped by the next version.
func Install(files fs.FS, version int32, guardVersion int, schemas ...string) (string, error) {
	// Skip the check of function bodies, so that the functions can be created in any order.
	parts := []string{"SET LOCAL check_function_bodies = off;"}
	var last []string
	for _, schema := range schemas {
		err := fs.WalkDir(files, schema, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			body, err := fs.ReadFile(files, name)
			if path.Base(name) == "grants.sql" {
				last = append(last, string(body))
			} else {
				parts = append(parts, string(body))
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
	parts = append(append(parts, string(end)), last...)
	versions := strings.NewReplacer("{{version}}", strconv.Itoa(int(version)), "{{guard_version}}", strconv.Itoa(guardVersion))
	return versions.Replace(strings.Join(parts, "\n")), nil
}
