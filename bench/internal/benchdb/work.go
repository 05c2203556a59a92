package benchdb

import (
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/payonce/payonce/bench/internal/load"
)

// Work returns the CPU time that PostgreSQL, the servers under test and this process have used so far. It counts only
// processes that are still running. Each connection has its own PostgreSQL process, so two readings are comparable only
// if the same connections were open for both. Work returns zero if there is no /proc.
func (l *Server) Work() load.Work {
	before := readOwnTime()
	defer func() { l.reading += readOwnTime() - before }()
	processes, err := procfs.AllProcs()
	if err != nil {
		return load.Work{}
	}
	w := load.Work{Own: before - l.reading}
	for _, process := range processes {
		stat, err := process.Stat()
		switch {
		case err != nil: // it has just ended
		case l.isServer(stat):
			w.Server += coreTime(process)
		case stat.PPID == l.cluster.PID() && !comesAndGoes(process):
			w.Database += coreTime(process)
		}
	}
	return w
}

func readOwnTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for wrong arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// isServer reports whether a process is a server under test, which means any child of this process except PostgreSQL.
func (l *Server) isServer(stat procfs.ProcStat) bool {
	return stat.PPID == os.Getpid() && stat.PID != l.cluster.PID()
}

// ServerMemory returns the resident memory of the servers under test, in bytes. It returns zero if there is no /proc.
func (l *Server) ServerMemory() (resident int) {
	processes, _ := procfs.AllProcs()
	for _, process := range processes {
		if stat, err := process.Stat(); err == nil && l.isServer(stat) {
			resident += stat.ResidentMemory()
		}
	}
	return resident
}

// comesAndGoes reports whether a PostgreSQL process should be left out of the CPU time. Autovacuum workers are left
// out because they can exit between two readings. The checkpointer is left out because its work cannot be attributed
// to one operation.
func comesAndGoes(process procfs.Proc) bool {
	title, err := process.CmdLine()
	if err != nil {
		return true // it has just ended
	}
	name := strings.Join(title, " ")
	return strings.Contains(name, "autovacuum worker") || strings.Contains(name, "checkpointer")
}

// coreTime returns how long a process's threads have run on a core.
func coreTime(process procfs.Proc) (ran time.Duration) {
	threads, err := procfs.AllThreads(process.PID)
	if err != nil {
		return 0
	}
	for _, thread := range threads {
		if used, err := thread.Schedstat(); err == nil {
			ran += time.Duration(used.RunningNanoseconds) //nolint:gosec // less than centuries
		}
	}
	return ran
}
