package merchants

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/payonce/payonce/internal/config/textfile"
)

// maxFile limits the size of the merchants file. It is enough for about 15,000 merchants with all four providers.
const maxFile = 16 << 20

// entry is one YAML key of the merchants file, with its value. Errors about an entry never quote the value, which may
// be a secret.
type entry struct {
	key, path string
	line      int
	value     *yaml.Node
}

func (e entry) errorf(format string, args ...any) error {
	return fmt.Errorf("line %d: %.200s: %w", e.line, cmp.Or(e.path, "top level"), fmt.Errorf(format, args...))
}

// readFile returns the entries under "merchants".
func readFile(path string) ([]entry, error) {
	file, err := os.Open(path) //nolint:gosec // the operator names the file
	if err != nil {
		return nil, errors.Unwrap(err) // the caller adds the path
	}
	defer func() { _ = file.Close() }()
	content, err := textfile.ReadAtMost(file, maxFile)
	if err != nil {
		return nil, err
	}
	if content, err = textfile.DecodeSettings(content); err != nil {
		return nil, err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(content))
	var documents []entry
	for {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, textfile.ExplainYAML(content, err)
		}
		if root := document.Content[0]; root.Tag != "!!null" {
			documents = append(documents, entry{line: root.Line, value: root})
		}
	}
	// Refuse an empty file, because a text editor may have truncated it and not yet written the new content.
	empty := errors.New("line 1: the file lists no merchants; if that is intended, write merchants: {}")
	if len(documents) == 0 {
		return nil, empty
	}
	if len(documents) > 1 {
		return nil, documents[1].errorf("a second YAML document; list all merchants in one")
	}
	top, err := documents[0].entries("merchants")
	if err != nil {
		return nil, err
	}
	if len(top) == 0 || top[0].value.Tag == "!!null" {
		return nil, empty
	}
	return top[0].entries()
}

// entries reads a mapping in file order, with anchors and merge keys resolved. If a list of known keys is given, any
// other key is an error.
func (e entry) entries(known ...string) ([]entry, error) {
	if e.value.Kind != yaml.MappingNode && e.value.Tag != "!!null" {
		return nil, e.errorf("expected a mapping of the form key: value")
	}
	child := func(key string, line int) entry {
		return entry{key: key, path: strings.TrimPrefix(e.path+"."+key, "."), line: line}
	}
	lines := map[string]int{}
	for pair := range slices.Chunk(e.value.Content, 2) {
		key := pair[0]
		if first, duplicate := lines[key.Value]; duplicate {
			return nil, child(key.Value, key.Line).errorf("already defined in line %d", first)
		}
		if key.Tag == "!!null" {
			key.Tag = "!!str" // the decoder would drop a null key
		}
		lines[key.Value] = key.Line
	}
	var values map[string]yaml.Node
	if e.value.Decode(&values) != nil {
		return nil, e.errorf("expected a mapping with plain keys")
	}
	var found []entry
	for key, value := range values {
		one := child(key, cmp.Or(lines[key], value.Line))
		one.value = cmp.Or(value.Alias, &value)
		found = append(found, one)
	}
	slices.SortFunc(found, func(a, b entry) int { return cmp.Or(a.line-b.line, cmp.Compare(a.key, b.key)) })
	for _, one := range found {
		if strings.ContainsRune(one.key+one.value.Value, utf8.RuneError) {
			return nil, one.errorf("not UTF-8; save the file as UTF-8")
		}
		if len(known) > 0 && !slices.Contains(known, one.key) {
			// YAML reads "name:value" without a space as one key. Cut the value off, because it may be a secret.
			key, _, _ := strings.Cut(one.key, ":")
			return nil, child(key, one.line).errorf("unknown key; expected one of %s, each followed by a colon and a space", strings.Join(known, ", "))
		}
	}
	return found, nil
}

// text reads a value as it is written, so that an unquoted number keeps all its digits.
func (e entry) text() (string, error) {
	if e.value.Kind != yaml.ScalarNode {
		return "", e.errorf("expected a single value")
	}
	if e.value.Tag == "!!null" {
		return "", nil
	}
	return e.value.Value, nil
}

// settings reads a mapping of single values. The paths in *_file keys are relative to dir.
func (e entry) settings(dir string, known ...string) (map[string]string, error) {
	entries, err := e.entries(known...)
	if err != nil {
		return nil, err
	}
	values := make(map[string]string, len(entries))
	for _, one := range entries {
		value, err := one.text()
		if err != nil {
			return nil, err
		}
		if strings.HasSuffix(one.key, fileSuffix) && value != "" {
			if value = strings.ReplaceAll(value, `\`, "/"); !filepath.IsAbs(value) {
				value = filepath.Join(dir, value)
			}
			if _, err := os.Stat(value); err != nil {
				return nil, one.errorf("%w (paths are relative to the merchants file)", errors.Unwrap(err))
			}
		}
		values[one.key] = value
	}
	return values, nil
}

// nameFile adds the merchants file's path to an error, unless the setting holds the file's content, with its secrets.
func nameFile(path string, err error) error {
	if strings.ContainsAny(path, "\n{") {
		return fmt.Errorf("--merchants: %w (the setting must be a path, not the file's content)", err)
	}
	return fmt.Errorf("%s: %w", path, err)
}
