package load

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Sleep waits until the given time. It uses a timerfd, because Go's timers fire up to a millisecond late in an idle
// process. nanosleep is not an option, because it would block a thread that is needed to read responses.
func Sleep(until time.Time) {
	defer func() { time.Sleep(time.Until(until)) }() // in case the timerfd fails
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return
	}
	timer := os.NewFile(uintptr(fd), "timer")
	defer func() { _ = timer.Close() }()
	left := time.Until(until)
	if left > 0 && unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}, nil) == nil {
		_, _ = timer.Read(make([]byte, 8))
	}
}
