package integration

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/payonce/payonce/clients/go/guard"
)

// host stands for what an address does with a new connection. The tests' addresses are never really dialed.
type host func(context.Context) (net.Conn, error)

func reachServer(ctx context.Context) (net.Conn, error) {
	config := must(pgconn.ParseConfig(appURL))
	network, address := pgconn.NetworkAddress(config.Host, config.Port)
	return new(net.Dialer).DialContext(ctx, network, address)
}

func dropPackets(ctx context.Context) (net.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func refuseConnection(context.Context) (net.Conn, error) {
	return nil, errors.New("connection refused")
}

// promptConn delivers the server's first byte without waiting for it, or a busy machine could make a healthy host look
// silent. Without TLS, that byte is R, for the authentication request.
type promptConn struct {
	net.Conn
	reads int
}

func (c *promptConn) Read(into []byte) (int, error) {
	switch c.reads++; c.reads {
	case 1:
		return copy(into, "R"), nil
	case 2:
		if _, err := c.Conn.Read(make([]byte, 1)); err != nil {
			return 0, err
		}
	}
	return c.Conn.Read(into)
}

func respondAtOnce(ctx context.Context) (net.Conn, error) {
	conn, err := reachServer(ctx)
	return &promptConn{Conn: conn}, err
}

// sleepingConn delivers nothing until its host is awake.
type sleepingConn struct {
	net.Conn
	awake  <-chan struct{}
	closed context.Context
	close  context.CancelFunc
}

func (c sleepingConn) Read(into []byte) (int, error) {
	select {
	case <-c.awake:
	case <-c.closed.Done():
	}
	return c.Conn.Read(into)
}

func (c sleepingConn) Close() error {
	defer c.close()
	return c.Conn.Close()
}

func (f *fixture) sleepUntil(awake <-chan struct{}) host {
	return func(ctx context.Context) (net.Conn, error) {
		conn, err := reachServer(ctx)
		closed, cancel := context.WithCancel(f.t.Context())
		return sleepingConn{conn, awake, closed, cancel}, err
	}
}

// configureHosts returns a configuration whose URL names one host for each of the given ones.
func configureHosts(settings []string, hosts ...host) *pgxpool.Config {
	address, names, byAddress := must(url.Parse(addSettings(settings...))), []string{}, map[string]host{}
	for i, behavior := range hosts {
		names = append(names, fmt.Sprintf("127.0.0.1:%d", i+1))
		byAddress[names[i]] = behavior
	}
	address.Host = strings.Join(names, ",")
	config := must(pgxpool.ParseConfig(address.String()))
	config.ConnConfig.DialFunc = func(ctx context.Context, _, address string) (net.Conn, error) {
		if behavior, ok := byAddress[address]; ok {
			return behavior(ctx)
		}
		return reachServer(ctx) // to cancel a statement
	}
	return config
}

func (f *fixture) useConfig(config *pgxpool.Config) {
	f.useGuard(must(guard.NewWithConfig(f.t.Context(), config, "guard")))
}

func TestSilentHostIsPassedOver(t *testing.T) {
	for _, kind := range []string{"drops packets", "accepts", "connect_timeout", "addresses of one name"} {
		run(t, kind, func(f *fixture) {
			f.t.Parallel()
			var dials atomic.Int32
			settings := []string{"sslmode", "disable"}
			if kind == "connect_timeout" {
				settings = append(settings, kind, "2")
			}
			config := configureHosts(settings, func(ctx context.Context) (net.Conn, error) {
				if dials.Add(1); kind == "accepts" {
					return f.sleepUntil(nil)(ctx)
				}
				return dropPackets(ctx)
			}, respondAtOnce)
			if kind == "addresses of one name" {
				config.ConnConfig.Fallbacks = []*pgconn.FallbackConfig{{Host: "db"}}
				config.ConnConfig.Host, config.ConnConfig.LookupFunc = "db", func(context.Context, string) ([]string, error) {
					return []string{"127.0.0.1:1", "127.0.0.1:2"}, nil
				}
			}
			f.useConfig(config)
			expectJob(f, "1 false", give(1))
			f.key = newName()
			f.expect(f.order(201, guard.Transaction()), 1, "201", "201 replay")
			if dials.Load() != 1 {
				f.t.Errorf("the silent host was tried %d times, want once for both pools", dials.Load())
			}
		})
	}
}

func TestSleepingDatabaseGetsTimeToWake(t *testing.T) {
	for name, list := range map[string]func(sleeping host) []host{
		"only host":      func(sleeping host) []host { return []host{sleeping} },
		"both hosts":     func(sleeping host) []host { return []host{sleeping, sleeping} },
		"IPv6 is closed": func(sleeping host) []host { return []host{refuseConnection, sleeping} },
	} {
		run(t, name, func(f *fixture) {
			f.t.Parallel()
			awake := make(chan struct{})
			f.useConfig(configureHosts(nil, list(f.sleepUntil(awake))...))
			time.AfterFunc(3*time.Second, func() { close(awake) })
			f.check(f.guard.Check(f.t.Context()))
		})
	}
}

// The handler has the only connection that its pool could open before the first host fell silent.
func TestRenewalPassesOverASilentHost(t *testing.T) {
	for _, kind := range []string{"full pool", "pool with room", "sql.DB", "guard's pool"} {
		run(t, kind, func(f *fixture) {
			f.t.Parallel()
			var isSilent atomic.Bool
			config := configureHosts([]string{"pool_max_conns", "1"}, func(ctx context.Context) (net.Conn, error) {
				if isSilent.Load() {
					return f.sleepUntil(nil)(ctx)
				}
				return reachServer(ctx)
			}, reachServer)
			other, join := f.serve(f.refuse, guard.JoinDB(f.db)), guard.Transaction()
			switch f.useConfig(config); kind {
			case "sql.DB":
				db := stdlib.OpenDB(*config.ConnConfig)
				f.t.Cleanup(func() { _ = db.Close() })
				join = guard.JoinDB(db)
			case "pool with room":
				config.MaxConns = 2
				fallthrough
			case "full pool":
				pool := must(pgxpool.NewWithConfig(f.t.Context(), config))
				f.t.Cleanup(pool.Close)
				join = guard.JoinPool(pool)
			}
			f.expect(f.serve(func(ctx context.Context) error {
				isSilent.Store(true)
				f.insert(ctx)
				f.awaitRenewals()
				f.expect(other, 0, inProgress)
				return nil
			}, join, guard.Lease(shortLease)), 1, "201")
			f.expect(other, 1, "201 replay") // The application's own pool still waits for the silent host.
		})
	}
}

// mutedConn stands for a connection whose host may fall silent. It then drops whatever is sent.
type mutedConn struct {
	net.Conn
	isSilent *atomic.Bool
}

func (c mutedConn) Write(data []byte) (int, error) {
	if c.isSilent.Load() {
		return len(data), nil
	}
	return c.Conn.Write(data)
}

// The pool's only connection dies under a running handler. Its place must be free before pgx gives up cancelling.
func TestDeadConnectionLeavesThePool(t *testing.T) {
	for _, kind := range []string{"drops packets", "accepts"} {
		run(t, kind, func(f *fixture) {
			f.t.Parallel()
			var isSilent atomic.Bool
			var opened atomic.Pointer[pgconn.PgConn]
			cancels := make(chan context.Context, 100)
			config := configureHosts([]string{"pool_max_conns", "1"}, reachServer)
			config.AfterConnect = func(_ context.Context, conn *pgx.Conn) error {
				opened.CompareAndSwap(nil, conn.PgConn())
				return nil
			}
			config.ConnConfig.DialFunc = func(ctx context.Context, _, address string) (net.Conn, error) {
				switch {
				case !isSilent.Load():
					conn, err := reachServer(ctx)
					return mutedConn{conn, &isSilent}, err
				case address == "127.0.0.1:1": // The name now leads to the new primary.
					return reachServer(ctx)
				}
				if cancels <- ctx; kind == "accepts" {
					conn, err := reachServer(context.WithoutCancel(ctx))
					return mutedConn{conn, &isSilent}, err
				}
				return dropPackets(ctx)
			}
			other := f.serve(f.refuse, guard.JoinDB(f.db))
			f.useConfig(config)
			f.expect(f.serve(func(context.Context) error {
				f.guard.SetClaimTimeout(time.Second)
				isSilent.Store(true)
				if deadline, _ := (<-cancels).Deadline(); time.Until(deadline) > time.Second {
					f.t.Errorf("cancelling may block the pool for %v", time.Until(deadline))
				}
				f.guard.SetClaimTimeout(time.Minute)
				<-opened.Load().CleanupDone()
				f.awaitRenewals()
				f.expect(other, 0, inProgress)
				return nil
			}, guard.Lease(shortLease)), 0, "201", "201 replay")
		})
	}
}

// Each cancellation would be retried for a minute, and they would crowd out renewals and replays.
func TestRefusedClaimIsNotCancelled(t *testing.T) {
	for name, options := range map[string][]guard.Option{"claims": nil, "transactions": {guard.Transaction()}} {
		run(t, name, func(f *fixture) {
			f.t.Parallel()
			var cancellations atomic.Int32
			config := configureHosts(nil, reachServer)
			config.ConnConfig.RuntimeParams["default_transaction_read_only"] = "on"
			config.ConnConfig.OnPgError = func(_ *pgconn.PgConn, err *pgconn.PgError) bool {
				if strings.Contains(err.Where, "cancel_request") {
					cancellations.Add(1)
				}
				return true
			}
			// On a busy machine, the deadline can interrupt a try, and that claim is rightly cancelled.
			for range 5 {
				f.useConfig(config)
				f.guard.SetClaimTimeout(time.Second)
				cancellations.Store(0)
				f.expect(f.serve(f.refuse, options...), 0, "503 database_unavailable")
				if time.Sleep(time.Second); cancellations.Load() == 0 {
					return
				}
				f.guard.Close()
			}
			f.t.Error("every refused claim was cancelled")
		})
	}
}

// Sessions stand for hosts: those that are open before the switch become read-only, as on a demoted primary.
func TestPoolsLeaveAReadOnlyHost(t *testing.T) {
	for name, options := range map[string][]guard.Option{"claims": nil, "transactions": {guard.Transaction()}} {
		run(t, name, func(f *fixture) {
			f.t.Parallel()
			var hasPrimary atomic.Bool
			var mu sync.Mutex
			var sessions []*pgx.Conn
			var rejections atomic.Int32
			hasPrimary.Store(true)
			config := configureHosts([]string{"pool_max_conns", "1", "target_session_attrs", "read-write"}, reachServer)
			config.BeforeConnect = func(_ context.Context, config *pgx.ConnConfig) error {
				if !hasPrimary.Load() {
					rejections.Add(1)
					config.RuntimeParams["default_transaction_read_only"] = "on"
				}
				return nil
			}
			config.AfterConnect = func(_ context.Context, conn *pgx.Conn) error {
				mu.Lock()
				defer mu.Unlock()
				sessions = append(sessions, conn)
				return nil
			}
			f.useConfig(config)
			var runs atomic.Int32
			handler := f.serve(func(context.Context) error { runs.Add(1); return nil }, options...)
			f.expect(handler, 0, "201")

			hasPrimary.Store(false)
			mu.Lock()
			must(sessions[0].Exec(f.t.Context(), "SET default_transaction_read_only = on"))
			mu.Unlock()
			waiting := make(chan string, 1)
			f.sendAside(handler, waiting)
			for rejections.Load() < 2 { // The first search has then ended.
				select {
				case got := <-waiting:
					f.t.Fatalf("got %q while no host takes writes", got)
				case <-time.After(10 * time.Millisecond):
				}
			}
			f.expect(handler, 0, "201 replay")

			hasPrimary.Store(true)
			if got := <-waiting; got != "201" || runs.Load() != 2 {
				f.t.Errorf("got %q and %d runs after the switch", got, runs.Load())
			}
		})
	}
}

func TestErrorsHideThePassword(t *testing.T) {
	for _, address := range []string{
		"postgres://app:s3cret%zz@db/shop", "postgres://app:s3cret/x@db/shop", "postgres://app:s3cret#x@db/shop",
		"postgres://app:x:s3cret?x@db/shop", "postgres://app:x@s3cret@db:port/shop", "postgres://app:s3cret x@db/shop",
		"postgres://app@db/shop?password=s3cret&sslmode=wrong", "postgres://db?sslpassword=s3cret&pool_max_conns=x",
		"host=db password = s3cret port=x", `host=db password='x\' s3cret' port=x`, "host=db password=x s3cret",
		"postgres://app:1/s3cret@db/shop", "postgres://app:1?s3cret@db/shop", "postgres://app:x@s3cret@db/shop",
		"host=db;user=app;password=s3cret", "jdbc:postgresql://app:s3cret@db/shop?sslmode=disable",
	} {
		config, err := pgxpool.ParseConfig(address)
		if err != nil {
			_, err = guard.New(t.Context(), address)
		} else { // pgx has misread the address.
			config.ConnConfig.LookupFunc = func(context.Context, string) ([]string, error) { return []string{"db"}, nil }
			config.ConnConfig.DialFunc = func(context.Context, string, string) (net.Conn, error) {
				return nil, fmt.Errorf("unrecognized parameters %v", config.ConnConfig.RuntimeParams)
			}
			g := must(guard.NewWithConfig(t.Context(), config, "guard"))
			err = g.Check(t.Context())
			g.Close()
		}
		if err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: got %v", address, err)
		}
	}
	_, err := guard.New(t.Context(), "postgres://db/shop?sslmode=wrong")
	if !errors.As(err, new(*pgconn.ParseConfigError)) || !strings.Contains(err.Error(), "sslmode is invalid") {
		t.Errorf("the error lost its type or reason: %v", err)
	}
}
