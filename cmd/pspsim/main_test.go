package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExportsSurviveTheShell(t *testing.T) {
	t.Parallel()
	const value = "it's $HOME\n`id` \\"
	var script strings.Builder
	require.NoError(t, printExports(&script, map[string]string{"PAYONCE_KEY": value}))
	got, err := exec.CommandContext(t.Context(), "sh", "-c", script.String()+`printf %s "$PAYONCE_KEY"`).Output()
	require.NoError(t, err)
	require.Equal(t, value, string(got))
}
