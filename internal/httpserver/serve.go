package httpserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"
)

// HaltTimeout is how long requests may take to record their state after Shutdown.Halt has cancelled them.
const HaltTimeout = 12 * time.Second

// Shutdown describes the steps of a graceful shutdown, in order.
type Shutdown struct {
	// Drain makes the server report that it is not ready.
	Drain func()
	// DrainDelay is how long the server keeps serving after Drain, so that load balancers can react.
	DrainDelay time.Duration
	// Timeout is how long running requests may take after the listener closes.
	Timeout time.Duration
	// Halt cancels the remaining requests, which are left in doubt.
	Halt func()
}

// Serve runs the server until ctx ends, then shuts it down.
func Serve(ctx context.Context, listener net.Listener, server *http.Server, stop Shutdown) error {
	defer reserveHeap()()
	stopped := make(chan error, 1)
	go func() {
		<-ctx.Done()
		stop.Drain()
		time.Sleep(stop.DrainDelay)
		stopped <- shutdown(context.WithoutCancel(ctx), server, stop.Timeout, stop.Halt)
	}()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve: %w", err)
	}
	if err := <-stopped; err != nil {
		return fmt.Errorf("stop: some requests still ran %s after they were cancelled: %w", HaltTimeout, err)
	}
	return nil
}

func shutdown(ctx context.Context, server *http.Server, within time.Duration, halt func()) error {
	waiting, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	if err := server.Shutdown(waiting); err == nil {
		return nil
	}
	halt()
	settling, cancelSettling := context.WithTimeout(ctx, HaltTimeout)
	defer cancelSettling()
	return server.Shutdown(settling)
}
