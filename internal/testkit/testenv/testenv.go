// Package testenv puts payonce on a stage: real server processes behind one
// address, the providers' simulator with a ledger, a receiver of mails that
// counts, customers who retry, and what goes wrong around them. `payonce demo`
// and `make chaos` play on it.
package testenv

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/relay"
	"github.com/payonce/payonce/migrations"
)

// APIKey is the key that customers use; Prepare stores it.
const APIKey = "sk_stage"

// Options say what stands on a stage.
type Options struct {
	// Binary is the payonce program, Args its command and flags for each server.
	Binary string
	Args   []string
	// Servers is how many there are, DatabaseURL what each is given.
	Servers     int
	DatabaseURL func(server int) string
	// Dir is where the servers' logs go, Name what they begin with.
	Dir, Name string
	Keys      *pspsim.Keys
}

// Stage is everything that takes part but the database.
type Stage struct {
	Simulator *Simulator
	Mailbox   *Mailbox
	Servers   []*Server

	balancer *relay.Relay
	client   *http.Client

	mu       sync.Mutex
	faults   map[string]int
	requests []Request
}

// Open starts all that stands on a stage.
func Open(ctx context.Context, options Options) (*Stage, error) {
	s := &Stage{faults: map[string]int{}, client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}}
	if err := s.open(ctx, options); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Stage) open(ctx context.Context, options Options) error {
	addresses := make([]string, options.Servers)
	var err error
	for i := range addresses {
		if addresses[i], err = freeport.Address(ctx); err != nil {
			return err
		}
	}
	if s.balancer, err = relay.Start(ctx, addresses...); err != nil {
		return err
	}
	if s.Simulator, err = NewSimulator(ctx, options.Keys, "http://"+s.balancer.Address()); err != nil {
		return err
	}
	if s.Mailbox, err = NewMailbox(ctx); err != nil {
		return err
	}
	for i, address := range addresses {
		server, err := NewServer(ctx, ServerOptions{
			Binary: options.Binary, Args: options.Args, Address: address, Dir: options.Dir, Name: fmt.Sprintf("%s-%d", options.Name, i),
			Environment: append(s.Simulator.Environment("http://"+s.balancer.Address()),
				"PAYONCE_DATABASE_URL="+options.DatabaseURL(i), "PAYONCE_OUTBOX_URL="+s.Mailbox.URL()),
		})
		if err != nil {
			return err
		}
		s.Servers = append(s.Servers, server)
		if err := server.Start(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Close ends everything, the servers with kill -9.
func (s *Stage) Close() {
	s.client.CloseIdleConnections()
	for _, server := range s.Servers {
		server.Kill()
	}
	if s.balancer != nil {
		s.balancer.Close()
	}
	if s.Mailbox != nil {
		s.Mailbox.Close()
	}
	if s.Simulator != nil {
		s.Simulator.Close()
	}
}

// Prepare makes payonce's schema, the customers' api key and so many pieces of
// each sku. tamper changes the result by SQL, to see that a judge sees it.
func Prepare(ctx context.Context, conn *pgx.Conn, stock map[string]int64, tamper string) error {
	if err := migrations.Apply(ctx, conn); err != nil {
		return err
	}
	if err := apikeys.Store(ctx, conn, APIKey, "stage", "stage"); err != nil {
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

// Folder makes a folder for a run, which PostgreSQL's account can pass through:
// the given one, which stays, or a temporary one, which remove removes.
func Folder(given string) (dir string, remove func() error, err error) {
	remove = func() error { return nil }
	if dir = given; dir == "" {
		if dir, err = os.MkdirTemp("", "payonce-stage-"); err != nil {
			return "", nil, fmt.Errorf("make a folder for the run: %w", err)
		}
		remove = func() error { return os.RemoveAll(dir) }
	}
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o755)); err != nil { //nolint:gosec // see above
		return "", nil, errors.Join(fmt.Errorf("open the run's folder: %w", err), remove())
	}
	return dir, remove, nil
}

// Build compiles the payonce program into dir and returns its path. It needs
// the Go toolchain, and this module's folder as the current one or above it.
// scripts/test.sh links the program once for all tests, and names it in PAYONCE_TEST_PROGRAM.
func Build(ctx context.Context, dir string) (string, error) {
	if built := os.Getenv("PAYONCE_TEST_PROGRAM"); built != "" {
		return built, nil
	}
	path := filepath.Join(dir, "payonce")
	build := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", path, "github.com/payonce/payonce/cmd/payonce") //nolint:gosec // our own program
	if output, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build payonce: %w\n%s", err, output)
	}
	return path, nil
}

// environment is ours without payonce's settings, which a server on the stage
// gets from the stage alone.
func environment(settings []string) []string {
	var kept []string
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "PAYONCE_") {
			kept = append(kept, variable)
		}
	}
	return append(kept, settings...)
}
