//go:build matrix && unix

package matrix_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
)

// listHarms names what is bad about a result. A result is worse than another if it has a harm that the other lacks.
func (r result) listHarms() (harms []string) {
	for harm, applies := range map[string]bool{
		"repeated-call":  r.calls > 1,
		"double-charge":  r.charges > 1,
		"no-order":       r.charges > 0 && r.orders == 0,
		"unpaid-order":   r.orders > r.charges,
		"never-finishes": r.response != done,
	} {
		if applies {
			harms = append(harms, harm)
		}
	}
	return harms
}

func (r result) isWorseThan(other result) bool {
	return slices.ContainsFunc(r.listHarms(), func(harm string) bool {
		return !slices.Contains(other.listHarms(), harm)
	})
}

// TestReleases runs each release twice. With its own SQL, it must do no better than expected.txt, to which TestMatrix
// holds the current packages. With the current SQL, and with retries at the current package, it must do no worse.
func TestReleases(t *testing.T) {
	expected, known := readExpectations(t), readRules(t, "releases.txt")
	for _, old := range releases {
		findNote := func(c cell) string {
			name := old.name + "/" + c.String()
			if i := slices.IndexFunc(known, func(r rule) bool { return r.cells.MatchString(name) }); i >= 0 {
				return known[i].text
			}
			return ""
		}
		var alone sync.Map
		t.Run(old.name, func(t *testing.T) {
			t.Run("alone", func(t *testing.T) {
				runMatrix(t, deployment{old, old}, func(c cell, got result) string {
					alone.Store(c, got)
					return compareWithRelease(expected.find(c), got, findNote(c))
				})
			})
			t.Run("mixed", func(t *testing.T) {
				runMatrix(t, deployment{old, current}, func(c cell, got result) string {
					before, hasRun := alone.Load(c)
					if !hasRun {
						return "there is no result of the release alone to compare with"
					}
					if got.isWorseThan(before.(result)) && !expected.find(c).allows(got) {
						return fmt.Sprint("alone, the release got ", before)
					}
					return ""
				})
			})
		})
	}
}

// compareWithRelease judges a release's result. note is what releases.txt says of the cell.
func compareWithRelease(want expectation, got result, note string) string {
	isWorse := func(r result) bool { return r.isWorseThan(got) }
	switch {
	case note == "conflict":
	case note != "" && !slices.Contains(got.listHarms(), note):
		return "the matrix no longer finds " + note
	case !want.allows(got) && slices.ContainsFunc(want.results, isWorse):
		return fmt.Sprint("the current package does worse: ", want)
	}
	return ""
}
