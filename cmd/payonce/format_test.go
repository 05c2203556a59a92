package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFormatAliases(t *testing.T) {
	t.Setenv("PAYONCE_FORMAT", "csv")
	for _, c := range []struct{ line, flag, want, failure string }{
		{line: "statement show --json", flag: "format", want: "json"},
		{line: "statement show --json=false", flag: "format", want: "csv"},
		{line: "statement log --csv", flag: "format", want: "csv"},
		{line: "orders list --format json", flag: "json", want: "true"},
		{line: "orders list --format csv", flag: "csv", want: "true"},
		{line: "orders list --format text", flag: "json", want: "false"},
		{line: "orders list", flag: "csv", want: "false"},
		{line: "doctor", flag: "format", want: "text"},
		{line: "doctor --format csv", failure: "--format must be text or json"},
		{line: "statement show --json --csv", failure: "only one"},
		{line: "orders list --json --format csv", failure: "only one"},
	} {
		root := newRoot()
		cmd, args, err := root.Find(strings.Fields(c.line))
		require.NoError(t, err, c.line)
		require.NoError(t, cmd.ParseFlags(args), c.line)
		err = root.PersistentPreRunE(cmd, nil)
		if c.failure != "" {
			require.ErrorContains(t, err, c.failure, c.line)
			continue
		}
		require.NoError(t, err, c.line)
		require.Equal(t, c.want, cmd.Flag(c.flag).Value.String(), c.line)
	}
}

func TestHelpShowsTheSecondPaymentDefault(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"dev": "refund", "serve": "case"} {
		cmd, _, err := newRoot().Find([]string{name})
		require.NoError(t, err)
		require.Equal(t, want, cmd.Flag("second-payment").DefValue, name)
		require.Equal(t, want, cmd.Flag("second-payment").Value.String(), name)
	}
}
