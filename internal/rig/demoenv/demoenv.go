// Package demoenv is the environment of `payonce demo` and `make chaos`: server processes behind one address, the
// provider simulator, a receiver of merchant webhooks, and the faults that can be injected into them.
package demoenv

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/migrations"
)

// APIKey is the key that customers use; Prepare stores it.
const APIKey = "sk_test_shop"

// Options describe an environment.
type Options struct {
	// Binary is the payonce program. Args are the command and flags of each server.
	Binary string
	Args   []string
	// Servers is the number of servers, and DatabaseURL returns the database URL for each.
	Servers     int
	DatabaseURL func(server int) string
	// Balance starts a load balancer in front of the servers. One server needs none.
	Balance func(servers []string) (address string, stop func(), err error)
	// Dir is the folder for the servers' logs, and Name is the prefix of their file names.
	Dir, Name string
	Keys      *pspsim.Keys
}

// Env holds all parts of an environment except the database.
type Env struct {
	Simulator *Simulator
	Mailbox   *Mailbox
	Servers   []*Server
	// Client connects to the load balancer, or to the only server.
	Client apiclient.Client

	stopBalancer func()

	mu     sync.Mutex
	faults map[string]int
	calls  []*apiclient.Call
}

// Open starts an environment.
func Open(ctx context.Context, options Options) (*Env, error) {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}
	e := &Env{faults: map[string]int{}, Client: apiclient.Client{APIKey: APIKey, Header: apiclient.JSON, HTTP: client, NoResend: true}}
	if err := e.open(ctx, options); err != nil {
		e.Close()
		return nil, err
	}
	return e, nil
}

func (e *Env) open(ctx context.Context, options Options) error {
	addresses := make([]string, options.Servers)
	var err error
	for i := range addresses {
		if addresses[i], err = freeport.Address(ctx); err != nil {
			return err
		}
	}
	front := addresses[0]
	if options.Balance != nil {
		if front, e.stopBalancer, err = options.Balance(addresses); err != nil {
			return err
		}
	}
	e.Client.URL = "http://" + front
	if e.Simulator, err = NewSimulator(ctx, options.Keys, e.Client.URL); err != nil {
		return err
	}
	if e.Mailbox, err = NewMailbox(ctx); err != nil {
		return err
	}
	for i, address := range addresses {
		server, err := NewServer(ctx, ServerOptions{
			Binary: options.Binary, Args: options.Args, Address: address, Dir: options.Dir, Name: fmt.Sprintf("%s-%d", options.Name, i),
			Environment: append(e.Simulator.Environment(e.Client.URL),
				"PAYONCE_DATABASE_URL="+options.DatabaseURL(i), "PAYONCE_NUMBER_PREFIX=none",
				"PAYONCE_OUTBOX_URL="+e.Mailbox.URL(), "PAYONCE_OUTBOX_SECRET="+WebhookSecret),
		})
		if err != nil {
			return err
		}
		e.Servers = append(e.Servers, server)
		if err := server.Start(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Close stops everything. It kills the servers with SIGKILL.
func (e *Env) Close() {
	e.Client.HTTP.CloseIdleConnections()
	for _, server := range e.Servers {
		server.Kill()
	}
	if e.stopBalancer != nil {
		e.stopBalancer()
	}
	if e.Mailbox != nil {
		e.Mailbox.Close()
	}
	if e.Simulator != nil {
		e.Simulator.Close()
	}
}

// Prepare creates payonce's schema, the customers' API key and the given stock of each SKU. The argument "tamper" is
// optional SQL that corrupts the result, to confirm that a checker notices.
func Prepare(ctx context.Context, conn *pgx.Conn, stock map[string]int64, tamper string) error {
	if err := migrations.Apply(ctx, conn); err != nil {
		return err
	}
	if err := apikeys.Store(ctx, conn, APIKey, "shop", "demoenv"); err != nil {
		return err
	}
	for sku, pieces := range stock {
		if _, err := conn.Exec(ctx, "SELECT payments.set_stock($1, $2)", sku, pieces); err != nil {
			return fmt.Errorf("stock %s: %w", sku, err)
		}
	}
	if _, err := conn.Exec(ctx, tamper); err != nil {
		return fmt.Errorf("tamper with the database: %w", err)
	}
	return nil
}

// Folder creates a folder for a run, and makes it accessible to PostgreSQL's system user. If the given path is empty,
// the folder is temporary and the returned function deletes it. Otherwise the given folder is used and kept.
func Folder(given string) (dir string, remove func() error, err error) {
	remove = func() error { return nil }
	if dir = given; dir == "" {
		if dir, err = os.MkdirTemp("", "payonce-demoenv-"); err != nil {
			return "", nil, fmt.Errorf("make a folder for the run: %w", err)
		}
		remove = func() error { return os.RemoveAll(dir) }
	}
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o755)); err != nil { //nolint:gosec // see above
		return "", nil, errors.Join(fmt.Errorf("open the run's folder: %w", err), remove())
	}
	return dir, remove, nil
}
