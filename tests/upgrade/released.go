package upgrade

import (
	"cmp"
	"compress/gzip"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Release is a released version.
type Release struct {
	Commit string
	Schema int
	// Revision is that of the payment functions. It tells releases with the same schema version apart.
	Revision int
}

// Releases lists the released versions, oldest first.
var Releases = []Release{
	{Commit: "b4d9b509b5f6905448aed9d93ae8b8b4f673d336", Schema: 3},
	{Commit: "c2cc03c442d0bed3d216122b59bafd5679818f30", Schema: 7},
	{Commit: "4e63e1b532e249a0b38486a5bb679c3c1f859e85", Schema: 12},
	{Commit: "f9bf0018b0aebea6b6e04cc3c412a30322efa765", Schema: 18},
	{Commit: "3eff043c61cd5942548f9318bb8c63dfb3850b84", Schema: 26},
	{Commit: "226500bcf6b7d74a7f352b51ac6703b5e4ae3668", Schema: 27},
	{Commit: "687f9d1008b7ee7712fed9dd793ee70b11d85074", Schema: 29},
	{Commit: "91e15ee46b95e02e03fe505e02fec3f379168c33", Schema: 32},
	{Commit: "242350813508cf39ba65300baeff8d3d0331fde1", Schema: 36},
	{Commit: "7fd44f9ee7a9acab84a90947930065aad58caf77", Schema: 36, Revision: 1},
	{Commit: "dc7b307c0fe7443225291c14fcf6283cdb652ac6", Schema: 36, Revision: 2},
	{Commit: "b7cd4617208817b6b69d2a952948f4dc26401a88", Schema: 43, Revision: 3},
}

//go:embed testdata/*.gz
var records embed.FS

// Name identifies the release in file and test names, as in schema32 or schema36r1.
func (r Release) Name() string {
	if r.Revision == 0 {
		return fmt.Sprint("schema", r.Schema)
	}
	return fmt.Sprintf("schema%dr%d", r.Schema, r.Revision)
}

func (r Release) file(extension string) string {
	return "testdata/" + r.Name() + "." + extension + ".gz"
}

// ReadRecord returns the release's database dump ("sql"), or its clients' requests with their responses ("json").
func (r Release) ReadRecord(extension string) ([]byte, error) {
	return readCompressed(r.file(extension))
}

func readCompressed(name string) ([]byte, error) {
	compressed, err := records.Open(name)
	if err != nil {
		return nil, err
	}
	content, err := gzip.NewReader(compressed)
	if err != nil {
		return nil, fmt.Errorf("decompress %s: %w", name, err)
	}
	return io.ReadAll(content)
}

// Restore loads the release's dump into an empty database.
func (r Release) Restore(ctx context.Context, conn *pgx.Conn) error {
	dump, err := r.ReadRecord("sql")
	if err == nil {
		_, err = conn.Exec(ctx, string(dump))
	}
	if err != nil {
		return fmt.Errorf("restore the dump of %s: %w", r.Name(), err)
	}
	return nil
}

// Build compiles the release's programs and returns their folder, which is cached. Go must be installed, and the
// working directory must be inside a git clone that has the release's commit.
func (r Release) Build(ctx context.Context) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find a folder for the released version: %w", err)
	}
	dir := filepath.Join(cmp.Or(os.Getenv("PAYONCE_CACHE_DIR"), filepath.Join(cache, "payonce")), "released-"+r.Commit[:12])
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil { //nolint:gosec // no secret
		return "", fmt.Errorf("make a folder for the released version: %w", err)
	}
	building, err := os.MkdirTemp(filepath.Dir(dir), "building-")
	if err != nil {
		return "", fmt.Errorf("make a folder for the released version: %w", err)
	}
	err = r.build(ctx, building)
	if err == nil {
		err = os.Rename(building, dir)
	}
	if _, there := os.Stat(dir); there == nil {
		err = nil // another process finished the same build first
	}
	return dir, errors.Join(err, os.RemoveAll(building))
}

func (r Release) build(ctx context.Context, dir string) error {
	root, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return fmt.Errorf("find the repository: %w", err)
	}
	archive := filepath.Join(dir, "sources.tar")
	for _, step := range [][]string{
		{"git", "-C", strings.TrimSpace(string(root)), "archive", "--prefix", "sources/", "--output", archive, r.Commit},
		{"tar", "-x", "-f", archive, "-C", dir},
		{"go", "-C", filepath.Join(dir, "sources"), "build", "-buildvcs=false", "-ldflags=-w", "-o", dir + string(filepath.Separator), "./cmd/..."},
	} {
		output, err := exec.CommandContext(ctx, step[0], step[1:]...).CombinedOutput() //nolint:gosec // our own arguments
		if err != nil {
			return fmt.Errorf("build the released version (a shallow clone lacks its commit: git fetch --unshallow): %w\n%s", err, output)
		}
	}
	return nil
}
