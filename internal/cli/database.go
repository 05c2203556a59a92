package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/database/postgres"
)

// translateDatabaseURLs lets the flags take an application's URL, and refuses one that cannot be read.
func translateDatabaseURLs(flags *pflag.FlagSet) error {
	for _, name := range []string{"database-url", "console-database-url"} {
		flag := flags.Lookup(name)
		if flag == nil || flag.Value.String() == "" {
			continue
		}
		translated, err := postgres.TranslateURL(flag.Value.String())
		if err = cmp.Or(err, flag.Value.Set(translated)); err != nil {
			return fmt.Errorf("--%s (%s): %w", name, variable(flag), err)
		}
	}
	return nil
}

// errNoDatabase stops a real server without a URL. In a private database, no other server would see its keys.
var errNoDatabase = errors.New("--database-url (PAYONCE_DATABASE_URL) is needed. " + privateDatabaseAdvice)

const privateDatabaseAdvice = "Only `payonce dev` starts a private database; to keep using one, see " +
	"docs/operations.md#leaving-a-private-database"

// openDatabase returns the URL of a server's database, and a function that stops what was started for it.
func (s *settings) openDatabase(ctx context.Context, log *slog.Logger) (string, func(), error) {
	if s.databaseURL != "" {
		return s.databaseURL, func() {}, nil
	}
	if !s.config.Simulated {
		return "", nil, errNoDatabase
	}
	s.autoMigrate = true
	private, err := localpg.Start(ctx, localpg.Options{DataDir: s.dataDir, Logger: log})
	if err != nil {
		return "", nil, err
	}
	stop := func() {
		if err := private.Stop(context.WithoutCancel(ctx)); err != nil {
			log.Error("the private database did not stop", "error", err)
		}
	}
	return private.URL(), stop, nil
}

// findDatabase returns the URL for a command that starts no database itself.
func (s *settings) findDatabase(ctx context.Context) (string, error) {
	if s.databaseURL != "" {
		return s.databaseURL, nil
	}
	url, err := localpg.Running(ctx, s.dataDir)
	if err != nil {
		return "", fmt.Errorf("%w (--database-url names another database)", err)
	}
	if url == "" {
		return "", fmt.Errorf("--database-url (PAYONCE_DATABASE_URL) is needed: no `payonce dev` runs with its database in %s", s.dataDir)
	}
	return url, nil
}

func (s *settings) withDatabase(ctx context.Context, do func(*pgx.Conn) error) error {
	url, err := s.findDatabase(ctx)
	if err != nil {
		return err
	}
	return withConnection(ctx, url, do)
}

// withPool is withDatabase for commands that need several connections.
func (s *settings) withPool(ctx context.Context, do func(*pgxpool.Pool) error) error {
	url, err := s.findDatabase(ctx)
	if err != nil {
		return err
	}
	pool, err := postgres.Open(ctx, url)
	if err != nil {
		return err
	}
	defer pool.Close()
	return do(pool)
}
