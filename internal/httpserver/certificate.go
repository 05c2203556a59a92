package httpserver

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/config/secret"
	"github.com/payonce/payonce/internal/config/textfile"
)

// reloadInterval is the minimum time between two checks for a renewed certificate.
const reloadInterval = time.Second

// certificate is a TLS key pair that is reloaded when its files change.
type certificate struct {
	certFile, keyFile string
	log               *slog.Logger

	mu     sync.Mutex
	loaded *tls.Certificate
	// seen is the content of the files at the last read, even if it was not a valid key pair. Contents are compared
	// because a renewal can leave the files' sizes and times unchanged.
	seen      [2]string
	checkedAt time.Time
}

func newCertificate(certFile, keyFile string, log *slog.Logger) (*certificate, error) {
	c := &certificate{certFile: certFile, keyFile: keyFile, log: log, checkedAt: time.Now()}
	if _, err := c.load(); err != nil {
		return nil, fmt.Errorf("read the certificate and its key: %w", err)
	}
	return c, nil
}

// load reads both files. If they hold a new, valid key pair, it starts using that pair and returns true.
func (c *certificate) load() (replaced bool, err error) {
	var pem [2]string
	for i, path := range []string{c.certFile, c.keyFile} {
		content, err := os.ReadFile(path) //nolint:gosec // the operator names the files
		if err != nil {
			return false, fmt.Errorf("%s: %w", []string{"certificate", "key"}[i], secret.HidePath(err))
		}
		if content, err = textfile.Decode(content); err != nil {
			return false, fmt.Errorf("%s: %w", path, err)
		}
		pem[i] = string(content)
	}
	if c.loaded != nil && pem == c.seen {
		return false, nil
	}
	c.seen = pem
	loaded, err := tls.X509KeyPair([]byte(pem[0]), []byte(pem[1]))
	if err != nil {
		return false, err
	}
	c.loaded = &loaded
	return true, nil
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
	if replaced, err := c.load(); err != nil {
		c.log.Error("cannot read the renewed certificate; the old one stays in use", "error", err)
	} else if replaced {
		c.log.Info("certificate renewed", "file", c.certFile, "subject", c.loaded.Leaf.Subject.String(), "not_after", c.loaded.Leaf.NotAfter)
	}
}
