// Package upgrade tests backward compatibility: after an upgrade, the data of every release must still be
// readable, and programs written against the last release must still work.
package upgrade

import (
	"fmt"
	"io/fs"
	"testing/fstest"
)

// Copy returns an in-memory copy of the files, which a test can edit to imitate a later version.
func Copy(from fs.FS) fstest.MapFS {
	files := fstest.MapFS{}
	err := fs.WalkDir(from, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		body, err := fs.ReadFile(from, path)
		files[path] = &fstest.MapFile{Data: body}
		return err
	})
	if err != nil {
		panic(fmt.Sprintf("read files that are in the program: %v", err))
	}
	return files
}
