// Command payonce-guard prints or installs the guard's SQL.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/internal/connect"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "payonce:", connect.Redact(err))
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	schema := flag.String("schema", "guard", "schema of the guard")
	role := flag.String("role", "", "an existing role that may call the guard, instead of payonce_app")
	oneLine := flag.Bool("one-line", false, "print the SQL without inner semicolons, for tools that split at them")
	databaseURL := flag.String("database-url", "", "default: $DATABASE_URL")
	if len(args) == 0 || args[0] != "sql" && args[0] != "install" || flag.CommandLine.Parse(args[1:]) != nil || flag.NArg() > 0 {
		return errors.New("usage: payonce-guard sql [--schema NAME] [--role NAME] [--one-line]" +
			" | install [--schema NAME] [--role NAME] [--database-url URL]")
	}
	script, err := guard.SQL(*schema)
	if *role != "" {
		script, err = guard.SQLForRole(*schema, *role)
	}
	if err != nil {
		return err
	}
	if *oneLine {
		script = escapeScript(script)
	}
	if args[0] == "sql" {
		_, err = fmt.Print(script)
		return err
	}
	url := cmp.Or(*databaseURL, os.Getenv("DATABASE_URL"))
	if url == "" {
		return errors.New("install needs --database-url or DATABASE_URL")
	}
	config, err := pgx.ParseConfig(url)
	if err != nil {
		return err
	}
	new(connect.Hosts).Prepare(ctx, &config.Config, cmp.Or(config.ConnectTimeout, connect.ShortWait))
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	_, err = conn.Exec(ctx, script)
	return errors.Join(err, conn.Close(ctx))
}

// escapeScript rewrites the script as one line without inner semicolons, for migration tools that split at them. The
// body of the DO statement becomes an E'...' string, and the comments before it are dropped.
func escapeScript(script string) string {
	const quote = "$payonce$"
	_, body, _ := strings.Cut(script, "\nDO "+quote)
	body = strings.NewReplacer(`\`, `\\`, "'", "''", ";", `\073`, "\n", `\n`).Replace(body[:strings.LastIndex(body, quote)])
	return "DO E'" + body + "';\n"
}
