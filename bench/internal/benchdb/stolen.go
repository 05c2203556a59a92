package benchdb

import (
	"fmt"

	"github.com/prometheus/procfs"
)

// CPUTime holds the CPU time of all cores since boot, and the part of it that the hypervisor gave to other virtual
// machines (steal time). Both are in seconds.
type CPUTime struct{ all, stolen float64 }

// ReadCPUTime reads /proc/stat. It returns zero if that file is not available.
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
