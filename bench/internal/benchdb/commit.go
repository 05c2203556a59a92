package benchdb

import (
	"context"
	"os/exec"
	"strings"
)

// ReadCommit names the checked-out commit, with "-modified" if its Go or SQL files were edited.
func ReadCommit(ctx context.Context) string {
	output, err := exec.CommandContext(ctx, "git", "rev-parse", "--short=7", "HEAD").Output()
	if err != nil {
		return "unknown"
	}
	commit := strings.TrimSpace(string(output))
	if exec.CommandContext(ctx, "git", "diff", "--quiet", "HEAD", "--", ":/*.go", ":/*.sql").Run() != nil {
		return commit + "-modified"
	}
	return commit
}
