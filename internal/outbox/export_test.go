package outbox

import (
	"context"
	"time"
)

// RunWithoutPolling is like Run, but polls only once. After that, only Wake makes it look for events.
func (s *Sender) RunWithoutPolling(ctx context.Context) { s.run(ctx, 24*time.Hour) }

// EndBacklogRest ends the pause between two passes over a merchant's failed events (see backlogPasses). The next
// successful delivery then starts a pass. Do not call it while a delivery is running.
func (s *Sender) EndBacklogRest() { clear(s.passes.restsUntil) }
