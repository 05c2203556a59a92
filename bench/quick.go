package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
)

// quickScale makes the whole suite run in a few minutes.
const quickScale = 0.1

func newQuick() *cobra.Command {
	o := runOptions{scale: quickScale, keys: 1e6, capacity: 20, quick: true}
	cmd := &cobra.Command{
		Use:   "quick",
		Short: "Run the experiments in a few minutes, and fail on a wrong result or on SQL that has become slower",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return o.check(cmd.Context(), cmd.OutOrStdout()) },
	}
	o.flags(cmd)
	return cmd
}

// check runs the experiments, and fails if one of them gets a wrong response. It also fails if the guard's cost for a
// workload has grown by more than a tenth since the stored run. The cost is a ratio of PostgreSQL's CPU
// instructions: those for the guard, divided by those for the cheapest SQL that could do the same job. Measured
// durations never cause a failure.
func (o *runOptions) check(ctx context.Context, out io.Writer) error {
	result, err := o.run(ctx, out)
	if err != nil {
		return err
	}
	if err := checkInstructions(ctx, result); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "quick: all results of %d experiments were correct, in %s\n", len(result.Parts), result.Took)
	return err
}
