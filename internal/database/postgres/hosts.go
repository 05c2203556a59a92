package postgres

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// headStart is how long an address may stay silent before the next one is tried as well. The first attempt goes
	// on, because a serverless database may be waking up.
	headStart = 3 * time.Second
	// retryInterval is the pause between further attempts, while a first attempt is still waiting.
	retryInterval = time.Second
	// maxConnectTime limits a first attempt unless the URL has connect_timeout. It is the default of pgx's pools.
	maxConnectTime = 2 * time.Minute
)

// lastWritable maps a database URL to the address that most recently took writes. All connections of the process
// share it, so that only the first one waits for a silent host.
var lastWritable sync.Map

// address is one place where the database may listen. A URL has several if it names several hosts, or a host name
// that has several IP addresses.
type address struct {
	host, ip string // ip is empty for a Unix socket
	port     uint16
}

// listTargets returns the hosts of a configuration. With the default sslmode, each is listed with and without TLS.
func listTargets(config *pgx.ConnConfig) []*pgconn.FallbackConfig {
	first := &pgconn.FallbackConfig{Host: config.Host, Port: config.Port, TLSConfig: config.TLSConfig}
	return append([]*pgconn.FallbackConfig{first}, config.Fallbacks...)
}

// resolve returns the addresses in the order in which to try them, and the errors of the names that have none.
func resolve(ctx context.Context, config *pgx.ConnConfig) (addresses []address, err error) {
	targets := slices.CompactFunc(listTargets(config), func(a, b *pgconn.FallbackConfig) bool {
		return a.Host == b.Host && a.Port == b.Port
	})
	for _, target := range targets {
		ips := []string{""}
		if network, _ := pgconn.NetworkAddress(target.Host, target.Port); network != "unix" {
			var failed error
			ips, failed = config.LookupFunc(ctx, target.Host)
			err = errors.Join(err, failed)
		}
		for _, ip := range ips {
			addresses = append(addresses, address{target.Host, ip, target.Port})
		}
	}
	last, _ := lastWritable.Load(config.ConnString())
	if i := slices.IndexFunc(addresses, func(a address) bool { return a == last }); i > 0 {
		addresses = slices.Concat(addresses[i:i+1], addresses[:i], addresses[i+1:])
	}
	return addresses, err
}

// pin changes a configuration so that it connects only to this address. TLS still verifies the host's name.
func (a address) pin(config *pgx.ConnConfig) {
	targets := slices.DeleteFunc(listTargets(config), func(target *pgconn.FallbackConfig) bool {
		return target.Host != a.host || target.Port != a.port
	})
	if len(targets) == 0 {
		return // a BeforeConnect hook has changed the host since the search
	}
	config.Host, config.Port, config.TLSConfig, config.Fallbacks = a.host, a.port, targets[0].TLSConfig, targets[1:]
	config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{a.ip}, nil }
}

// prefersStandby reports whether the URL has target_session_attrs=prefer-standby. pgx must then see all hosts at once.
func prefersStandby(config *pgx.ConnConfig) bool {
	return reflect.ValueOf(config.ValidateConnect).Pointer() ==
		reflect.ValueOf(pgconn.ValidateConnectTargetSessionAttrsPreferStandby).Pointer()
}

// announcement is what a server last said about taking writes. It can be stale, because PgBouncer repeats to every
// client what its first server connection announced: https://github.com/pgbouncer/pgbouncer/issues/859
type announcement struct{ isReadOnly, isStandby bool }

// readAnnouncement sends nothing.
func readAnnouncement(conn *pgconn.PgConn) announcement {
	return announcement{
		isReadOnly: conn.ParameterStatus("default_transaction_read_only") == "on",
		isStandby:  conn.ParameterStatus("in_hot_standby") == "on",
	}
}

func (a announcement) takesWrites() bool { return !a.isReadOnly && !a.isStandby }

// attempt is the result of connecting to one address.
type attempt struct {
	address              address
	isFirst, takesWrites bool
	conn                 *pgx.Conn
	err                  error
}

// searchHosts connects to the first address that responds and satisfies the configuration. pgx would try one after the
// other, and wait minutes for each host that is switched off.
//
// Each address gets one patient attempt, and the search fails when all of those have failed. Until then, short attempts
// go round the addresses, because a standby may be promoted or a host name may move in the meantime.
func searchHosts(ctx context.Context, config *pgx.ConnConfig) (*pgx.Conn, address, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	queue, failures := resolve(ctx, config)
	untried, unfinished := len(queue), len(queue)
	results := make(chan attempt)
	for next := time.NewTimer(0); unfinished > 0; {
		select {
		case <-ctx.Done():
			return nil, address{}, errors.Join(ctx.Err(), failures)
		case <-next.C:
			next.Reset(retryInterval)
			if len(queue) == 0 {
				queue, _ = resolve(ctx, config)
				continue
			}
			if untried > 1 {
				next.Reset(cmp.Or(config.ConnectTimeout, headStart))
			}
			go attempt{address: queue[0], isFirst: untried > 0}.run(ctx, config.Copy(), results)
			queue, untried = queue[1:], max(0, untried-1)
		case result := <-results:
			switch {
			case result.err == nil:
				if result.takesWrites {
					lastWritable.Store(config.ConnString(), result.address)
				}
				return result.conn, result.address, nil
			case isLoginRejected(result.err):
				return nil, address{}, result.err
			case result.isFirst:
				failures, unfinished = errors.Join(failures, result.err), unfinished-1
				if untried > 0 {
					next.Reset(0)
				}
			}
		}
	}
	return nil, address{}, cmp.Or(failures, errors.New("the database's host name has no address"))
}

func (a attempt) run(ctx context.Context, config *pgx.ConnConfig, results chan<- attempt) {
	a.address.pin(config)
	limit := headStart
	if a.isFirst {
		limit = maxConnectTime
	}
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, limit)
	if a.conn, a.err = pgx.ConnectConfig(ctx, config); a.err == nil {
		a.takesWrites, a.err = checkWrites(ctx, a.conn.PgConn(), config.ConnectTimeout)
	}
	select {
	case results <- a:
	case <-ctx.Done():
		if a.err == nil {
			_ = a.conn.Close(context.WithoutCancel(ctx))
		}
	}
}

// checkWrites asks a server that has announced no writes whether that is still so. It fails only if the connection has
// closed.
func checkWrites(ctx context.Context, conn *pgconn.PgConn, limit time.Duration) (takesWrites bool, err error) {
	if readAnnouncement(conn).takesWrites() {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err = pgconn.ValidateConnectTargetSessionAttrsReadWrite(ctx, conn); conn.IsClosed() {
		return false, err
	}
	return err == nil, nil
}

// isLoginRejected reports a wrong password, an unknown database or a missing CONNECT privilege. As in pgx, no other
// host is tried then.
func isLoginRejected(err error) bool {
	return slices.Contains([]string{"28P01", "3D000", "42501"}, SQLState(err))
}

// connect opens one connection, and gets past silent addresses if there are others.
func connect(ctx context.Context, config *pgx.ConnConfig) (*pgx.Conn, error) {
	if addresses, _ := resolve(ctx, config); len(addresses) < 2 || prefersStandby(config) {
		return pgx.ConnectConfig(ctx, config)
	}
	conn, _, err := searchHosts(ctx, config)
	return conn, err
}
