package benchdb

import (
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/payonce/payonce/bench/internal/load"
)

// Work returns the CPU time that PostgreSQL, the handlers and this process have used so far. Processes that have exited
// are not counted, so the same connections must be open at two readings that are compared. It returns zero if there is
// no /proc.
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
			ran, _ := coreTime(process)
			w.Server += ran
		case stat.PPID == l.cluster.PID() && !comesAndGoes(process):
			ran, waited := coreTime(process)
			w.Database, w.Waited = w.Database+ran, w.Waited+waited
		}
	}
	return w
}

func readOwnTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for wrong arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// isServer reports whether the benchmark started the process and it is not PostgreSQL.
func (l *Server) isServer(stat procfs.ProcStat) bool {
	return stat.PPID == os.Getpid() && stat.PID != l.cluster.PID()
}

// ServerMemory is the resident memory of the servers under test, in bytes. Zero without /proc.
func (l *Server) ServerMemory() (resident int) {
	processes, _ := procfs.AllProcs()
	for _, process := range processes {
		if stat, err := process.Stat(); err == nil && l.isServer(stat) {
			resident += stat.ResidentMemory()
		}
	}
	return resident
}

// comesAndGoes reports whether a process is a PostgreSQL background process whose CPU time should not be counted.
// Autovacuum workers exit at any time, which would remove their time from the sum, and the checkpointer writes the
// pages of all operations together.
func comesAndGoes(process procfs.Proc) bool {
	title, err := process.CmdLine()
	if err != nil {
		return true // it has just ended
	}
	name := strings.Join(title, " ")
	return strings.Contains(name, "autovacuum worker") || strings.Contains(name, "checkpointer")
}

// coreTime returns how long a process's threads have run on a core, and how long they were runnable but waited for one.
func coreTime(process procfs.Proc) (ran, waited time.Duration) {
	threads, err := procfs.AllThreads(process.PID)
	if err != nil {
		return 0, 0
	}
	for _, thread := range threads {
		if used, err := thread.Schedstat(); err == nil {
			ran += time.Duration(used.RunningNanoseconds)    //nolint:gosec // less than centuries
			waited += time.Duration(used.WaitingNanoseconds) //nolint:gosec // less than centuries
		}
	}
	return ran, waited
}
