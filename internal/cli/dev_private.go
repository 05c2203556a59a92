package cli

import (
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// prepareDevDatabase refuses a database with real data, and applies --fresh. The earlier database is renamed, so
// nothing is lost.
func (s *settings) prepareDevDatabase(ctx context.Context, databaseURL string, log *slog.Logger) error {
	if err := s.rejectRealData(ctx, databaseURL); err != nil || !s.fresh || s.databaseURL != "" {
		return err
	}
	if used, err := hasOrders(ctx, databaseURL); err != nil || !used {
		return err
	}
	address, err := url.Parse(databaseURL)
	if err != nil {
		return err
	}
	name := strings.TrimPrefix(address.Path, "/")
	earlier := name + time.Now().UTC().Format("_20060102_150405")
	address.Path = "/postgres"
	return withConnection(ctx, address.String(), func(conn *pgx.Conn) error {
		// pg_cron keeps a session open.
		_, err := conn.Exec(ctx, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = $1", name)
		quoted := pgx.Identifier{name}.Sanitize()
		if err == nil {
			_, err = conn.Exec(ctx, "ALTER DATABASE "+quoted+" RENAME TO "+pgx.Identifier{earlier}.Sanitize())
		}
		if err == nil {
			_, err = conn.Exec(ctx, "CREATE DATABASE "+quoted)
		}
		if err != nil {
			return fmt.Errorf("set the last run's database aside: %w", err)
		}
		log.InfoContext(ctx, "set the last run's orders aside, because the simulator starts empty", "database", earlier)
		return nil
	})
}

func hasOrders(ctx context.Context, databaseURL string) (found bool, err error) {
	err = withConnection(ctx, databaseURL, func(conn *pgx.Conn) error {
		err := conn.QueryRow(ctx, "SELECT to_regclass('payments.orders') IS NOT NULL").Scan(&found)
		if err != nil || !found {
			return err
		}
		return conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM payments.orders)").Scan(&found)
	})
	return found, err
}

const earlierOrders = `
The simulator has forgotten the orders of earlier runs: its ledger omits them,
and their refunds fail. To start empty, use --fresh or another --database-url.
`

const appDatabase = `
A database for trying the guard in your own code:
export DATABASE_URL="$(cat '%s')"
`

// describeDevDatabases returns the databases' part of the welcome text.
func (s *settings) describeDevDatabases(ctx context.Context, databaseURL string) (text string, err error) {
	used, err := hasOrders(ctx, databaseURL)
	if used {
		text = earlierOrders
	}
	if err != nil || s.databaseURL != "" {
		return text, err
	}
	urlFile, err := filepath.Abs(filepath.Join(s.dataDir, "keys", "app-url"))
	if err != nil {
		return "", err
	}
	text += fmt.Sprintf(appDatabase, strings.ReplaceAll(urlFile, "'", `'\''`))
	return text, createAppDatabase(ctx, databaseURL, urlFile)
}

// createAppDatabase adds the database app to the private cluster if it is missing. Its URL holds the superuser's
// password, so it goes to a private file, and not to the log.
func createAppDatabase(ctx context.Context, databaseURL, urlFile string) error {
	address, err := url.Parse(databaseURL)
	if err != nil {
		return err
	}
	address.Scheme, address.Path = "postgresql", "/app" // SQLAlchemy refuses the scheme postgres
	if err := os.WriteFile(urlFile, []byte(address.String()), 0o600); err != nil {
		return err
	}
	return withConnection(ctx, databaseURL, func(conn *pgx.Conn) error {
		var exists bool
		err := conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_database WHERE datname = 'app')").Scan(&exists)
		if err == nil && !exists {
			_, err = conn.Exec(ctx, "CREATE DATABASE app")
		}
		return err
	})
}
