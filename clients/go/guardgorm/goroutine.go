package guardgorm

import (
	"database/sql"
	"fmt"
	"log/slog"
	"regexp"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/internal/goroutine"
	"github.com/payonce/payonce/clients/go/internal/testmode"
)

// handler is a guarded handler that is running. A statement without its context finds it by its goroutine.
type handler struct {
	claim    *guard.Claim
	joinsAll bool
	// outer is a handler of another guard, further up on the same goroutine.
	outer *handler
}

var (
	// handlers maps a goroutine's ID to its innermost *handler.
	handlers     sync.Map
	handlerCount atomic.Int64
	// reported holds the callers that have been logged.
	reported sync.Map

	libraryFunction = regexp.MustCompile(`^(gorm\.io/|github\.com/payonce/payonce/clients/go/guardgorm\.)`)
)

func watchHandler(running *handler, run func()) {
	id := goroutine.ReadID()
	if outer, ok := handlers.Swap(id, running); ok {
		running.outer = outer.(*handler)
		defer handlers.Store(id, outer)
	} else {
		defer handlers.Delete(id)
	}
	handlerCount.Add(1)
	defer handlerCount.Add(-1)
	run()
}

// findHandler returns the handler that is running on this goroutine with a transaction of db, if there is one.
func findHandler(db *sql.DB) *handler {
	// The ID is slow to read, so the statements of other requests stop at the two cheaper tests.
	if handlerCount.Load() == 0 || goroutine.CountMarks() == 0 {
		return nil
	}
	value, _ := handlers.Load(goroutine.ReadID())
	running, _ := value.(*handler)
	for running != nil && (running.claim.SQL == nil || running.claim.SQL.DB() != db) {
		running = running.outer
	}
	return running
}

// reportStatement names the application's line that runs a statement outside its request's transaction.
func reportStatement(cause, remedy string) {
	message := "payonce: a GORM statement " + cause + " runs outside the route's transaction, " +
		"so it cannot see the request's rows and a retry repeats it; " + remedy
	caller := findCaller()
	if _, isKnown := reported.LoadOrStore(caller, true); !isKnown {
		slog.Warn(message, "caller", caller)
	}
	testmode.Report(caller + ": " + message)
}

func findCaller() string {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	for {
		if frame, more := frames.Next(); !more || !libraryFunction.MatchString(frame.Function) {
			return fmt.Sprintf("%s:%d", frame.File, frame.Line)
		}
	}
}
