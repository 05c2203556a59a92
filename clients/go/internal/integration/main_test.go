package integration

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/url"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/guard"
)

const missingServer = `set PAYONCE_TEST_DATABASE_URL to a superuser's URL on a disposable PostgreSQL, for example:
  docker run --rm -d -p 127.0.0.1:5433:5432 -e POSTGRES_PASSWORD=test postgres:18
  export PAYONCE_TEST_DATABASE_URL=postgres://postgres:test@127.0.0.1:5433/postgres`

var (
	// appRole has the privileges of an application. The tests' database has the same name.
	appRole          = newName()
	appURL, adminURL string
)

func TestMain(m *testing.M) {
	if flag.Parse(); !testing.Verbose() { // The expected errors would bury a failure.
		log.SetOutput(io.Discard)
	}
	if err := useDatabase(os.Getenv("PAYONCE_TEST_DATABASE_URL"), func() { m.Run() }); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// useDatabase calls runTests with a new database, and then drops that database.
func useDatabase(server string, runTests func()) (err error) {
	address, err := url.Parse(server)
	if err != nil || address.Scheme == "" { // pgx would connect to the machine's default server.
		return errors.New(missingServer)
	}
	if err = runSQL(server, "CREATE DATABASE "+appRole); err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, runSQL(server, "DROP DATABASE "+appRole+" (FORCE)", "DROP ROLE IF EXISTS "+appRole))
	}()
	address.Path = "/" + appRole
	adminURL = address.String()
	address.User = url.UserPassword(appRole, appRole)
	appURL = address.String()
	// orders has no unique key, so that only the guard prevents duplicates.
	err = runSQL(adminURL, must(guard.SQL("guard")), fmt.Sprintf(`
		CREATE ROLE %[1]s LOGIN PASSWORD '%[1]s' IN ROLE payonce_app;
		GRANT USAGE ON SCHEMA guard TO payonce_app;
		SELECT guard.grant_access('%[1]s', 'reconciler');
		CREATE TABLE orders (order_id text, isolation text DEFAULT current_setting('transaction_isolation'));
		GRANT SELECT, INSERT, UPDATE ON orders TO %[1]s`, appRole))
	if err == nil {
		runTests()
	}
	return err
}

func runSQL(address string, statements ...string) error {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, address)
	if err != nil {
		return err
	}
	for i := 0; i < len(statements) && err == nil; i++ {
		_, err = conn.Exec(ctx, statements[i])
	}
	return errors.Join(err, conn.Close(ctx))
}

// nameAbsentStandby makes the commits of sessions with synchronous_commit=on hang until the test ends.
func (f *fixture) nameAbsentStandby() {
	configure := func(setting, value, shown string) {
		f.check(runSQL(adminURL, "ALTER SYSTEM SET "+setting+" = "+value, "SELECT pg_reload_conf()"))
		f.await(1, "SELECT (current_setting($1) SIMILAR TO $2)::int", setting, shown)
		f.check(runSQL(adminURL, "CHECKPOINT")) // Commits wait only after the checkpointer has read the setting.
	}
	f.t.Cleanup(func() {
		configure("synchronous_standby_names", "DEFAULT", "")
		configure("synchronous_commit", "DEFAULT", "%")
	})
	configure("synchronous_commit", "local", "local") // With off, the guard's own commits would wait too.
	configure("synchronous_standby_names", "absent", "absent")
}
