package httpserver

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/config/textfile"
)

// reloadInterval is the minimum time between two checks of the files.
const reloadInterval = time.Second

// certificate is a TLS key pair that is reloaded when its files change.
type certificate struct {
	certFile, keyFile string
	log               *slog.Logger

	mu     sync.Mutex
	loaded *tls.Certificate
	// seen is the state of the files at the last read, even a failed one.
	seen      [2]fileState
	checkedAt time.Time
}

// fileState changes when a file is written or replaced.
type fileState struct {
	modified time.Time
	size     int64
}

func newCertificate(certFile, keyFile string, log *slog.Logger) (*certificate, error) {
	c := &certificate{certFile: certFile, keyFile: keyFile, log: log}
	seen, err := c.state()
	if err == nil {
		err = c.read()
	}
	if err != nil {
		return nil, fmt.Errorf("read the certificate and its key: %w", err)
	}
	c.seen, c.checkedAt = seen, time.Now()
	return c, nil
}

func (c *certificate) state() (state [2]fileState, err error) {
	for i, path := range []string{c.certFile, c.keyFile} {
		info, err := os.Stat(path)
		if err != nil {
			return state, err
		}
		state[i] = fileState{info.ModTime(), info.Size()}
	}
	return state, nil
}

func (c *certificate) read() error {
	var pem [2][]byte
	for i, path := range []string{c.certFile, c.keyFile} {
		content, err := os.ReadFile(path) //nolint:gosec // the operator names the files
		if err != nil {
			return err
		}
		if pem[i], err = textfile.Decode(content); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	loaded, err := tls.X509KeyPair(pem[0], pem[1])
	if err != nil {
		return err
	}
	c.loaded = &loaded
	return nil
}

// get implements tls.Config.GetCertificate. If a renewal cannot be read, for example because only one file has been
// replaced, the old certificate stays in use until the files change again.
func (c *certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.Sub(c.checkedAt) >= reloadInterval {
		c.checkedAt = now
		c.renew()
	}
	return c.loaded, nil
}

func (c *certificate) renew() {
	state, err := c.state()
	if err == nil && state == c.seen {
		return
	}
	if err == nil {
		c.seen = state
		err = c.read()
	}
	if err != nil {
		c.log.Error("cannot read the renewed certificate; the old one stays in use", "error", err)
		return
	}
	c.log.Info("certificate renewed", "file", c.certFile, "subject", c.loaded.Leaf.Subject.String(), "not_after", c.loaded.Leaf.NotAfter)
}
