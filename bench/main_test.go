//go:build slow

package main

import (
	"os"
	"testing"
)

// The HTTP experiment starts its own program again, which is the tests' here.
func TestMain(m *testing.M) {
	if os.Getenv(databaseVariable) != "" {
		main()
		return
	}
	os.Exit(m.Run())
}
