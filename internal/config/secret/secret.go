// Package secret reads a secret from a variable, or from a file that a variable names. A file keeps the
// secret out of process lists, `docker inspect` and crash reports.
package secret

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/payonce/payonce/internal/config/textfile"
)

// FileSuffix marks a variable that holds the path of a secret's file.
const FileSuffix = "_FILE"

// maxFile is the maximum size of a secret's file, in bytes. A private key needs only a few thousand.
const maxFile = 64 << 10

// Read returns the value of the variable NAME. If NAME_FILE is set instead, Read returns the content of the file at
// that path. Both lose their surrounding white space. given reports whether either variable is non-empty. Errors never
// contain the secret.
func Read(env func(name string) string, name string) (value string, given bool, err error) {
	return ReadEither(env, name, name+FileSuffix)
}

// ReadEither is Read with an explicit name for the setting that holds the path.
func ReadEither(env func(name string) string, name, pathName string) (value string, given bool, err error) {
	value, path := strings.TrimSpace(env(name)), strings.TrimSpace(env(pathName))
	switch {
	case value != "" && path != "":
		return "", true, fmt.Errorf("%s and %s are both set: unset one of them", name, pathName)
	case path == "":
		return value, value != "", nil
	}
	if value, err = readFile(path); err != nil {
		return "", true, fmt.Errorf("%s: %w", pathName, HidePath(err))
	}
	return value, true, nil
}

// HidePath removes the path from a file's error, because a setting that names a file may hold the secret by mistake.
func HidePath(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("cannot %s the file: %w (the setting must be a path, not the file's content)",
			failed.Op, failed.Err)
	}
	return err
}

func readFile(path string) (string, error) {
	file, err := os.Open(path) //nolint:gosec // the operator names the file
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	content, err := textfile.ReadAtMost(file, maxFile)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	if content, err = textfile.Decode(content); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	value := strings.TrimSpace(string(content))
	if value == "" {
		return "", errors.New(path + " is empty")
	}
	return value, nil
}
