// Package clientapps builds and starts the apps of tests/packages/conformance, for its tests and the benchmark.
package clientapps

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/rig/process"
)

// Run runs a build command.
var Run = process.Run

// suiteFolder is the path of the conformance suite within a repository.
const suiteFolder = "tests/packages/conformance"

// FindPackages returns the folder with the conformance suite's installed packages. manager is "npm" or "conda".
func FindPackages(ctx context.Context, root, manager string) (string, error) {
	path, err := Run(ctx, root, "scripts/"+manager+"-packages.sh", suiteFolder, "path")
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
	case "python":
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
	Kill    func()
}

// Start runs a server on a free loopback port until ctx ends, and waits for its first response.
func Start(ctx context.Context, command []string, log io.Writer, env ...string) (*App, error) {
	address, err := freeport.Address(ctx)
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(address)
	server := &process.Server{
		Command: command, Listen: address, Log: log, StartTimeout: 5 * time.Minute,
		Env: slices.Concat(os.Environ(), env, []string{"PORT=" + port, "UVICORN_PORT=" + port, "PAYONCE_LISTEN=" + address, "NO_PROXY=127.0.0.1"}),
	}
	if err := server.Start(ctx); err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, server.Kill)
	return &App{Address: address, Process: server.Process(), Kill: server.Kill}, nil
}
