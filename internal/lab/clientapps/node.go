package clientapps

import (
	"context"
	"os"
)

func buildNode(ctx context.Context, root, dir, _ string) ([]string, error) {
	modules, err := FindPackages(ctx, root, "npm")
	if err != nil {
		return nil, err
	}
	return []string{"env", "NODE_PATH=" + dir + ":" + modules, "node", root + "/clients/conformance/apps/app.js"}, os.Symlink(root+"/clients/node", dir+"/payonce")
}
