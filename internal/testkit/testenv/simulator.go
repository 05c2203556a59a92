package testenv

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/payonce/payonce/internal/pspsim"
)

// Simulator is the providers' simulator, served on a loopback port.
type Simulator struct {
	*pspsim.Simulator

	keys   *pspsim.Keys
	server *http.Server
	url    string
}

// NewSimulator serves a simulator whose notifications go to the server at
// notifyURL.
func NewSimulator(ctx context.Context, keys *pspsim.Keys, notifyURL string) (*Simulator, error) {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for the simulator: %w", err)
	}
	simulator := pspsim.New(pspsim.Options{Keys: keys, NotifyURL: notifyURL})
	s := &Simulator{
		Simulator: simulator, keys: keys, url: "http://" + listener.Addr().String(),
		server: &http.Server{Handler: simulator.Handler(), ReadHeaderTimeout: 10 * time.Second},
	}
	go func() { _ = s.server.Serve(listener) }()
	return s, nil
}

// Close ends the simulator and the notifications that are on their way.
func (s *Simulator) Close() {
	s.Simulator.Close()
	_ = s.server.Close()
}

// URL is where the simulator answers.
func (s *Simulator) URL() string { return s.url }

// Environment configures a server for all simulated providers, which notify the
// server at notifyURL.
func (s *Simulator) Environment(notifyURL string) []string {
	var environment []string
	for name, value := range s.keys.Environment(s.url, notifyURL) {
		environment = append(environment, name+"="+value)
	}
	return environment
}

// Notify has a provider send a notification again: an event of the trade with
// our order number, so many times at once.
func (s *Simulator) Notify(ctx context.Context, provider, orderID, event string, times int) error {
	body, err := json.Marshal(map[string]any{
		"provider": provider, "out_trade_no": orderID, "event": event, "times": times, "parallel": true,
	})
	if err != nil {
		return fmt.Errorf("encode the notification: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url+"/notify", bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("make the request: %w", err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return fmt.Errorf("have %s notify of %s: %w", provider, event, err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		said, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10))
		return fmt.Errorf("have %s notify of %s: %s: %s", provider, event, response.Status, said)
	}
	return nil
}
