package main

import (
	"bytes"
	"context"
	"fmt"
	"sync"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

// fleet holds running servers by name.
type fleet struct {
	mu      sync.Mutex
	clients map[string]*harness
	stops   []func()
	// logs has the last logTail bytes of each app's output. It is empty until stop has been called.
	logs string
}

const logTail = 1500

func (f *fleet) add(way string, h *harness, stop func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.clients[way], f.stops = h, append(f.stops, stop)
}

func (f *fleet) stop() {
	for _, stop := range f.stops {
		stop()
	}
}

// startApp runs a command that serves HTTP, and returns its client.
func (f *fleet) startApp(ctx context.Context, name string, command []string, env ...string) (*harness, error) {
	var log bytes.Buffer
	app, err := clientapps.Start(ctx, command, &log, env...)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w\n%s", name, err, &log)
	}
	h := newHarness(app.Address)
	f.add(name, h, func() {
		app.Kill()
		if log.Len() > 0 {
			f.logs += fmt.Sprintf("\n%s logged:\n%s", name, log.Bytes()[max(0, log.Len()-logTail):])
		}
	})
	return h, nil
}
