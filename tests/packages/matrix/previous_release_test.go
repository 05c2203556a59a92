//go:build matrix && nightly && unix

package matrix_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPreviousRelease runs the previous release's own apps with the current SQL, and with retries at the current apps.
func TestPreviousRelease(t *testing.T) {
	now, before := current.readExpectations(t), previous.readExpectations(t)
	count := runMatrix(t, deployment{previous, current}, func(c cell, got result) string {
		if !before.find(c).allows(got) && !now.find(c).allows(got) {
			return fmt.Sprint("alone, the release got ", before.find(c))
		}
		return ""
	})
	require.Positive(t, count, "no cell ran")
}
