//go:build matrix && unix

package matrix_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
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

// TestMatrix holds the current packages to expected.txt, which may allow no harm that the previous release did not.
func TestMatrixExpectsNoWorseThanThePreviousRelease(t *testing.T) {
	now, before := current.readExpectations(t), previous.readExpectations(t)
	for _, app := range apps {
		for _, f := range listFaults() {
			for _, c := range f.listCells(app, current) {
				for _, got := range now.find(c).results {
					assert.True(t, before.find(c).allowsAsBad(got), "%s: %s is worse than %s", c, got, before.find(c))
				}
			}
		}
	}
}

// allowsAsBad reports whether an expected result has all the harms of got, and at least as many charges.
func (e expectation) allowsAsBad(got result) bool {
	return slices.ContainsFunc(e.results, func(r result) bool { return !got.isWorseThan(r) && got.charges <= r.charges })
}
