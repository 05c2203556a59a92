package httpserver

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// minIdle is how long a connection must be idle before it may be closed. If it was used more recently, its client may
// be about to send the next request.
const minIdle = time.Second

// EvictIdle closes a server's idle connections whenever the number of open connections reaches the limit, until ctx
// ends. Without it, idle clients could occupy every slot, and keep out health checks and provider webhooks. Call it
// before serving.
func EvictIdle(ctx context.Context, server *http.Server, limit int) {
	if limit <= 0 {
		return
	}
	open := &connections{idleSince: map[net.Conn]time.Time{}}
	server.ConnState = open.track
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-time.After(minIdle / 4):
				for _, conn := range open.listEvictable(limit, now) {
					_ = conn.Close()
				}
			}
		}
	}()
}

type connections struct {
	mu sync.Mutex
	// idleSince is zero for a connection that is in use.
	idleSince map[net.Conn]time.Time
}

func (c *connections) track(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch state {
	case http.StateNew, http.StateActive:
		c.idleSince[conn] = time.Time{}
	case http.StateIdle:
		c.idleSince[conn] = time.Now()
	case http.StateHijacked, http.StateClosed:
		delete(c.idleSince, conn)
	}
}

func (c *connections) listEvictable(limit int, now time.Time) (idle []net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.idleSince) < limit {
		return nil
	}
	for conn, since := range c.idleSince {
		if !since.IsZero() && now.Sub(since) >= minIdle {
			idle = append(idle, conn)
		}
	}
	return idle
}
