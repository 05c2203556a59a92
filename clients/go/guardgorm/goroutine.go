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

// handler is a guarded handler that is running. A statement without its context finds it by its goroutine.
type handler struct {
	tx       *guard.SQLTx
	joinsAll bool
}

var (
	// reported holds the callers that have been logged.
	reported sync.Map

	libraryFunction = regexp.MustCompile(`^(gorm\.io/|github\.com/payonce/payonce/clients/go/guardgorm\.)`)
)

// findHandler returns the handler that is running on this goroutine with a transaction of db, if there is one.
func findHandler(db *sql.DB) *handler {
	for _, mark := range goroutine.ListMarks[any]() {
		switch running := mark.(type) {
		case *goroutine.Job:
			return nil
		case *handler:
			if running.tx != nil && running.tx.DB() == db {
				return running
			}
		}
	}
	return nil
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
