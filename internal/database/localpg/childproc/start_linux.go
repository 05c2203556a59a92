package childproc

import (
	"os/exec"
	"runtime"
	"syscall"
)

// Start starts cmd, and closes the given channel when that process has exited. If this program dies for any reason,
// the kernel sends the given signal to the process.
//
// The kernel would also send the signal if only the OS thread that started the process ended. Start therefore keeps
// that thread alive until the process exits.
func Start(cmd *exec.Cmd, signal syscall.Signal, exited chan<- struct{}) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = signal
	started := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
			close(exited)
		}
	}()
	return <-started
}
