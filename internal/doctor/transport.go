package doctor

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
)

// checkTransport checks the encryption of the database connection:
// https://www.postgresql.org/docs/current/libpq-ssl.html#LIBPQ-SSL-PROTECTION
func checkTransport(_ context.Context, p *target) ([]Finding, error) {
	conn, config := p.conn.PgConn().Conn(), p.conn.Config()
	_, encrypted := conn.(*tls.Conn)
	return evaluateTransport(conn.RemoteAddr(), config.Host, encrypted, config.TLSConfig), nil
}

func evaluateTransport(peer net.Addr, host string, encrypted bool, config *tls.Config) []Finding {
	at, err := netip.ParseAddrPort(peer.String())
	switch {
	case err != nil || at.Addr().Unmap().IsLoopback(): // a local connection
		return nil
	case encrypted && (!config.InsecureSkipVerify || config.VerifyPeerCertificate != nil || config.VerifyConnection != nil):
		return nil
	case encrypted:
		return []Finding{ConnectionUnverified.newFinding("the connection to %s is encrypted, but the server's certificate is not checked", host)}
	case at.Addr().Unmap().IsPrivate():
		return []Finding{ConnectionUnverified.newFinding("the connection to %s (%s) is not encrypted", host, at.Addr())}
	default:
		return []Finding{ConnectionPlain.newFinding("the connection to %s (%s) is not encrypted, and leaves the private network", host, at.Addr())}
	}
}
