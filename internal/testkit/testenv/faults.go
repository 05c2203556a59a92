package testenv

import (
	"context"
	"maps"
	"time"

	"github.com/payonce/payonce/internal/pspsim"
)

// restartWithin bounds how long a server is started again: without a database it
// does not start.
const restartWithin = time.Minute

// CountFault counts a fault by its name, which reports show.
func (e *Env) CountFault(fault string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.faults[fault]++
}

// Faults counts what went wrong so far, by name.
func (e *Env) Faults() map[string]int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.faults)
}

// FailProvider has the next calls of a provider fail, before or after the money
// moved.
func (e *Env) FailProvider(fault pspsim.Fault) error {
	e.CountFault("provider: " + fault.Op + " " + fault.Fault)
	return e.Simulator.Arm(fault)
}

// NotifyAgain has a provider repeat its webhook about a payment, or send an
// older one. Not every provider has every event: the simulator says so.
func (e *Env) NotifyAgain(ctx context.Context, provider, payment, event string, times int) error {
	err := e.Simulator.Notify(ctx, provider, payment, event, times)
	if err == nil {
		e.CountFault("provider webhook: repeated")
	}
	return err
}

// LoseMails has the receiver of mails take some and answer that it had not.
func (e *Env) LoseMails(times int) {
	e.Mailbox.LoseAnswers(times)
	e.CountFault("merchant webhook: response lost")
}

// KillServer ends a server with kill -9 and starts it again after a while.
func (e *Env) KillServer(ctx context.Context, server int, down time.Duration) error {
	e.CountFault("server: kill -9")
	e.Servers[server].Kill()
	time.Sleep(down)
	return e.restart(ctx, server)
}

// StopServer ends a server with SIGTERM, as a deployment does, and starts it again.
func (e *Env) StopServer(ctx context.Context, server int) error {
	e.CountFault("server: SIGTERM")
	if err := e.Servers[server].Stop(); err != nil {
		return err
	}
	return e.restart(ctx, server)
}

func (e *Env) restart(ctx context.Context, server int) error {
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		if err := e.Servers[server].Start(ctx); err == nil || time.Since(began) > restartWithin || ctx.Err() != nil {
			return err
		}
	}
}

// PauseServer stops a server in the middle of what it does. Past the lease it is
// a zombie: others have taken its work over when it goes on.
func (e *Env) PauseServer(server int, asleep, lease time.Duration) {
	fault := "server: SIGSTOP"
	if asleep > lease {
		fault += " past the lease"
	}
	e.CountFault(fault)
	e.Servers[server].Pause()
	time.Sleep(asleep)
	e.Servers[server].Continue()
}
