package goroutine

import "sync/atomic"

// Job marks the function of guard.Run. Its result commits by itself, so it must stay out of the transactions around it.
type Job struct{ began Moment }

// Moment orders the beginnings of jobs and transactions.
type Moment int64

// latestJob is no earlier than the beginning of any running job.
var moments, latestJob atomic.Int64

// Now returns a Moment that is later than all others.
func Now() Moment { return Moment(moments.Add(1)) }

// MarkJob calls the function of a job.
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
