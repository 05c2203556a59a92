package goroutine

import "sync/atomic"

// Job records that a goroutine is running the function passed to guard.Run (see MarkJob). If a handler starts a job,
// the job must not use the handler's transaction. That transaction could roll back after the job's result has
// committed.
type Job struct{ began Moment }

// Moment is a counter value that tells in which order jobs and transactions began.
type Moment int64

// latestJob is the Moment at which the most recent job began.
var moments, latestJob atomic.Int64

// Now returns a Moment that is later than all others.
func Now() Moment { return Moment(moments.Add(1)) }

// MarkJob calls the given function, and records meanwhile that the current goroutine is running a job.
func MarkJob(began Moment, work func()) {
	for latest := latestJob.Load(); latest < int64(began) && !latestJob.CompareAndSwap(latest, int64(began)); {
		latest = latestJob.Load()
	}
	Mark(&Job{began}, work)
}

// IsInJobSince reports whether this goroutine is running a job that began after a moment.
func IsInJobSince(moment Moment) bool {
	if latestJob.Load() < int64(moment) {
		return false
	}
	jobs := ListMarks[*Job]()
	return jobs != nil && jobs[0].began > moment
}
