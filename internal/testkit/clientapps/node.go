package clientapps

import (
	"context"
	"os"
)

// FindNode returns the folder with the programs of the Node.js release that tests use.
func FindNode(ctx context.Context, root string) (string, error) {
	prefix, err := Run(ctx, root, "scripts/conda-packages.sh", "scripts/node", "path")
	return prefix + "/bin", err
}

// buildNode returns a command whose last argument is the app's script.
func buildNode(ctx context.Context, root, dir, runtime string) ([]string, error) {
	modules, err := FindPackages(ctx, root, "npm")
	if err != nil {
		return nil, err
	}
	programs, err := FindNode(ctx, root)
	if err != nil {
		return nil, err
	}
	suite := root + "/tests/packages/conformance"
	script, twin := suite+"/apps/app.js", suite+"/frameworks/express/twin.js"
	command := []string{"env", "NODE_PATH=" + dir + ":" + modules}
	switch runtime {
	case "node/nestjs", "node/twin-prisma":
		// clients/node/lint.sh checks the types.
		_, err = Run(ctx, root, suite+"/frameworks/nestjs/build.sh", dir, "--noCheck")
		if script = dir + "/app/main.js"; runtime != "node/nestjs" {
			script = twin
		}
		return []string{"env", "NODE_PATH=" + dir + "/app:" + dir + "/app/node_modules:" + modules, programs + "/node", script}, err
	case "node/late":
		fastify, err := Run(ctx, root, "scripts/npm-packages.sh", suite+"/frameworks/fastify", "path")
		if err != nil {
			return nil, err
		}
		command[1] += ":" + fastify
		script = suite + "/frameworks/node-late/app.js"
	case "node/twin":
		script = twin
	case "node/express-typeorm":
		command = append(command, "LAYER=typeorm")
		fallthrough
	case "node/express":
		script = suite + "/frameworks/express/app.js"
	}
	return append(command, programs+"/node", script), os.Symlink(root+"/clients/node", dir+"/payonce")
}
