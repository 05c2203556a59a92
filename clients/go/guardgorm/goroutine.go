package guardgorm

import (
	"database/sql"
	"fmt"
	"log/slog"
	"regexp"
	"runtime"
	"sync"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/internal/goroutine"
	"github.com/payonce/payonce/clients/go/internal/testmode"
)

// handler describes a running guarded handler. A GORM statement may lack the request's context. The guard then finds
// the statement's request by looking up the handler that runs on the current goroutine.
type handler struct {
	tx       *guard.SQLTx
	joinsAll bool
}

var (
	// handlers maps the *guard.Claim of each running handler to its *handler.
	handlers sync.Map
	// reported holds the call sites that have already been logged, so that each is logged once.
	reported sync.Map

	libraryFunction = regexp.MustCompile(`^(gorm\.io/|github\.com/payonce/payonce/clients/go/guardgorm\.)`)
)

func watchHandler(claim *guard.Claim, joinsAll bool, run func()) {
	handlers.Store(claim, &handler{tx: claim.SQL, joinsAll: joinsAll})
	defer handlers.Delete(claim)
	run()
}

// findHandler returns the handler that is running on this goroutine with a transaction of db, or nil. A job that runs
// under guard.Run must not use its caller's transaction, so findHandler ignores any handler that began before the job.
func findHandler(db *sql.DB) *handler {
	for _, mark := range goroutine.ListMarks[any]() {
		if _, isJob := mark.(*goroutine.Job); isJob {
			break
		}
		value, _ := handlers.Load(mark)
		if running, ok := value.(*handler); ok && running.tx != nil && running.tx.DB() == db {
			return running
		}
	}
	return nil
}

// reportStatement logs the line of the application that runs a statement outside its request's transaction.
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
