package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/rig/process"
)

const (
	merchant = "bench"
	apiKey   = "sk_bench"
)

// findRoot returns the repository's folder.
func findRoot(ctx context.Context) (string, error) {
	module, err := process.Run(ctx, "", "go", "env", "GOMOD")
	return filepath.Dir(module), err
}

// buildProgram compiles a program into bin/bench. The binary stays there, so a later run need not link it again if
// nothing changed. dir may be relative to the repository's root.
func buildProgram(ctx context.Context, name, dir string, args ...string) (string, error) {
	root, err := findRoot(ctx)
	if err != nil {
		return "", err
	}
	program := filepath.Join(root, "bin", "bench", name)
	_, err = process.Run(ctx, root, append([]string{"go", "build", "-C", dir, "-buildvcs=false", "-o", program}, args...)...)
	return program, err
}

// installation is a payonce program with a migrated database and an API key.
type installation struct {
	program, logDir string
	db              *benchdb.DB
	servers         []*demoenv.Server
}

// installCurrent builds payonce from the working tree, and creates a migrated database with an API key.
func installCurrent(ctx context.Context, s *suite.Suite, database string) (*installation, error) {
	program, err := buildProgram(ctx, "payonce", ".", "./cmd/payonce")
	if err != nil {
		return nil, err
	}
	db, err := s.Postgres.Database(ctx, database)
	if err != nil {
		return nil, err
	}
	return &installation{program: program, logDir: s.Postgres.Dir(), db: db}, storeAPIKey(ctx, db)
}

// installRelease builds the program of comparedRelease, and lets it migrate a new database.
func installRelease(ctx context.Context, server *benchdb.Server, database string) (*installation, error) {
	folder, err := comparedRelease.Build(ctx)
	if err != nil {
		return nil, err
	}
	db, err := server.EmptyDatabase(ctx, database)
	if err != nil {
		return nil, err
	}
	release := &installation{program: filepath.Join(folder, "payonce"), logDir: server.Dir(), db: db}
	_, err = process.Run(ctx, "", release.program, "migrate", "--role", "payonce_app", "--database-url", db.URL)
	return release, err
}

// start starts payonce with args and returns a client for it. The process runs until stop is called. If address is
// empty, it listens on a free port.
func (i *installation) start(ctx context.Context, address string, environment []string, args ...string) (*harness, error) {
	server, err := demoenv.NewServer(ctx, demoenv.ServerOptions{
		Binary: i.program, Args: args, Environment: append([]string{"PAYONCE_DATABASE_URL=" + i.db.AppURL}, environment...),
		Dir: i.logDir, Name: fmt.Sprint(i.db.Name, len(i.servers)), Address: address,
	})
	if err != nil {
		return nil, err
	}
	i.servers = append(i.servers, server)
	return newHarness(server.Address()), server.Start(ctx)
}

func (i *installation) stop() {
	for _, server := range i.servers {
		server.Kill()
	}
}

// configureProvider returns the variables for one simulated provider at an address.
func configureProvider(keys *pspsim.Keys, provider, address string) []string {
	var environment []string
	for name, value := range keys.Environment("http://"+address, "") {
		if strings.HasPrefix(name, "PAYONCE_"+strings.ToUpper(provider)+"_") {
			environment = append(environment, name+"="+value)
		}
	}
	return environment
}

func storeAPIKey(ctx context.Context, db *benchdb.DB) error {
	return db.With(ctx, func(conn *pgx.Conn) error { return apikeys.Store(ctx, conn, apiKey, merchant, "benchmark") })
}
