package httpserver

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"

	"golang.org/x/net/netutil"
)

// ListenOptions configure Listen.
type ListenOptions struct {
	// Address is host and port.
	Address string
	// CertFile and KeyFile are the PEM files of the certificate chain and its private key. If both are empty, TLS is off.
	CertFile, KeyFile string
	// MaxConnections limits the open connections; further clients wait. Zero means no limit.
	MaxConnections int
	Log            *slog.Logger
}

// Listen listens on a TCP address. With TLS, it requires version 1.2 or later, offers HTTP/2 and reloads the
// certificate when its files change. Without TLS, it logs a warning unless the address is a loopback address.
func Listen(ctx context.Context, options ListenOptions) (net.Listener, error) {
	if (options.CertFile == "") != (options.KeyFile == "") {
		return nil, errors.New("--tls-cert and --tls-key are only possible together")
	}
	var config *tls.Config
	if options.CertFile != "" {
		renewed, err := newCertificate(options.CertFile, options.KeyFile, options.Log)
		if err != nil {
			return nil, err
		}
		config = &tls.Config{
			MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}, GetCertificate: renewed.get,
		}
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", options.Address)
	if err != nil {
		return nil, err
	}
	if config == nil && !loopback(listener.Addr()) {
		options.Log.WarnContext(ctx, "other machines can reach this address, and it has no TLS: "+
			"let only a TLS proxy connect to it, or set --tls-cert and --tls-key", "address", listener.Addr().String())
	}
	if options.MaxConnections > 0 {
		listener = netutil.LimitListener(listener, options.MaxConnections)
	}
	if config != nil {
		listener = tls.NewListener(listener, config)
	}
	return listener, nil
}

func loopback(address net.Addr) bool {
	tcp, ok := address.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}
