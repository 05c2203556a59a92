package benchdb

import (
	"bytes"
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/internal/testkit/relay"
)

// Wire is a TCP relay that simulates network latency.
type Wire struct {
	*relay.Relay
	roundTrips *atomic.Int64
}

// RoundTrips returns the number of round trips so far. One begins when a client first sends data on a connection, or
// sends data after a response. Pipelined statements therefore count as one.
func (w Wire) RoundTrips() int64 { return w.roundTrips.Load() }

// Close ends all connections.
func (w Wire) Close() error {
	w.Relay.Close()
	return nil
}

// StartWire forwards connections to an address, and delays their data by half of a round trip in each direction.
func StartWire(ctx context.Context, to string, roundTrip time.Duration) (Wire, error) {
	roundTrips := new(atomic.Int64)
	link, err := relay.Intercept(ctx, func() (requests, responses relay.Copier) {
		var isWaiting atomic.Bool
		requests = func(to io.Writer, from io.Reader) (int64, error) {
			return copyDelayed(to, from, roundTrip/2, func() {
				if !isWaiting.Swap(true) {
					roundTrips.Add(1)
				}
			})
		}
		responses = func(to io.Writer, from io.Reader) (int64, error) {
			return copyDelayed(to, from, roundTrip/2, func() { isWaiting.Store(false) })
		}
		return requests, responses
	}, to)
	return Wire{link, roundTrips}, err
}

// copyDelayed copies data with a delay. It keeps reading while earlier pieces wait, so that the delay does not limit
// the throughput.
func copyDelayed(to io.Writer, from io.Reader, delay time.Duration, beforeWrite func()) (written int64, err error) {
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, 1024)
	go func() {
		defer close(pieces)
		buffer := make([]byte, 16<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			pieces <- piece{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	for p := range pieces {
		if err == nil { // After an error, the loop only keeps the reader from blocking.
			load.Sleep(p.due)
			beforeWrite()
			var n int
			n, err = to.Write(p.data)
			written += int64(n)
		}
	}
	return written, err
}
