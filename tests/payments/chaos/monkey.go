package chaos

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	toxiproxy "github.com/Shopify/toxiproxy/v2"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
)

// monkey injects the faults. The seed determines which faults occur, when, and for how long.
type monkey struct {
	*world
	random  *rand.Rand
	running sync.WaitGroup
	// busy has one mutex for each server, which is held while a fault is applied to that server.
	busy []*sync.Mutex

	mu     sync.Mutex
	failed []error
}

func newMonkey(w *world) *monkey {
	m := &monkey{
		world: w, random: rand.New(rand.NewPCG(w.options.Seed, 0)), //nolint:gosec // has to repeat, guards nothing
	}
	for range w.Servers {
		m.busy = append(m.busy, &sync.Mutex{})
	}
	return m
}

// trouble is a kind of fault, with its relative frequency.
type trouble struct {
	weight int
	strike func(*monkey, context.Context)
}

var troubles = []trouble{
	{70, (*monkey).armProvider},
	{12, (*monkey).notifyAgain},
	{3, (*monkey).loseMails},
	{3, (*monkey).killServer},
	{1, (*monkey).stopServer},
	{3, (*monkey).pauseServer},
	{1, (*monkey).killDatabase},
	{1, (*monkey).loseStandby},
	{3, (*monkey).cutConnections},
	{3, (*monkey).slowConnections},
	{3, (*monkey).silenceConnections},
	{1, (*monkey).abandonConnections},
}

// rage injects faults, and undoes them again, until the `ending` context is done.
func (m *monkey) rage(ctx, ending context.Context) error {
	total := 0
	for _, t := range troubles {
		total += t.weight
	}
	failovers := m.failovers()
	told := time.Now()
	for ending.Err() == nil {
		apiclient.Sleep(ending, time.Duration(20+m.random.Int64N(200))*time.Millisecond)
		number := m.random.IntN(total)
		for _, t := range troubles {
			if number -= t.weight; number < 0 {
				t.strike(m, ctx)
				break
			}
		}
		if len(failovers) > 0 && time.Since(m.started) > failovers[0] {
			failovers = failovers[1:]
			m.failOver(ctx)
		}
		if time.Since(told) > 10*time.Second {
			told = time.Now()
			m.tell()
		}
	}
	m.running.Wait()
	m.Simulator.Disarm()
	m.Mailbox.LoseAnswers(0)
	return errors.Join(errors.Join(m.failed...), m.database.heal(ctx))
}

// failovers returns the times at which the primary fails, spread evenly over the run. There is one failover, plus one
// for every full two minutes of the run.
func (m *monkey) failovers() []time.Duration {
	if m.options.Failover == NoFailover {
		return nil
	}
	begun := time.Since(m.started)
	times := int(m.options.Duration/(2*time.Minute)) + 1
	each := m.options.Duration / time.Duration(times+1)
	var at []time.Duration
	for i := range times {
		at = append(at, begun+each*time.Duration(i+1))
	}
	return at
}

func (m *monkey) tell() {
	faults := Report{Faults: m.Faults()}.FaultCount()
	m.world.mu.Lock()
	defer m.world.mu.Unlock()
	m.say("%d faults, %d keys, %d orders seen paid", faults, len(m.listKeyedCalls()), len(m.paid))
}

func (m *monkey) between(least, most time.Duration) time.Duration {
	return least + time.Duration(m.random.Int64N(int64(most-least)))
}

func (m *monkey) fail(err error) {
	if err != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.failed = append(m.failed, err)
	}
}

var providers = []string{"alipay", "wechat", "stripe", "2c2p"}

var providerFaults = map[string][]string{
	"charge": {"error_before", "error_after", "drop_after", "delay", "decline"},
	"query":  {"error_before", "error_after", "drop_after", "delay"},
	"refund": {"error_before", "error_after", "drop_after", "delay", "decline"},
}

// armProvider makes a provider's next calls fail or respond late. A delay may be longer than payonce's timeout for the
// call, so the money can move after payonce has already queried the status. Delays stay below twice the timeout,
// because payonce assumes that a call cannot take effect later than that.
func (m *monkey) armProvider(context.Context) {
	op := []string{"charge", "charge", "charge", "query", "query", "refund"}[m.random.IntN(6)]
	faults := providerFaults[op]
	m.fail(m.FailProvider(pspsim.Fault{
		Provider: providers[m.random.IntN(len(providers))], Op: op, Fault: faults[m.random.IntN(len(faults))],
		Times: 1 + m.random.IntN(2), DelayMS: 50 + m.random.IntN(3500),
	}))
}

// notifyAgain resends a provider webhook for one of the most recently paid orders, possibly with an outdated status.
func (m *monkey) notifyAgain(ctx context.Context) {
	number, times := m.random.IntN(1<<20), 1+m.random.IntN(3)
	event := []string{"paid", "paid", "closed", "failed", "waiting", "finished"}[m.random.IntN(6)]
	m.world.mu.Lock()
	newest := m.paid[max(0, len(m.paid)-50):]
	m.world.mu.Unlock()
	if len(newest) == 0 {
		return
	}
	// An order can have several trades, such as an abandoned payment page and the payment that followed it. Pick one
	// that moved money, because no real provider would report the abandoned one as paid.
	bought := newest[number%len(newest)]
	for _, t := range m.Simulator.Trades() {
		if t.Provider == bought.provider && orderOf(t.OutTradeNo) == bought.orderID && len(t.Entries) > 0 {
			m.running.Go(func() { _ = m.NotifyAgain(ctx, t.Provider, t.TradeNo, event, times) }) // not every provider has every event, so ignore the error
			return
		}
	}
}

func (m *monkey) loseMails(context.Context) { m.loseMailResponses(1 + m.random.IntN(3)) }

// on applies a fault to a random server, unless another fault is being applied to that server.
func (m *monkey) on(do func(server int) error) {
	server := m.random.IntN(len(m.Servers))
	if !m.busy[server].TryLock() {
		return
	}
	m.running.Go(func() {
		defer m.busy[server].Unlock()
		m.fail(do(server))
	})
}

func (m *monkey) killServer(ctx context.Context) {
	down := m.between(100*time.Millisecond, 2*time.Second)
	m.on(func(server int) error { return m.KillServer(ctx, server, down) })
}

func (m *monkey) stopServer(ctx context.Context) {
	m.on(func(server int) error { return m.terminateServer(ctx, server) })
}

func (m *monkey) pauseServer(context.Context) {
	asleep := m.between(300*time.Millisecond, 4*time.Second)
	if m.random.IntN(2) == 0 {
		asleep = m.between(lease+time.Second, lease+5*time.Second)
	}
	m.on(func(server int) error { m.freezeServer(server, asleep, lease); return nil })
}

func (m *monkey) killDatabase(ctx context.Context) {
	down := m.between(50*time.Millisecond, 1500*time.Millisecond)
	if !m.database.mu.TryLock() {
		return
	}
	m.database.mu.Unlock()
	m.CountFault("database: kill -9")
	m.running.Go(func() { m.fail(m.database.crash(ctx, down)) })
}

// loseStandby temporarily kills the synchronous standby.
func (m *monkey) loseStandby(ctx context.Context) {
	away := m.between(time.Second, 2*givenUp)
	if m.options.Failover != Synchronous || !m.database.mu.TryLock() {
		return
	}
	m.database.mu.Unlock()
	m.CountFault("database: standby killed and restarted")
	m.running.Go(func() { m.fail(m.database.loseStandby(ctx, away)) })
}

func (m *monkey) failOver(ctx context.Context) {
	m.say("failover: the primary is killed for good")
	m.CountFault("database: failover")
	m.running.Go(func() {
		began := time.Now()
		// A short run would end before the servers' calls to a silent host have timed out.
		m.fail(m.database.failOver(ctx, m.options.Duration >= time.Minute))
		m.say("failover: done, with a new standby, after %.1f s", time.Since(began).Seconds())
	})
}

// onLinks applies a fault to a random server's database connections, and undoes it after the given time.
func (m *monkey) onLinks(kind string, lasts time.Duration, do, undo func(*toxiproxy.Proxy) error) {
	m.on(func(server int) error {
		m.CountFault(kind)
		var errs []error
		for _, link := range m.database.links[server] {
			errs = append(errs, do(link))
		}
		time.Sleep(lasts)
		for _, link := range m.database.links[server] {
			errs = append(errs, undo(link))
		}
		return errors.Join(errs...)
	})
}

func (m *monkey) cutConnections(context.Context) {
	m.onLinks("connections: cut", m.between(time.Millisecond, 1500*time.Millisecond),
		func(link *toxiproxy.Proxy) error { link.Stop(); return nil },
		startLink)
}

func (m *monkey) slowConnections(ctx context.Context) {
	slow := map[string]int64{"latency": 20 + m.random.Int64N(700), "jitter": 20}
	m.onLinks("connections: slow", m.between(time.Second, 5*time.Second),
		func(link *toxiproxy.Proxy) error { return addToxic(link, "latency", "downstream", slow) },
		func(link *toxiproxy.Proxy) error { link.Toxics.ResetToxics(ctx); return nil })
}

// silenceConnections drops a server's database traffic for a few seconds, and only then closes the connections. It
// drops either both directions or only the responses. With only the responses dropped, statements take effect but the
// server never learns of it.
func (m *monkey) silenceConnections(ctx context.Context) {
	kind, streams := "connections: half-open, responses lost", []string{"downstream"}
	if m.random.IntN(2) == 0 {
		kind, streams = "connections: half-open, both ways", []string{"downstream", "upstream"}
	}
	m.onLinks(kind, m.between(time.Second, 5*time.Second),
		func(link *toxiproxy.Proxy) error {
			for _, stream := range streams {
				if err := addToxic(link, "timeout", stream, map[string]int64{"timeout": 0}); err != nil {
					return err
				}
			}
			return nil
		},
		func(link *toxiproxy.Proxy) error { link.Toxics.ResetToxics(ctx); return nil })
}

// abandonConnections makes a server's open database connections go silent forever, while new connections still work.
// The server must detect the dead connections itself, as it would have to if the primary lost power.
func (m *monkey) abandonConnections(context.Context) {
	m.on(func(server int) error {
		m.CountFault("connections: silent for ever")
		for _, front := range m.database.relays[server] {
			front.Silence()
		}
		return nil
	})
}

// loseMailResponses simulates lost responses to the next merchant webhooks. The shop's receiver processes each
// of them, but then responds with a failure.
func (m *monkey) loseMailResponses(times int) {
	m.Mailbox.LoseAnswers(times)
	m.CountFault("merchant webhook: response lost")
}

// terminateServer ends a server with SIGTERM, as a deployment does, and starts it again.
func (m *monkey) terminateServer(ctx context.Context, server int) error {
	m.CountFault("server: SIGTERM")
	if err := m.Servers[server].Stop(); err != nil {
		return err
	}
	return m.Restart(ctx, server)
}

// freezeServer freezes a server in the middle of its work. If the pause outlasts the
// lease, the server resumes as a zombie whose work other servers have taken over.
func (m *monkey) freezeServer(server int, asleep, lease time.Duration) {
	fault := "server: SIGSTOP"
	if asleep > lease {
		fault += " past the lease"
	}
	m.CountFault(fault)
	m.Servers[server].Pause()
	time.Sleep(asleep)
	m.Servers[server].Continue()
}
