package clientapps

import (
	"context"
	"fmt"
	"os"
	"strings"
)

// FindPython returns the virtual environment with the Python libraries from PyPI.
func FindPython(ctx context.Context, root string) (string, error) {
	path, err := Run(ctx, root, "clients/python/install-needs.sh", "path")
	if err == nil {
		_, err = os.Stat(path + "/complete")
	}
	if err != nil {
		return "", fmt.Errorf("run scripts/install-test-needs.sh first: %w", err)
	}
	return path, nil
}

// buildPython returns the command of a Python app. runtime has the form PYTHON[/APP][@FOLDER]. PYTHON is "python" or
// "debian-python", and APP names a tutorial app. FOLDER is a folder in the virtual environment that holds older
// versions of libraries. It is added to PYTHONPATH.
func buildPython(ctx context.Context, root, _, runtime string) ([]string, error) {
	venv, err := FindPython(ctx, root)
	runtime, older, _ := strings.Cut(runtime, "@")
	language, app, _ := strings.Cut(runtime, "/")
	python := venv + "/bin/python3"
	if language == "debian-python" {
		python = "/usr/bin/python3"
	}
	folder, server := "frameworks/"+app, []string{"-m", "uvicorn", "--log-level", "warning", "main:app"}
	switch app {
	case "":
		folder, server[len(server)-1] = "apps", "app:app"
	case "drf":
		folder = "frameworks/django"
	case "django":
		server = []string{"-c", "import main, os, waitress; waitress.serve(main.app, host='127.0.0.1', " +
			"port=os.environ['PORT'], threads=os.environ.get('POOL_SIZE', 16))"}
	}
	suite := root + "/" + suiteFolder
	// The previous release's app imports a module from that release's examples.
	path := []string{suite + "/" + folder, root + "/clients/python", root + "/examples/middleware/fastapi"}
	if older != "" {
		path = append(path, venv+"/"+older)
	}
	return append([]string{"env", "PYTHONPATH=" + strings.Join(path, ":"), python, "-B"}, server...), err
}
