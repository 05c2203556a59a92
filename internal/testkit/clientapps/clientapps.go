// Package clientapps builds and starts the apps of clients/conformance, for its tests and the benchmark.
package clientapps

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/payonce/payonce/internal/database/localpg/childproc"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
)

// Run runs a command in a folder and returns its standard output.
func Run(ctx context.Context, dir string, command ...string) (string, error) {
	var stderr bytes.Buffer
	process := exec.CommandContext(ctx, command[0], command[1:]...) //nolint:gosec // the tests' own commands
	process.Dir, process.Stderr = dir, &stderr
	output, err := process.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", command[0], err, output, &stderr)
	}
	return strings.TrimSpace(string(output)), nil
}

// FindPackages returns where the suite's "npm" or "conda" packages are installed.
func FindPackages(ctx context.Context, root, manager string) (string, error) {
	path, err := Run(ctx, root, "scripts/"+manager+"-packages.sh", "clients/conformance", "path")
	if err == nil {
		_, err = os.Stat(path)
	}
	if err != nil {
		return "", fmt.Errorf("run scripts/install-test-needs.sh first: %w", err)
	}
	return path, nil
}

// Build prepares the app of a runtime in the empty folder dir and returns its command.
// root is the absolute path of the repository. A runtime is a language, such as "go",
// or a language and one of its apps, such as "go/gin".
func Build(ctx context.Context, root, dir, runtime string) (command []string, err error) {
	switch language, _, _ := strings.Cut(runtime, "/"); language {
	case "python", "debian-python":
		return buildPython(ctx, root, dir, runtime)
	case "node":
		return buildNode(ctx, root, dir, runtime)
	case "go":
		return buildGo(ctx, root, dir, runtime)
	case "java":
		return buildJava(ctx, root, dir, runtime)
	}
	return nil, fmt.Errorf("unknown runtime %q", runtime)
}

// App is a running server.
type App struct {
	Address string
	Process *os.Process
	exited  chan struct{}
}

// Start runs a server on a free loopback port and waits for its first response.
func Start(ctx context.Context, command []string, log io.Writer, env ...string) (*App, error) {
	address, err := freeport.Address(ctx)
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(address)
	process := exec.CommandContext(ctx, command[0], command[1:]...) //nolint:gosec // the tests' own commands
	process.Env = slices.Concat(os.Environ(), env, []string{"PORT=" + port, "UVICORN_PORT=" + port, "PAYONCE_LISTEN=" + address, "NO_PROXY=127.0.0.1"})
	process.Stdout, process.Stderr = log, log
	app := &App{Address: address, exited: make(chan struct{})}
	if err := childproc.Start(process, syscall.SIGKILL, app.exited); err != nil {
		return nil, err
	}
	app.Process = process.Process
	giveUp := time.AfterFunc(5*time.Minute, app.Kill)
	defer giveUp.Stop()
	for !app.responds(ctx) {
		select {
		case <-app.exited:
			return nil, fmt.Errorf("%v did not start", command)
		case <-time.After(100 * time.Millisecond):
		}
	}
	return app, nil
}

func (a *App) responds(ctx context.Context) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+a.Address, nil)
	if err != nil {
		return false
	}
	response, err := http.DefaultClient.Do(request)
	return err == nil && response.Body.Close() == nil
}

// Kill is kill -9.
func (a *App) Kill() {
	_ = a.Process.Kill()
	<-a.exited
}
