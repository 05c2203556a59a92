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

// buildPython returns the command of a Python app. runtime has the form python[/APP][@FOLDER]. APP names a tutorial
// app. FOLDER is a folder in the virtual environment that holds older versions of libraries. It is added to PYTHONPATH.
func buildPython(ctx context.Context, root, _, runtime string) ([]string, error) {
	venv, err := FindPython(ctx, root)
	runtime, older, _ := strings.Cut(runtime, "@")
	_, app, _ := strings.Cut(runtime, "/")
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
	path := []string{suite + "/" + folder, root + "/clients/python"}
	if older != "" {
		path = append(path, venv+"/"+older)
	}
	python := []string{"env", "PYTHONPATH=" + strings.Join(path, ":"), venv + "/bin/python3", "-B"}
	return append(python, server...), err
}
