package clientapps

import (
	"context"
	"strings"
)

func buildGo(ctx context.Context, root, dir, runtime string) ([]string, error) {
	source := root + "/" + suiteFolder + "/apps/go"
	if framework, ok := strings.CutPrefix(runtime, "go/"); ok {
		source = root + "/" + suiteFolder + "/frameworks/go/" + framework
	}
	_, err := Run(ctx, source, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", dir+"/app", ".")
	return []string{dir + "/app"}, err
}
