// Package chaos injects random faults for several minutes while clients buy. The faults hit the providers, the servers,
// PostgreSQL and the connections between them. It then waits for all work to finish, and compares the providers' ledger
// with the database to find out whether anybody paid twice, paid for nothing, or got a false response.
//
// The same seed gives the same actions at the same times, but concurrent work may still run in a different order.
package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/relay"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

// Failover says whether the primary is lost and replaced while traffic runs.
type Failover string

// The kinds of failover.
const (
	NoFailover Failover = "none"
	// Synchronous means that each commit waits for the standby.
	Synchronous Failover = "synchronous"
	// Asynchronous means that the standby is two seconds behind, so a failover loses commits.
	Asynchronous Failover = "asynchronous"
)

func (f Failover) places() int {
	if f == NoFailover {
		return 1
	}
	return 2
}

// Options configure a run.
type Options struct {
	Seed uint64
	// Duration is how long clients buy and faults are injected. Waiting for the remaining work afterwards takes extra
	// time.
	Duration time.Duration
	Servers  int
	Clients  int
	Failover Failover
	// Binary is the path of the payonce program. If it is empty, the program is built.
	Binary string
	// Dir is the folder for logs and data. If it is empty, a temporary folder is used, and removed unless an
	// invariant was violated.
	Dir string
	// Progress receives occasional progress lines.
	Progress io.Writer
	// tamper is SQL that corrupts the database, to test that the checker notices.
	tamper string
}

// lease is the shortest lease that payonce accepts when provider calls time out after 2 seconds, as they do in a run.
// It is short so that the keys of a dead or paused server are soon taken over.
const lease = 12 * time.Second

// stock is the initial quantity of each item. The item "rare" sells out during a run.
var stock = map[string]int64{"tea": 1_000_000, "cup": 1_000_000, "rare": 40}

// world is everything that takes part in a run.
type world struct {
	*demoenv.Env

	options  Options
	dir      string
	database *database
	started  time.Time

	mu   sync.Mutex
	paid []purchase
	// wavered holds the orders whose buyer changed the payment method, opened a second tab or cancelled. The checker
	// allows such an order to stay unpaid, even if one of its charges got 201.
	wavered map[string]bool
}

// purchase is an order that a client saw paid.
type purchase struct{ provider, orderID string }

// Run performs one chaos run and returns what the checker found. An error means that the run itself could not be
// carried out.
func Run(ctx context.Context, options Options) (report Report, err error) {
	switch options.Failover {
	case "":
		options.Failover = NoFailover
	case NoFailover, Synchronous, Asynchronous:
	default:
		return Report{}, fmt.Errorf("failover is %q; it may be %s, %s or %s", options.Failover, NoFailover, Synchronous, Asynchronous)
	}
	dir, remove, err := demoenv.Folder(options.Dir)
	if err != nil {
		return Report{}, err
	}
	w := &world{options: options, dir: dir, started: time.Now(), wavered: map[string]bool{}}
	defer func() {
		if len(report.Broken()) > 0 {
			w.say("the logs and the database stay in %s", dir)
			return
		}
		err = errors.Join(err, remove())
	}()
	err = w.open(ctx)
	defer func() { err = errors.Join(err, w.close(context.WithoutCancel(ctx))) }()
	if err != nil {
		return Report{}, err
	}
	w.say("%d servers, %d clients, %s, failover %s, seed %d", options.Servers, options.Clients, options.Duration,
		options.Failover, options.Seed)
	if err := w.shortenLostRefundWait(ctx); err != nil {
		return Report{}, err
	}
	background, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { w.shortenWindows(background) })
	defer running.Wait()
	defer stop()
	if err := w.run(ctx); err != nil {
		return Report{}, err
	}
	if err := w.settle(ctx); err != nil {
		return Report{}, err
	}
	w.say("every client asks once more")
	w.askAgain(ctx)
	if err := w.settle(ctx); err != nil {
		return Report{}, err
	}
	return w.check(ctx)
}

func (w *world) say(format string, args ...any) {
	_, _ = fmt.Fprintf(w.options.Progress, "%6.1f s  %s\n", time.Since(w.started).Seconds(), fmt.Sprintf(format, args...))
}

func (w *world) open(ctx context.Context) error {
	binary := w.options.Binary
	var err error
	if binary == "" {
		if binary, err = testenv.Build(ctx, w.dir); err != nil {
			return err
		}
	}
	if w.database, err = newDatabase(ctx, w.dir, w.options.Failover, w.options.Servers); err != nil {
		return err
	}
	if err := w.database.prepare(ctx, w.options.tamper); err != nil {
		return err
	}
	keys, err := pspsim.NewKeys()
	if err != nil {
		return err
	}
	w.Env, err = demoenv.Open(ctx, demoenv.Options{
		Binary: binary, Args: []string{"serve", "--lease", lease.String(), "--provider-deadline", "2s", "--stop-within", "3s"},
		Servers: w.options.Servers, DatabaseURL: w.database.serverURL, Dir: w.dir, Name: "server", Keys: keys,
		// The relay uses the servers in turn. It does not skip a paused server.
		Balance: func(servers []string) (string, func(), error) {
			balancer, err := relay.Start(ctx, servers...)
			if err != nil {
				return "", nil, err
			}
			return balancer.Address(), balancer.Close, nil
		},
	})
	if err != nil {
		return err
	}
	w.Simulator.SetBuyer(pspsim.BuyerAtOnce)
	return nil
}

func (w *world) close(ctx context.Context) error {
	if w.Env != nil {
		w.Close()
	}
	if w.database == nil {
		return nil
	}
	return w.database.close(ctx)
}

// listKeyedCalls returns the calls that had an idempotency key, which are all calls except cancellations.
func (w *world) listKeyedCalls() []*apiclient.Call {
	return slices.DeleteFunc(w.Calls(), func(call *apiclient.Call) bool { return call.Key == "" })
}

// run lets the clients buy and injects faults until the time is up, and then lets each client finish its current order.
func (w *world) run(ctx context.Context) error {
	ending, cancel := context.WithTimeout(ctx, w.options.Duration)
	defer cancel()
	var clients sync.WaitGroup
	for i := range w.options.Clients {
		c := newClient(w, i)
		clients.Go(func() { c.shop(ctx, ending) })
	}
	m := newMonkey(w)
	err := m.rage(ctx, ending)
	w.say("nothing breaks any more; what is broken is mended")
	clients.Wait()
	return errors.Join(err, ctx.Err())
}
