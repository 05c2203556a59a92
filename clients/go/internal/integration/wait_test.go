package integration

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/payonce/payonce/clients/go/guard"
)

// holdKey starts a job that holds the fixture's key until finish is called. The job's result is 1.
func (f *fixture) holdKey(options ...guard.Option) (finish func()) {
	started, resumed, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		expectJob(f, "1 false", func(context.Context, *guard.Claim) (int, error) {
			close(started)
			<-resumed
			return 1, nil
		}, options...)
	}()
	select {
	case <-started:
	case <-ended:
	}
	return func() { close(resumed); <-ended }
}

// startWaiter returns once a duplicate is waiting for its key. It sends two duplicates and lets only one wait, so the
// refusal of the other proves it. The channel receives the waiter's result.
func (f *fixture) startWaiter(sendDuplicate func() string) <-chan string {
	f.guard.SetMaxWaiters(1)
	results := make(chan string, 2)
	for range 2 {
		go func() { results <- sendDuplicate() }()
	}
	<-results
	return results
}

func TestWaitersAreLimited(t *testing.T) {
	f := newFixture(t)
	f.guard.SetMaxWaiters(2)
	for range 2 { // The second round checks that the first round's waiters have freed their slots.
		f.key = newName()
		finish, results := f.holdKey(), make(chan error)
		for range 3 {
			go func() {
				_, _, err := guard.Run(t.Context(), f.guard, "jobs", f.key, nil, give(2), guard.Wait(time.Hour))
				results <- err
			}()
		}
		if refusal := new(guard.RunError); !errors.As(<-results, &refusal) || refusal.RetryAfter != time.Minute {
			t.Errorf("the third waiter got %v", refusal)
		}
		finish()
		f.check(errors.Join(<-results, <-results))
	}
}

func TestWaiterStopsWithItsContext(t *testing.T) {
	f := newFixture(t)
	defer f.holdKey()()
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, _, err := guard.Run(ctx, f.guard, "jobs", f.key, nil, give(2), guard.Wait(time.Hour)); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}

func TestWaiterNeedsNoOldSnapshot(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		db := open(2, "default_transaction_isolation", "serializable")
		finish := f.holdKey(db.join)
		result := f.startWaiter(func() string {
			return fmt.Sprint(guard.Run(f.t.Context(), f.guard, "jobs", f.key, nil, give(2), db.join, guard.Wait(time.Hour)))
		})
		finish()
		if got := <-result; got != "1 true <nil>" {
			f.t.Errorf("got %q", got)
		}
	})
}

func TestDoubleClickEndsOnThePaidPage(t *testing.T) {
	f, second := newFixture(t), make(chan string, 1)
	var handler http.Handler
	handler = f.wrap(func(w http.ResponseWriter, r *http.Request) {
		result := f.startWaiter(func() string {
			again := fixture{t: t, body: "csrf=2&amount=5&key=" + f.key}
			summary := again.send(handler, "")
			return summary + " " + again.header.Get("Location")
		})
		go func() { second <- <-result }()
		w.Header().Set("Location", "/paid/"+r.PostFormValue("amount"))
		w.WriteHeader(http.StatusSeeOther)
	}, guard.Wait(time.Hour),
		guard.Key(func(r *http.Request, _ []byte) string { return r.PostFormValue("key") }),
		guard.Fingerprint(func(r *http.Request, _ []byte) string {
			_ = r.ParseForm()
			r.PostForm.Del("csrf")
			return r.PostForm.Encode()
		}))
	f.body = "csrf=1&amount=5&key=" + f.key
	if got := f.send(handler, "") + ", " + <-second; got != "303, 303 replay /paid/5" {
		t.Errorf("got %q", got)
	}
	f.body = "csrf=1&amount=6&key=" + f.key
	f.expect(handler, 0, "422 key_reused")
}
