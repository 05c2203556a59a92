package benchdb

import (
	"fmt"

	"github.com/prometheus/procfs"
)

// CPUTime is the total and the stolen CPU time since boot, in seconds.
type CPUTime struct{ all, stolen float64 }

// ReadCPUTime is zero where there is no /proc/stat.
func ReadCPUTime() CPUTime {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return CPUTime{}
	}
	stat, err := fs.Stat()
	if err != nil {
		return CPUTime{}
	}
	t := stat.CPUTotal
	return CPUTime{t.User + t.Nice + t.System + t.Idle + t.Iowait + t.IRQ + t.SoftIRQ + t.Steal, t.Steal}
}

// StolenSince formats the share of CPU time that the hypervisor gave to other virtual machines since the earlier
// reading.
func (t CPUTime) StolenSince(before CPUTime) string {
	if t.all <= before.all {
		return "unknown"
	}
	return fmt.Sprintf("%.1f %% of the cores' time", 100*(t.stolen-before.stolen)/(t.all-before.all))
}
