package benchdb

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"syscall"

	"github.com/payonce/payonce/internal/database/localpg/childproc"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
)

// StartRedis starts Redis, with its files on the same disk as PostgreSQL's. It does not wait until Redis accepts
// connections. It returns the address and a function that stops Redis.
func (l *Server) StartRedis(ctx context.Context, fsync string) (string, func(), error) {
	program, err := exec.LookPath("redis-server")
	if err != nil {
		return "", nil, errors.New("redis-server is not installed (Debian: `apt-get install redis-server`)")
	}
	address, err := freeport.Address(ctx)
	if err != nil {
		return "", nil, fmt.Errorf("start Redis: %w", err)
	}
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", nil, fmt.Errorf("find a free port for Redis: %w", err)
	}
	dir, err := os.MkdirTemp(l.Dir(), "redis-")
	if err != nil {
		return "", nil, fmt.Errorf("make a folder for Redis: %w", err)
	}
	server := exec.Command(program, "--port", port, "--bind", "127.0.0.1", "--dir", dir, "--save", "", //nolint:gosec,noctx // stopped below
		"--appendonly", "yes", "--appendfsync", fsync)
	exited := make(chan struct{})
	if err := childproc.Start(server, syscall.SIGKILL, exited); err != nil {
		return "", nil, fmt.Errorf("start Redis: %w", err)
	}
	return address, func() {
		_ = server.Process.Signal(syscall.SIGTERM)
		<-exited
	}, nil
}
