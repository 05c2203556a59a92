package chaos

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	toxiproxy "github.com/Shopify/toxiproxy/v2"
	"github.com/jackc/pgx/v5"
	"github.com/rs/zerolog"

	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/ledger"
	"github.com/payonce/payonce/internal/testkit/relay"
	"github.com/payonce/payonce/internal/testkit/replication"
)

const (
	databaseName = "payonce"
	standbyName  = "standby"

	// appRole is a database role with only the privileges of payonce_app.
	appRole     = "payonce_chaos"
	appPassword = "payonce_chaos"

	// replicationLag is how far an asynchronous standby is behind.
	replicationLag = 2 * time.Second

	// givenUp is long enough for a payonce server that is waiting for a commit to time out.
	givenUp = 3 * time.Second
)

// database is the PostgreSQL setup of a run. Each payonce server connects through its own proxies, which can cut, delay
// or silence its connections. With failover there are two slots ("places") for a PostgreSQL server: the primary's and
// the standby's.
type database struct {
	dir      string
	failover Failover
	api      *toxiproxy.ApiServer

	mu          sync.Mutex // held while the primary is killed, restarted or replaced
	places      [2]*localpg.Cluster
	primary     int
	made        int // the number of PostgreSQL servers created so far; each has its own folder
	links       [][]*toxiproxy.Proxy
	relays      [][]*relay.Relay // one relay in front of each proxy in links
	replication *toxiproxy.Proxy
	// copiedAt is when the standby's base backup began.
	copiedAt time.Time
	// outages are the periods of the crashes and failovers so far. losses are the periods whose commits may have been
	// lost.
	outages, losses []ledger.Period
	promotions      []time.Time
}

// newDatabase starts a primary, a standby if the run has failover, and proxies for the given number of payonce servers.
func newDatabase(ctx context.Context, dir string, failover Failover, servers int) (*database, error) {
	d := &database{
		dir: dir, failover: failover,
		api: toxiproxy.NewServer(toxiproxy.NewMetricsContainer(nil), zerolog.Nop()),
	}
	if err := d.open(ctx, servers); err != nil {
		return nil, errors.Join(err, d.close(context.WithoutCancel(ctx)))
	}
	return d, nil
}

func (d *database) open(ctx context.Context, servers int) error {
	folder, err := d.folder()
	if err != nil {
		return err
	}
	if d.places[0], err = localpg.Start(ctx, localpg.Options{DataDir: folder, Database: databaseName, Settings: settings()}); err != nil {
		return err
	}
	for range servers {
		links := make([]*toxiproxy.Proxy, d.failover.places())
		for place := range links {
			// The proxy points to a closed port until its PostgreSQL server has been started.
			links[place] = toxiproxy.NewProxy(d.api, fmt.Sprintf("server %d to place %d", len(d.links), place), "127.0.0.1:0", freeport.Closed())
		}
		links[0].Upstream = d.places[0].Address()
		d.links, d.relays = append(d.links, links), append(d.relays, nil)
		for _, link := range links {
			if err := startLink(link); err != nil {
				return err
			}
			front, err := relay.Start(ctx, link.Listen)
			if err != nil {
				return err
			}
			d.relays[len(d.relays)-1] = append(d.relays[len(d.relays)-1], front)
		}
	}
	if d.failover == NoFailover {
		return nil
	}
	return d.makeStandby(ctx)
}

// settings returns the PostgreSQL settings for a chaos run. Commits stay durable, as they are by default.
func settings() map[string]string {
	return map[string]string{"max_connections": "150"}
}

// folder creates the folder for the next PostgreSQL server, with permissions that let PostgreSQL's system account enter
// it.
func (d *database) folder() (string, error) {
	d.made++
	folder := filepath.Join(d.dir, fmt.Sprintf("database-%d", d.made))
	if err := os.MkdirAll(folder, 0o755); err != nil { //nolint:gosec // see above
		return "", fmt.Errorf("make a folder for a PostgreSQL server: %w", err)
	}
	return folder, nil
}

// makeStandby creates a standby, stores it in d.places beside the primary, and points the standby's proxies to it. The
// caller holds mu, unless nothing else is running yet.
func (d *database) makeStandby(ctx context.Context) error {
	place := 1 - d.primary
	folder, err := d.folder()
	if err != nil {
		return err
	}
	primary := d.places[d.primary]
	through := ""
	if d.failover == Asynchronous {
		d.replication = toxiproxy.NewProxy(d.api, "replication", "127.0.0.1:0", primary.Address())
		if err := startLink(d.replication); err != nil {
			return err
		}
		through = d.replication.Listen
	}
	d.copiedAt = time.Now()
	standby, err := primary.Replicate(ctx, standbyName, through, localpg.Options{DataDir: folder, Settings: settings()})
	if err != nil {
		return err
	}
	d.places[place] = standby
	for _, links := range d.links {
		if err := repoint(links[place], standby.Address()); err != nil {
			return err
		}
	}
	if d.failover == Asynchronous {
		return addToxic(d.replication, "latency", "downstream", map[string]int64{"latency": replicationLag.Milliseconds()})
	}
	return replication.Await(ctx, primary, standbyName)
}

func repoint(link *toxiproxy.Proxy, upstream string) error {
	link.Stop()
	link.Lock()
	link.Upstream = upstream
	link.Unlock()
	return startLink(link)
}

// startLink starts a proxy. It is not an error if the proxy is already running.
func startLink(link *toxiproxy.Proxy) error {
	if err := link.Start(); err != nil && !errors.Is(err, toxiproxy.ErrProxyAlreadyStarted) {
		return fmt.Errorf("start a proxy before PostgreSQL: %w", err)
	}
	return nil
}

// addToxic adds a Toxiproxy fault, such as latency, to a proxy's connections.
func addToxic(link *toxiproxy.Proxy, kind, stream string, attributes map[string]int64) error {
	toxic, err := json.Marshal(map[string]any{"name": kind + stream, "type": kind, "stream": stream, "attributes": attributes})
	if err != nil {
		return fmt.Errorf("write a toxic: %w", err)
	}
	if _, err := link.Toxics.AddToxicJson(bytes.NewReader(toxic)); err != nil {
		return fmt.Errorf("add toxic %s: %w", kind, err)
	}
	return nil
}

// ownerURL returns the URL for connecting directly to the primary, without proxies, as the owner of the schemas.
func (d *database) ownerURL() string { return d.places[d.primary].URL() }

// serverURL returns a payonce server's database URL. It has one host for the primary, and one for the standby, if any.
// Each host is a relay that only this payonce server uses, and that forwards to PostgreSQL through a proxy.
// It has only the parameter that docs/failover.md prints.
func (d *database) serverURL(server int) string {
	hosts := make([]string, 0, len(d.links[server]))
	for _, front := range d.relays[server] {
		hosts = append(hosts, front.Address())
	}
	u := url.URL{
		Scheme: "postgres", User: url.UserPassword(appRole, appPassword), Host: strings.Join(hosts, ","), Path: "/" + databaseName,
		RawQuery: "target_session_attrs=read-write",
	}
	return u.String()
}

// owner runs the given function on a direct connection as the owner of the schemas.
func (d *database) owner(ctx context.Context, do func(*pgx.Conn) error) error {
	conn, err := pgx.Connect(ctx, d.ownerURL())
	if err != nil {
		return fmt.Errorf("connect to the primary: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	return do(conn)
}

// prepare creates the schema, the servers' role, the API key and the stock.
func (d *database) prepare(ctx context.Context, tamper string) error {
	return d.owner(ctx, func(conn *pgx.Conn) error {
		if err := demoenv.Prepare(ctx, conn, stock, tamper); err != nil {
			return err
		}
		if _, err := conn.Exec(ctx, "CREATE ROLE "+appRole+" LOGIN PASSWORD '"+appPassword+"' IN ROLE payonce_app"); err != nil {
			return fmt.Errorf("make the servers' role: %w", err)
		}
		return nil
	})
}

// crash kills the primary with -9, and starts it again after a while.
func (d *database) crash(ctx context.Context, after time.Duration) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	defer d.recordOutage(time.Now())
	d.places[d.primary].Kill()
	time.Sleep(after)
	return d.places[d.primary].Restart(context.WithoutCancel(ctx))
}

// loseStandby kills the standby with -9, and restarts it after a while. Meanwhile, commits that wait for the standby
// time out, and exist only on the primary.
func (d *database) loseStandby(ctx context.Context, after time.Duration) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	standby := d.places[1-d.primary]
	standby.Kill()
	time.Sleep(after)
	return standby.Restart(context.WithoutCancel(ctx))
}

// failOver kills the primary permanently, promotes the standby, and creates a new standby. If the standby is
// synchronous, it is stopped shortly before the primary is killed. The commits that were still waiting for the standby
// are then lost with the primary.
//
// With powerOff, the old primary's address responds to nothing until the next failover, like a stopped machine.
// Otherwise it closes all connections.
func (d *database) failOver(ctx context.Context, powerOff bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	ctx = context.WithoutCancel(ctx)
	defer d.recordOutage(time.Now())
	old := d.primary
	if d.failover == Synchronous {
		d.places[1-old].Kill()
		time.Sleep(givenUp)
	}
	for _, fronts := range d.relays {
		if fronts[1-old].SwitchOn(); powerOff {
			fronts[old].SwitchOff()
		}
	}
	d.places[old].Kill()
	killedAt := time.Now()
	if d.failover == Synchronous {
		if err := d.places[1-old].Restart(ctx); err != nil {
			return err
		}
	}
	if d.replication != nil {
		// Stop replication, so that WAL that is still in transit is lost with the primary.
		d.replication.Stop()
		d.replication = nil
	}
	if err := replication.Promote(ctx, d.places[1-old]); err != nil {
		return err
	}
	d.primary, d.promotions = 1-old, append(d.promotions, time.Now())
	if d.failover == Asynchronous {
		if err := d.recordLoss(ctx, killedAt); err != nil {
			return err
		}
	}
	if err := d.places[old].Stop(ctx); err != nil {
		return err
	}
	d.places[old] = nil
	return d.makeStandby(ctx)
}

// recordOutage records an outage that began at `from` and ends now. The caller holds mu.
func (d *database) recordOutage(from time.Time) {
	d.outages = append(d.outages, ledger.Period{From: from, Until: time.Now()})
}

// recordLoss records the period of lost commits, starting from the last commit that the promoted standby received. The
// caller holds mu.
func (d *database) recordLoss(ctx context.Context, killedAt time.Time) error {
	return d.owner(ctx, func(conn *pgx.Conn) error {
		var kept time.Time
		if err := conn.QueryRow(ctx, "SELECT coalesce(pg_last_xact_replay_timestamp(), $1)", d.copiedAt).Scan(&kept); err != nil {
			return fmt.Errorf("read the time of the standby's last commit: %w", err)
		}
		// A lost transaction may have begun before the last commit that survived, so start the period a little
		// earlier.
		d.losses = append(d.losses, ledger.Period{From: kept.Add(-givenUp), Until: killedAt})
		return nil
	})
}

// heal removes all faults from the connections.
func (d *database) heal(ctx context.Context) error {
	for _, links := range d.links {
		for _, link := range links {
			link.Toxics.ResetToxics(ctx)
			if err := startLink(link); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *database) close(ctx context.Context) error {
	for _, front := range slices.Concat(d.relays...) {
		front.Close()
	}
	for _, links := range d.links {
		for _, link := range links {
			link.Stop()
		}
	}
	if d.replication != nil {
		d.replication.Stop()
	}
	var errs []error
	for _, place := range []int{1 - d.primary, d.primary} {
		if d.places[place] != nil {
			errs = append(errs, d.places[place].Stop(ctx))
		}
	}
	return errors.Join(errs...)
}
