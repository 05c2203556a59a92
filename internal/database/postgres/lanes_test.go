package postgres

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

func TestWhichCallsGoNext(t *testing.T) {
	t.Parallel()
	// Each letter stands for one call, and names the key or order that it locks (its subject).
	//   - lanes has the running transactions. For example, "xx" is a batch of two calls that both lock x.
	//   - alone, finishing and starting are the three queues.
	//   - want has the calls that takeCalls must return.
	for name, test := range map[string]struct {
		lanes                            []string
		stalled                          bool
		alone, finishing, starting, want string
	}{
		"a lone call":                     {starting: "a", want: "a"},
		"finishing before starting":       {starting: "ab", finishing: "cd", want: "cda"},
		"the usual lanes are busy":        {lanes: []string{"x", "y"}, starting: "ab"},
		"a full batch":                    {lanes: []string{"x", "y"}, starting: "abc", want: "abc"},
		"the usual lanes have stalled":    {lanes: []string{"x", "y"}, stalled: true, starting: "ab", want: "ab"},
		"a full batch beyond the pace":    {lanes: []string{"x", "y", "z"}, starting: "abc"},
		"batches stall later":             {lanes: []string{"xx", "yy"}, stalled: true, starting: "ab"},
		"a rerun":                         {lanes: []string{"x", "y"}, alone: "ab", finishing: "c", want: "a"},
		"a subject that is running":       {lanes: []string{"a"}, starting: "abb", want: "bb"},
		"the subject of a stalled call":   {lanes: []string{"a"}, stalled: true, starting: "ab", want: "a"},
		"a stalled subject joins nothing": {lanes: []string{"a"}, stalled: true, starting: "bac", want: "bc"},
		"the subject of a slow batch":     {lanes: []string{"ax"}, stalled: true, starting: "ab", want: "b"},
	} {
		now := time.Now()
		b := &Batcher{usualLanes: 2, stallAfter: stallAfter, subjects: map[string]*lane{}, pace: newPace(3, 3)}
		b.queues = [...][]*call{callsFor(test.alone), callsFor(test.finishing), callsFor(test.starting)}
		for _, subjects := range test.lanes {
			open := &lane{calls: callsFor(subjects), openedAt: now}
			b.lanes, b.subjects[subjects[:1]] = append(b.lanes, open), open
		}
		if test.stalled {
			now = now.Add(stallAfter)
		}
		var got strings.Builder
		for _, c := range b.takeCalls(now) {
			got.WriteString(c.subject)
		}
		require.Equal(t, test.want, got.String(), name)
		require.Equal(t, len(test.alone+test.finishing+test.starting)-len(test.want), b.countQueued(), name)
	}
}

func callsFor(subjects string) (calls []*call) {
	for _, subject := range subjects {
		calls = append(calls, &call{Queue: Queue{subject: string(subject)}})
	}
	return calls
}

func TestBacklogIsEstimatedAndBounded(t *testing.T) {
	t.Parallel()
	b := &Batcher{pace: newPace(1, 0)} // no lane ever opens
	enqueue := func(p Priority) bool { return b.enqueue(&call{Queue: Queue{priority: p}}) }
	for range 7 {
		require.True(t, enqueue(Starting))
	}
	first, second := b.queues[Starting][0], b.queues[Starting][1]
	require.Zero(t, b.backlogAt(first.queuedAt.Add(burstTime)), "a burst may wait")
	require.True(t, b.withdraw(first))
	require.Equal(t, 6*time.Second, b.backlogAt(second.queuedAt.Add(2*time.Second)), "six calls at one a second")
	for range maxQueued {
		require.True(t, enqueue(Finishing))
	}
	require.False(t, enqueue(Finishing))
}

func TestCallThatGivesUpLeavesTheQueue(t *testing.T) {
	t.Parallel()
	b := &Batcher{pace: newPace(1, 0)}
	require.ErrorIs(t, b.Queue(Starting, time.Millisecond).QueryRow(t.Context(), "").Scan(), ErrBusy)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	require.True(t, IsUnsent(b.Queue(Finishing, time.Hour).QueryRow(ctx, "").Scan()))
	require.Zero(t, b.Stats().Queued)
}

func TestPaceBacksOffAndRecovers(t *testing.T) {
	t.Parallel()
	p, now := newPace(4, 4), time.Now()
	limits := func() [2]int {
		size, lanes := p.at(now)
		return [2]int{size, lanes}
	}
	for _, want := range [][2]int{{4, 2}, {4, 1}, {1, 1}, {1, 1}} {
		opened := now
		now = now.Add(time.Millisecond)
		p.backOff(opened, now, 4)
		p.backOff(opened, now, 4) // the other side of the same conflict
		require.Equal(t, want, limits())
	}
	for _, want := range [][2]int{{4, 1}, {4, 2}, {4, 4}, {4, 4}} {
		now = now.Add(regrowAfter)
		require.Equal(t, want, limits())
	}
}

func TestOnlyALockConflictSlowsBatching(t *testing.T) {
	t.Parallel()
	for code, conflict := range map[string]bool{"57014": true, "23505": false} {
		b := &Batcher{pace: newPace(4, 0)}
		b.closeLane(&lane{calls: callsFor("ab"), failedAt: "b"}, &pgconn.PgError{SeverityUnlocalized: "ERROR", Code: code})
		require.Equal(t, conflict, b.pace.size < 4, code)
		retry := &call{Queue: b.Queue(Starting, 0).For("b")}
		b.enqueue(retry)
		require.Equal(t, conflict, retry.priority == alone, code)
	}
}

func TestSubjectIsUnblockedWhenACallForItSucceeds(t *testing.T) {
	t.Parallel()
	b := &Batcher{pace: newPace(4, 0)}
	b.markBlocked("a")
	b.markBlocked("b")
	goesAlone := func(subject string) bool {
		next := &call{Queue: b.Queue(Starting, 0).For(subject)}
		b.enqueue(next)
		return next.priority == alone
	}
	b.closeLane(&lane{calls: callsFor("a")}, &pgconn.PgError{SeverityUnlocalized: "ERROR", Code: "55P03"})
	require.True(t, goesAlone("a"))
	b.closeLane(&lane{calls: callsFor("a")}, nil)
	require.False(t, goesAlone("a"))
	require.True(t, goesAlone("b"))
}
