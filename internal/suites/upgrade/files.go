// Package upgrade shows that an upgrade keeps what was promised: the data of a
// released version, and the programs that were written against it.
package upgrade

import (
	"fmt"
	"io/fs"
	"testing/fstest"
)

// Copy copies files, so that a test can make a later version of them.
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
