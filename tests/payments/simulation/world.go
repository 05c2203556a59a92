//go:build simulation

package simulation

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/pspsim"
)

// lab holds what is too expensive to create for each history.
type lab struct {
	t         *testing.T
	keys      *pspsim.Keys
	databases [2]*database
}

func newLab(t *testing.T) *lab {
	t.Helper()
	keys, err := pspsim.NewSmallKeys()
	require.NoError(t, err)
	return &lab{t: t, keys: keys, databases: [2]*database{newDatabase(t), newDatabase(t)}}
}

// result is the outcome of one simulation run.
type result struct {
	timeline []string
	// violations maps each kind of violation (its signature, such as "double_refund/wechat") to its first message.
	violations map[string]string
	coverage   map[string]int
	// exempted holds the violations that were excused as known limits, in the form "EXEMPTION: SIGNATURE".
	exempted map[string]bool
}

// world is the state of one history. Only one actor runs at a time.
type world struct {
	*lab
	setup
	result
	delays
	outages

	seed          uint64
	psp           *pspsim.Simulator
	pspHandler    http.Handler
	installations []*installation
	orders        []*order
	trades        []*trade
	intents       []*intent
	offers        []*offer
	webhooks      []*webhook
	timers        []timer
	transfers     []*bankTransfer

	// returned receives true when a handler has responded, and false when it has crashed. Closing the channel `over`
	// releases the goroutines of crashed handlers.
	returned chan bool
	over     chan struct{}
	handlers sync.WaitGroup

	step  int
	names map[string]int
	// backedUpAt is the time of the latest backup, and lostAt the time of the latest restore.
	backedUpAt, lostAt time.Time
	lost               []period
	failover           failover
	trouble            trouble
	cause              cause
	// hasStatements means that payonce has read the statements of all that happened.
	hasStatements bool
	// calling is the path of the provider call in progress.
	calling string
	// aborted means that the history has ended early: the violation named in stopAt occurred, or payonce called a
	// provider in an endless loop.
	aborted bool
	stopAt  string
	ending  ending
	// While recording is set, every call into which a fault could be injected is appended to calls.
	recording bool
	calls     []call
}

// cause says who made the simulated provider do what it is doing now. The zero value means a buyer or a bank.
type cause struct {
	// shop is the merchant whose adapter made the call.
	shop    *shop
	request *request
	staff   bool
	// postponed marks a request that the provider applies later. overdue marks one that it applies only after its
	// in-flight window.
	postponed, overdue bool
	// earlierTrades is set if postponed is. It is the number of trades that existed when the request was sent.
	earlierTrades int
}

// timer is work that a provider does later.
type timer struct {
	at    time.Time
	cause cause
	run   func()
}

func (l *lab) newWorld(seed uint64, s setup) *world {
	cryptotest.SetGlobalRandom(l.t, seed)
	w := &world{
		lab: l, setup: s, seed: seed, names: map[string]int{}, returned: make(chan bool), over: make(chan struct{}),
		outages: outages{suspended: map[string]bool{}},
		result:  result{violations: map[string]string{}, coverage: map[string]int{}, exempted: map[string]bool{}},
	}
	clock.Set(w.start)
	clock.OnSleep = w.sleep
	w.timeline = []string{w.String()}
	w.install("a", l.databases[0], w.listed...)
	if w.neighbor {
		w.install("b", l.databases[1])
	}
	options := pspsim.Options{Keys: l.keys, Buyer: pspsim.BuyerDriven, Driver: w, PublicURL: pspURL, StripeVersion: w.stripeVersion}
	for _, in := range w.installations {
		for _, s := range in.shops {
			options.StripeEndpoints = append(options.StripeEndpoints, s.notifyURL(stripe))
		}
	}
	w.psp = pspsim.New(options)
	w.psp.SetWalletRules(w.walletRules)
	w.psp.SetCardRules(w.cardRules)
	w.psp.HoldWeChatRefunds(w.holdsRefunds)
	w.psp.SetListLag(stripe, w.listLag)
	w.psp.SetListLag(alipay, w.listLag)
	w.pspHandler = w.psp.Handler()
	return w
}

func (w *world) close() {
	close(w.over)
	w.handlers.Wait()
	w.psp.Close()
}

// newName returns a name with the number of the current step, such as "refund7". Such a name stays the same when other
// steps are removed to shrink a failing history.
func (w *world) newName(kind string) string {
	name := kind + strconv.Itoa(w.step)
	if w.names[name]++; w.names[name] > 1 {
		name += "x" + strconv.Itoa(w.names[name])
	}
	return name
}

// logf adds an actor's action to the timeline.
func (w *world) logf(format string, args ...any) {
	elapsed := clock.Now().Sub(w.start)
	at := fmt.Sprintf("%3dd %s  ", elapsed/day, time.Time{}.Add(elapsed).Format(time.TimeOnly))
	w.timeline = append(w.timeline, at+fmt.Sprintf(format, args...))
}

// notef adds an indented line to the timeline, for a consequence of the last action.
func (w *world) notef(format string, args ...any) { w.logf("    "+format, args...) }

func (w *world) count(parts ...string) { w.coverage[strings.Join(parts, " ")]++ }

func (w *world) violatef(signature, format string, args ...any) {
	if !w.lostAt.IsZero() {
		signature += "/after_loss"
	} else if w.hasRecovered() {
		signature += "/after_failover"
	}
	w.aborted = w.aborted || signature == w.stopAt
	if _, seen := w.violations[signature]; !seen {
		w.violations[signature] = fmt.Sprintf(format, args...)
		w.logf("VIOLATION %s: %s", signature, w.violations[signature])
	}
}

// runAs runs the given function, and attributes to c everything that happens at the providers meanwhile.
func (w *world) runAs(c cause, do func()) {
	outer := w.cause
	w.cause = c
	do()
	w.readLedger()
	w.cause = outer
}

// advance moves the simulated clock forward, and runs the providers' timers as they become due.
func (w *world) advance(d time.Duration) {
	until := clock.Now().Add(d)
	for len(w.timers) > 0 && !w.timers[0].at.After(until) {
		next := w.timers[0]
		w.timers = w.timers[1:]
		clock.Set(next.at)
		w.readLedger()
		w.runAs(next.cause, next.run)
	}
	clock.Set(until)
	w.readLedger()
}

// sleep advances the simulated clock when a payonce server sleeps. It rounds up to a whole second, so that random
// jitter does not change the history.
func (w *world) sleep(d time.Duration) {
	w.advance(d.Truncate(time.Second) + time.Second)
	for _, in := range w.installations {
		in.db.syncClock()
	}
}

// wait lets time pass, runs one round of each installation's reconciler, and delivers provider and merchant webhooks.
// It returns the number of provider calls in those rounds.
func (w *world) wait(d time.Duration) (calls int) {
	w.advance(d - w.importAfterLoss(d))
	w.flushWebhooks()
	for _, in := range w.installations {
		calls += w.reconcile(in)
		w.askAboutDisputes(in)
	}
	w.flushWebhooks()
	w.deliverOutboxes()
	return calls
}
