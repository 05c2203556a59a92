package guard

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/internal/testmode"
)

// setupError is a mistake in the application's setup, which no retry repairs.
type setupError string

func (e setupError) Error() string { return string(e) }

var (
	urlScheme   = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.-]*)://`)
	mysqlDSN    = regexp.MustCompile(`^[^= ]*@(tcp|unix)\(`)
	sqliteDSN   = regexp.MustCompile(`^(file:|sqlite3?:|:memory:|[^= ]+\.(db|sqlite3?)(\?|$))`)
	otherDriver = regexp.MustCompile(`sqlite|libsql|mysql|mssql|go-ora|godror|clickhouse|duckdb|sqlmock`)
)

// findOtherURL returns the kind of database that a URL is for, such as "mysql". It returns "" unless the URL is clearly
// not for PostgreSQL.
func findOtherURL(databaseURL string) string {
	scheme := urlScheme.FindStringSubmatch(databaseURL)
	switch {
	case scheme != nil && (scheme[1] == "postgres" || scheme[1] == "postgresql"):
		return ""
	case scheme != nil:
		return scheme[1]
	case mysqlDSN.MatchString(databaseURL):
		return "mysql"
	case sqliteDSN.MatchString(databaseURL):
		return "sqlite"
	}
	return ""
}

func findDriverPackage(db *sql.DB) string {
	kind := reflect.TypeOf(db.Driver())
	if kind == nil {
		return ""
	}
	if kind.Kind() == reflect.Pointer {
		kind = kind.Elem()
	}
	return kind.PkgPath()
}

func describeOtherDatabase(name string) error {
	return setupError(strings.ReplaceAll(contract.Messages["not_postgresql"], "{database}", name) + " (guardtest.StandIn)")
}

// logSetupError logs a setup error. The error is not fatal, so that the application can still start and serve its
// unguarded routes.
func logSetupError(err error) {
	if err != nil && !testmode.IsStandingIn() {
		slog.Error("payonce: guarded routes cannot work", "error", err)
	}
}

// Check returns an error unless the database responds and has the guard's SQL, in the version that this
// package needs or a newer one. Call it at startup, after your migrations. It leaves no connection open.
// It also logs a warning for each other problem of the installation, such as a missing grant or purge.
func (g *Guard) Check(ctx context.Context) error {
	if testmode.IsStandingIn() {
		return nil
	}
	if g.unusable != nil {
		return g.unusable
	}
	conn, err := acquire(ctx, g.claims)
	if err != nil {
		return fmt.Errorf("connect to the guard's database: %w", err)
	}
	defer func() { _ = conn.Hijack().Close(ctx) }()
	err = g.checkVersion(func(query statement) error { return sendPipeline(ctx, conn.Conn(), []statement{query}) })
	if err == nil {
		g.logProblems(ctx, conn.Conn())
	}
	return err
}

func (g *Guard) logProblems(ctx context.Context, conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(ctx, max(finishTimeout, g.limitClaim()))
	defer cancel()
	var code, severity, problem, remedy string
	rows, _ := conn.Query(ctx, g.statements["check"], pgx.QueryExecModeExec) // ForEachRow returns the error.
	_, err := pgx.ForEachRow(rows, []any{&code, &severity, &problem, &remedy}, func() error {
		slog.WarnContext(ctx, "payonce: "+problem+" "+remedy, "code", code, "severity", severity)
		return nil
	})
	if err != nil {
		slog.WarnContext(ctx, "payonce: could not check the installation", "error", err)
	}
}

func (g *Guard) checkVersion(run func(statement) error) error {
	var installed int
	message := "old_sql"
	switch err := run(statement{text: g.statements["version"], into: []any{&installed}}); {
	case isMissingSQL(err):
		message = "no_sql"
	case hasState(err, insufficientPrivilege):
		return fmt.Errorf("%w; %s", err, strings.ReplaceAll(contract.Messages["no_access"], "{schema}", g.schema))
	case err != nil:
		return fmt.Errorf("read the version of the guard's SQL: %w", err)
	case installed >= contract.GuardVersion:
		return nil
	}
	return setupError(strings.NewReplacer("{schema}", g.schema, "{installed}", strconv.Itoa(installed),
		"{needed}", strconv.Itoa(contract.GuardVersion)).Replace(contract.Messages[message]))
}

// explainMissingSQL replaces PostgreSQL's error about a missing function or schema with an error that names the
// installed and the required SQL versions.
func (g *Guard) explainMissingSQL(err error, run func(statement) error) error {
	if isMissingSQL(err) {
		if cause := g.checkVersion(run); errors.As(cause, new(setupError)) {
			return cause
		}
	}
	return err
}

func isMissingSQL(err error) bool { return hasState(err, undefinedFunction, invalidSchema) }
