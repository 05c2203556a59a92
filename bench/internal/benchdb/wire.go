package benchdb

import (
	"context"
	"io"
	"time"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/internal/testkit/relay"
)

// Wire is a relay with the delay of a network.
type Wire struct{ *relay.Relay }

// Close ends all connections.
func (w Wire) Close() error {
	w.Relay.Close()
	return nil
}

// StartWire forwards connections to an address, and delays their data by half of a round trip in each direction.
func StartWire(ctx context.Context, to string, roundTrip time.Duration) (Wire, error) {
	delayed := func(to io.Writer, from io.Reader) (int64, error) { return copyDelayed(to, from, roundTrip/2) }
	link, err := relay.Intercept(ctx, func() (relay.Copier, relay.Copier) { return delayed, delayed }, to)
	return Wire{link}, err
}

// copyDelayed goes on reading while earlier pieces wait, so that the delay does not limit the throughput.
func copyDelayed(to io.Writer, from io.Reader, delay time.Duration) (written int64, err error) {
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, 1024)
	go func() {
		defer close(pieces)
		for {
			buffer := make([]byte, 16<<10)
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			pieces <- piece{buffer[:n], time.Now().Add(delay)}
		}
	}()
	for p := range pieces {
		if err == nil { // After an error, the loop only keeps the reader from blocking.
			load.Sleep(p.due)
			var n int
			n, err = to.Write(p.data)
			written += int64(n)
		}
	}
	return written, err
}
