package outbox

import (
	"context"
	"time"
)

// RunWithoutPolling is like Run, but polls only once. After that, only Wake makes it look for events.
func (s *Sender) RunWithoutPolling(ctx context.Context) { s.run(ctx, 24*time.Hour) }

// EndBacklogRest lets the next successful delivery trigger a retry of the merchant's failed events. Normally, the
// sender waits at least backlogRest between two such retries. Do not call EndBacklogRest while a delivery is running.
func (s *Sender) EndBacklogRest() { clear(s.passes.restsUntil) }
