package clientapps

import "context"

func buildPython(ctx context.Context, root, _, runtime string) (command []string, err error) {
	prefix := "/usr"
	if runtime == "python" {
		prefix, err = FindPackages(ctx, root, "conda")
	}
	return []string{
		"env", "PYTHONPATH=" + root + "/clients/conformance/apps:" + root + "/clients/python:" + root + "/examples/middleware/fastapi",
		prefix + "/bin/python3", "-B", "-m", "uvicorn", "--log-level", "warning", "app:app",
	}, err
}
