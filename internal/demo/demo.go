// Package demo shows what payonce is for. It runs the same customers and faults against two programs: a naive shop
// that makes a new order for each request, and the payment API. It compares the payments that the simulated providers
// recorded in each run.
package demo

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/demo/unguarded"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/demoenv"
)

// Options say how the demo runs.
type Options struct {
	// Binary is the payonce program whose servers are started and killed.
	Binary string
	// DatabaseURL is the libpq URL of a PostgreSQL server on which the demo creates and
	// later drops its own database. If it is empty, the demo starts a server.
	DatabaseURL string
	// Seed makes a run repeatable. It determines who buys, through which provider and
	// in which order.
	Seed uint64
	// Progress gets a line for each customer.
	Progress io.Writer
	// tamper is SQL that a test uses to break payonce's database before the payment API's run. The test then expects
	// the demo to report an incorrect result.
	tamper string
}

// Result is the outcome of the two runs. Unguarded is that of the naive shop, and Guarded that of the payment API.
type Result struct {
	Seed      uint64   `json:"seed"`
	Seconds   float64  `json:"seconds"`
	Unguarded Tally    `json:"without_the_guard"`
	Guarded   Tally    `json:"with_the_guard"`
	Broken    []string `json:"broken"`
	// Statements summarize the providers' daily statements for the payment API's run.
	Statements []Statement `json:"statements"`
}

// Demo is a running demonstration.
type Demo struct {
	options     Options
	dir         string
	keys        *pspsim.Keys
	databaseURL string
	db          *pgxpool.Pool
	statements  []Statement
}

// Run runs the demonstration and then removes everything that it created.
func Run(ctx context.Context, options Options) (result Result, err error) {
	started := time.Now()
	dir, remove, err := demoenv.Folder("")
	if err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, remove()) }()
	d := &Demo{options: options, dir: dir}
	d.say("payonce demo --seed %d\n", options.Seed)
	closeDatabase, err := d.openDatabase(ctx)
	if err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, closeDatabase()) }()
	if d.keys, err = pspsim.NewKeys(); err != nil {
		return Result{}, err
	}
	purchases := plan(options.Seed)
	result.Seed = options.Seed
	if result.Unguarded, err = d.runSide(ctx, unguardedSide, purchases); err != nil {
		return Result{}, err
	}
	if result.Guarded, err = d.runSide(ctx, guardedSide, purchases); err != nil {
		return Result{}, err
	}
	result.Statements = d.statements
	result.Broken = append(append([]string{}, result.Guarded.Broken()...), unbalanced(d.statements, result.Guarded.Customers)...)
	result.Seconds = time.Since(started).Round(100 * time.Millisecond).Seconds()
	return result, nil
}

func (d *Demo) say(format string, args ...any) {
	_, _ = fmt.Fprintf(d.options.Progress, format, args...)
}

// openDatabase makes the demo's database. The returned function removes it.
func (d *Demo) openDatabase(ctx context.Context) (func() error, error) {
	server, stop := d.options.DatabaseURL, func() error { return nil }
	if server == "" {
		d.say("starting PostgreSQL\n")
		private, err := localpg.Start(ctx, localpg.Options{DataDir: d.dir})
		if err != nil {
			return nil, err
		}
		server, stop = private.URL(), func() error { return private.Stop(context.WithoutCancel(ctx)) }
	}
	drop, err := d.makeDatabase(ctx, server)
	if err != nil {
		return nil, errors.Join(err, stop())
	}
	return func() error { return errors.Join(drop(), stop()) }, nil
}

func (d *Demo) makeDatabase(ctx context.Context, server string) (drop func() error, err error) {
	var random [6]byte
	_, _ = rand.Read(random[:]) // never fails
	name := "payonce_demo_" + hex.EncodeToString(random[:])
	u, err := url.Parse(server)
	if err != nil {
		return nil, errors.New("--database-url is not a URL: postgres://user:password@host/database")
	}
	u.Path = "/" + name
	d.databaseURL = u.String()
	if err := execute(ctx, server, "CREATE DATABASE "+name); err != nil {
		return nil, fmt.Errorf("make a database for the demo (the role needs CREATEDB): %w", err)
	}
	drop = func() error {
		if d.db != nil {
			d.db.Close()
		}
		return execute(context.WithoutCancel(ctx), server, "DROP DATABASE "+name+" WITH (FORCE)")
	}
	if err := d.fillDatabase(ctx); err != nil {
		return nil, errors.Join(err, drop())
	}
	return drop, nil
}

func (d *Demo) fillDatabase(ctx context.Context) error {
	var err error
	if d.db, err = postgres.Open(ctx, d.databaseURL); err != nil {
		return fmt.Errorf("open the demo's database: %w", err)
	}
	conn, err := postgres.Connect(ctx, d.databaseURL)
	if err != nil {
		return fmt.Errorf("connect to the demo's database: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	if err := demoenv.Prepare(ctx, conn, map[string]int64{sku: stock}, d.options.tamper); err != nil {
		return err
	}
	if err := unguarded.Install(ctx, conn); err != nil {
		return err
	}
	if _, err := conn.Exec(ctx, "INSERT INTO unguarded.inventory (sku, on_hand) VALUES ($1, $2)", sku, stock); err != nil {
		return fmt.Errorf("stock the unguarded shop: %w", err)
	}
	return nil
}

func execute(ctx context.Context, databaseURL, sql string) error {
	conn, err := postgres.Connect(ctx, databaseURL)
	if err != nil {
		return fmt.Errorf("connect to the database: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	_, err = conn.Exec(ctx, sql)
	return err
}

// Table prints the results of both programs, side by side.
func (r Result) Table(out io.Writer) error {
	var problems []error
	line := func(name string, unguarded, guarded any) {
		_, err := fmt.Fprintf(out, "%-22s %18v %16v\n", name, unguarded, guarded)
		problems = append(problems, err)
	}
	line("", unguardedSide.name, guardedSide.name)
	for _, row := range []struct {
		name               string
		unguarded, guarded int
	}{
		{"customers", r.Unguarded.Customers, r.Guarded.Customers},
		{"requests", r.Unguarded.Requests, r.Guarded.Requests},
		{"charges in the ledger", r.Unguarded.Charges, r.Guarded.Charges},
		{"double charges", r.Unguarded.DoubleCharges, r.Guarded.DoubleCharges},
		{"orders", r.Unguarded.Orders, r.Guarded.Orders},
		{"stock sold", r.Unguarded.StockSold, r.Guarded.StockSold},
		{"mails", r.Unguarded.Mails, r.Guarded.Mails},
		{"payments lost", r.Unguarded.Lost, r.Guarded.Lost},
	} {
		line(row.name, row.unguarded, row.guarded)
	}
	return errors.Join(problems...)
}
