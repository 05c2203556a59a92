package payments

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// listMargin covers clocks that differ, and webhooks that arrived late and were then lost.
	listMargin = 10 * time.Minute
	// listIdle ends a list that yields nothing for so long.
	listIdle = 5 * time.Minute

	recordListSQL = `SELECT payments.record_list(p_detected_at => $1::timestamptz, p_list => $2::text)`
)

// eventList is a provider account that can list its events.
type eventList struct {
	psp.EventLister

	account, provider string
	// required: its references cannot be derived from an order ID, so only the list finds them.
	required bool
}

func (l eventList) name() string { return l.provider + "/" + l.account }

func (s *Service) findEventList(account, name string) (eventList, bool) {
	provider, _ := s.account(account).Providers[name].(instrumented)
	lister, ok := provider.Provider.(psp.EventLister)
	return eventList{lister, account, name, ok && provider.Numbers("").Max == 0}, ok
}

// eventLists lets one server read each list once at a time, and back off after a failure.
type eventLists struct {
	running singleflight.Group
	retries sync.Map // of listRetry
}

type listRetry struct {
	at   time.Time
	wait time.Duration
}

// awaitList has a list applied for the window, and tells whether that is done before ctx ends.
// The work goes on without the caller.
func (s *Service) awaitList(ctx context.Context, window recoveryWindow, list eventList) bool {
	if window.DetectedAt == nil || slices.Contains(window.Listed, list.name()) {
		return true
	}
	key := fmt.Sprint(window.DetectedAt.UnixMicro(), list.name())
	done := s.lists.running.DoChan(key, func() (any, error) {
		stored, _ := s.lists.retries.Load(key)
		retry, _ := stored.(listRetry)
		if clock.Now().Before(retry.at) {
			return false, nil
		}
		err := s.applyList(s.halted, window, list)
		if err != nil {
			s.log.WarnContext(ctx, "could not list a provider's events for recovery, will retry", "provider", list.provider, "account", list.account, "error", err)
			longest := time.Hour
			if list.required { // card payments wait for it
				longest = 15 * time.Second
			}
			s.lists.retries.Store(key, listRetry{clock.Now().Add(retry.wait), min(2*retry.wait+time.Second, longest)})
		}
		return err == nil, nil
	})
	select {
	case result := <-done:
		return result.Val == true
	case <-ctx.Done():
		return false
	}
}

func (s *Service) applyList(ctx context.Context, window recoveryWindow, list eventList) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	idle := time.AfterFunc(listIdle, cancel)
	defer idle.Stop()
	err := s.ListEvents(ctx, list.account, list.provider, window.Since, func(n psp.Notification) error {
		idle.Reset(listIdle)
		return s.applyFound(ctx, list.account, list.provider, n)
	})
	if err != nil {
		return err
	}
	var first bool
	return s.settling.QueryRow(ctx, recordListSQL, window.DetectedAt, list.name()).Scan(&first)
}

// ListEvents reads a provider account's events since a time, without applying them. A provider
// that has no such list yields none.
func (s *Service) ListEvents(ctx context.Context, account, provider string, since time.Time, found func(psp.Notification) error) error {
	list, ok := s.findEventList(account, provider)
	if !ok {
		return nil
	}
	return list.ListEvents(ctx, since.Add(-listMargin), found)
}

// applyFound applies an event that was read from the provider, as its webhook would be.
func (s *Service) applyFound(ctx context.Context, account, provider string, n psp.Notification) error {
	effect, err := s.ApplyNotification(ctx, account, provider, n)
	if err == nil && !effect.Acknowledged() {
		return fmt.Errorf("event %s has to wait for an unresolved attempt", n.Key)
	}
	return err
}
