package clientapps

import "context"

func buildGo(ctx context.Context, root, dir, _ string) ([]string, error) {
	_, err := Run(ctx, root+"/clients/conformance/apps/go", "go", "build", "-buildvcs=false", "-o", dir+"/app", ".")
	return []string{dir + "/app"}, err
}
