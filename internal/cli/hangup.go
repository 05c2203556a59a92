package cli

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
)

// notifyHangups subscribes to SIGHUP, which would otherwise end a server in the middle of its requests.
// Log rotation and service managers send it to ask for a reload.
func notifyHangups() (signals <-chan os.Signal, stop func()) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	return hangups, func() { signal.Stop(hangups) }
}

// logHangups logs and ignores each SIGHUP, for a server that has nothing to reload.
func logHangups(ctx context.Context, hangups <-chan os.Signal, log *slog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangups:
			log.InfoContext(ctx, "ignored SIGHUP: only a merchants file can be reloaded")
		}
	}
}
