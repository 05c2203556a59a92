package guard

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"time"
)

func newToken() []byte {
	token := make([]byte, 16)
	_, _ = rand.Read(token) // never fails
	return token
}

// formatUUID makes a UUID of version 4 from 16 random bytes.
func formatUUID(random []byte) string {
	id := [16]byte(random)
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// open claims the key with a commit of its own, or returns what to send instead of running the handler.
func (a *Attempt) open(ctx context.Context) *outcome {
	s, claim, token := a.route, &a.claim, newToken()
	if claim.Key == "" {
		claim.DownstreamKey = formatUUID(token)
		return nil
	}
	if s.connect != nil {
		if err := a.readSchema(ctx); err != nil {
			return a.reportFailure(ctx, err)
		}
	}
	var got outcome
	unanswered, err := s.call(ctx, s.guard.limitClaim(), statement{
		text: s.guard.statements["open_request"],
		args: []any{
			claim.scope, claim.Key, a.request.target, a.request.hash[:], a.request.rawHash[:], token,
			s.recovers, s.connect != nil, s.lease.Seconds(), s.ttl.Seconds(), a.schema,
		},
		into: got.targets(&a.fence, &a.tookOver, &claim.DownstreamKey, &claim.Recovered),
	})
	if err != nil {
		got = *a.reportFailure(ctx, err)
	}
	if got.name != "unavailable" && got.name != "busy" {
		unanswered--
	}
	if got.name != "claimed" {
		if unanswered > 0 { // twice, because the claim may still be running
			cancel := func() { s.guard.tryCall(ctx, time.Minute, "cancel", claim.scope, a.request.key, token) }
			time.AfterFunc(500*time.Millisecond, cancel)
			time.AfterFunc(5*time.Second, cancel)
		}
		return &got
	}
	if s.connect == nil { // above READ COMMITTED, an extension would make the handler's commit fail
		a.keepLease(ctx)
	}
	return nil
}

// join begins the handler's transaction after open.
func (a *Attempt) join(ctx context.Context) *outcome {
	err := retry(ctx, a.route.limitPoolWait(), func(ctx context.Context) (err error) {
		a.tx, err = a.route.begin(ctx, a.selectTenant()...)
		return err
	})
	if err != nil {
		a.close(ctx, Response{Status: http.StatusServiceUnavailable}, NoEffect)
		return a.reportFailure(ctx, err)
	}
	a.tx.attach(&a.claim)
	return nil
}

// keepLease extends the lease for ten times its length, so a hung handler cannot keep its key forever.
func (a *Attempt) keepLease(ctx context.Context) {
	a.extending.Lock()
	defer a.extending.Unlock()
	lease := a.route.lease
	until := time.Now().Add(10 * lease)
	a.timer = time.AfterFunc(lease/3, func() {
		a.extending.Lock()
		defer a.extending.Unlock()
		if a.timer != nil && time.Now().Before(until) {
			a.route.guard.tryCall(ctx, a.route.guard.limitClaim(), "extend_request", a.claim.scope, a.request.key, a.fence, lease.Seconds())
			a.timer.Reset(lease / 3)
		}
	})
}

func (a *Attempt) stopExtending() {
	a.extending.Lock()
	defer a.extending.Unlock()
	if a.timer != nil {
		a.timer.Stop()
		a.timer = nil
	}
}

// commit ends the transaction of join. It returns nil unless that certainly committed.
func (a *Attempt) commit(ctx context.Context, response Response, result Result) *outcome {
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	defer a.tx.release(ctx)
	if !isSuccess(result, response.Status) {
		return nil
	}
	got, batch := outcome{name: "completed"}, []statement{unseal}
	if a.request.key != "" {
		closing := a.describe(response, result, "open", &got)
		closing.text, closing.into = a.route.guard.closeInTransaction, got.targets(&a.hasStandby)
		batch = append(batch, closing)
	}
	err := sendBatch(ctx, a.tx.conn, batch...)
	if err == nil && got.name == "completed" {
		if err = a.tx.commit(ctx, a.hasStandby); err == nil {
			return &got
		}
	}
	a.reportFailedCommit(ctx, err)
	return nil
}
