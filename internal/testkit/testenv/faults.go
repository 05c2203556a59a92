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

// Strike counts a fault by its name, which reports show.
func (s *Stage) Strike(fault string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults[fault]++
}

// Faults counts what went wrong so far, by name.
func (s *Stage) Faults() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.faults)
}

// FailProvider has the next calls of a provider fail, before or after the money
// moved.
func (s *Stage) FailProvider(fault pspsim.Fault) error {
	s.Strike("provider: " + fault.Op + " " + fault.Fault)
	return s.Simulator.Arm(fault)
}

// NotifyAgain has a provider repeat its webhook about a payment, or send an
// older one. Not every provider has every event: the simulator says so.
func (s *Stage) NotifyAgain(ctx context.Context, provider, payment, event string, times int) error {
	err := s.Simulator.Notify(ctx, provider, payment, event, times)
	if err == nil {
		s.Strike("provider webhook: repeated")
	}
	return err
}

// LoseMails has the receiver of mails take some and answer that it had not.
func (s *Stage) LoseMails(times int) {
	s.Mailbox.LoseAnswers(times)
	s.Strike("merchant webhook: response lost")
}

// KillServer ends a server with kill -9 and starts it again after a while.
func (s *Stage) KillServer(ctx context.Context, server int, down time.Duration) error {
	s.Strike("server: kill -9")
	s.Servers[server].Kill()
	time.Sleep(down)
	return s.restart(ctx, server)
}

// StopServer ends a server with SIGTERM, as a deployment does, and starts it again.
func (s *Stage) StopServer(ctx context.Context, server int) error {
	s.Strike("server: SIGTERM")
	if err := s.Servers[server].Stop(); err != nil {
		return err
	}
	return s.restart(ctx, server)
}

func (s *Stage) restart(ctx context.Context, server int) error {
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		if err := s.Servers[server].Start(ctx); err == nil || time.Since(began) > restartWithin || ctx.Err() != nil {
			return err
		}
	}
}

// PauseServer stops a server in the middle of what it does. Past the lease it is
// a zombie: others have taken its work over when it goes on.
func (s *Stage) PauseServer(server int, asleep, lease time.Duration) {
	fault := "server: SIGSTOP"
	if asleep > lease {
		fault += " past the lease"
	}
	s.Strike(fault)
	s.Servers[server].Pause()
	time.Sleep(asleep)
	s.Servers[server].Continue()
}
