package guardmodel

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// stepper runs calls in several sessions, one step at a time. A step ends when its call has returned, or is blocked on
// a lock that no running call can release. A schedule therefore behaves the same on every run, without sleeping.
type stepper struct {
	observer *pgx.Conn
	sessions []*session
}

// session is one connection, with its pending call if there is one.
type session struct {
	conn    *pgx.Conn
	pending chan outcome
	// last is the result of the most recent call that returned.
	last outcome
}

type outcome struct {
	answer answer
	err    error
}

// quietTimeout is the longest that a step may take before the test fails.
const quietTimeout = 2 * time.Minute

// patience is how long to wait for a call before asking the database whether it is blocked. Most calls return within
// that time, which saves the query.
const patience = time.Millisecond

func newStepper(ctx context.Context, target Target, sessions int) (*stepper, error) {
	observer, err := pgx.ConnectConfig(ctx, target.Owner)
	if err != nil {
		return nil, fmt.Errorf("connect the observer: %w", err)
	}
	s := &stepper{observer: observer}
	for range sessions {
		conn, err := pgx.ConnectConfig(ctx, target.App)
		if err != nil {
			s.close(ctx)
			return nil, fmt.Errorf("connect a session: %w", err)
		}
		s.sessions = append(s.sessions, &session{conn: conn})
	}
	return s, nil
}

func (s *stepper) close(ctx context.Context) {
	for _, session := range s.sessions {
		_ = session.conn.Close(ctx)
	}
	_ = s.observer.Close(ctx)
}

// start begins a call, and waits until every session's call has either returned or blocked.
func (s *stepper) start(ctx context.Context, i int, run func(context.Context, *pgx.Conn) (answer, error)) error {
	session := s.sessions[i]
	pending := make(chan outcome, 1)
	session.pending = pending
	go func() {
		a, err := run(ctx, session.conn)
		pending <- outcome{a, err}
	}()
	session.await()
	return s.settle(ctx)
}

func (s *stepper) waits(i int) bool { return s.sessions[i].pending != nil }

// settle waits until every call has returned or is blocked on a lock.
func (s *stepper) settle(ctx context.Context) error {
	deadline := time.Now().Add(quietTimeout)
	for {
		running := s.collect()
		if len(running) == 0 {
			return nil
		}
		stuck, err := s.allStuck(ctx, running)
		if err != nil {
			return err
		}
		if stuck {
			return nil
		}
		s.awaitAny()
		if time.Now().After(deadline) {
			return fmt.Errorf("a call neither returned nor waited for a lock within %s", quietTimeout)
		}
	}
}

// await waits briefly for the pending call to return, as most calls do, and stores its result.
func (s *session) await() {
	select {
	case s.last = <-s.pending:
		s.pending = nil
	case <-time.After(patience):
	}
}

// awaitAny waits briefly for the first pending call, so that settle does not poll the database in a tight loop.
func (s *stepper) awaitAny() {
	for _, session := range s.sessions {
		if session.pending != nil {
			session.await()
			return
		}
	}
}

// collect stores the results of the calls that have returned, and returns the backend process IDs of the calls still
// running.
func (s *stepper) collect() []int64 {
	var running []int64
	for _, session := range s.sessions {
		if session.pending == nil {
			continue
		}
		select {
		case session.last = <-session.pending:
			session.pending = nil
		default:
			running = append(running, int64(session.conn.PgConn().PID()))
		}
	}
	return running
}

// allStuck reports whether every running backend is blocked by one of the stepper's idle connections, either directly
// or through other blocked backends. Any other lock ends by itself, such as that of autovacuum on an emptied table.
func (s *stepper) allStuck(ctx context.Context, running []int64) (bool, error) {
	isOwn := map[int64]bool{int64(s.observer.PgConn().PID()): true}
	for _, session := range s.sessions {
		isOwn[int64(session.conn.PgConn().PID())] = true
	}
	blockers := map[int64][]int64{}
	rows, err := s.observer.Query(ctx, `SELECT pid, pg_blocking_pids(pid) FROM unnest($1::int[]) AS pid`, running)
	if err != nil {
		return false, fmt.Errorf("ask who waits for whom: %w", err)
	}
	var pid int64
	var by []int64
	if _, err := pgx.ForEachRow(rows, []any{&pid, &by}, func() error {
		blockers[pid] = append([]int64(nil), by...)
		return nil
	}); err != nil {
		return false, fmt.Errorf("ask who waits for whom: %w", err)
	}
	stuck := map[int64]bool{}
	for range running {
		for pid, by := range blockers {
			for _, blocker := range by {
				_, runs := blockers[blocker]
				if isOwn[blocker] && !runs || stuck[blocker] {
					stuck[pid] = true
				}
			}
		}
	}
	return len(stuck) == len(running), nil
}
