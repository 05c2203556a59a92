//go:build !linux

package childproc

import (
	"os/exec"
	"syscall"
)

// Start starts cmd and closes the given channel when the process has exited. On this OS, the process survives if this
// program gets SIGKILL.
func Start(cmd *exec.Cmd, _ syscall.Signal, exited chan<- struct{}) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() {
		_ = cmd.Wait()
		close(exited)
	}()
	return nil
}
