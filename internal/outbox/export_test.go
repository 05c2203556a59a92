package outbox

import (
	"context"
	"time"
)

// RunWithoutPolling is like Run, but polls only once. After that, only Wake makes it look for events.
func (s *Sender) RunWithoutPolling(ctx context.Context) { s.run(ctx, 24*time.Hour) }

// EndBacklogRest ends the pause between backlog passes, so that the next successful
// delivery starts one. No delivery may be running.
func (s *Sender) EndBacklogRest() { clear(s.passes.restsUntil) }
