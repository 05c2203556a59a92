package reference_test

import (
	"iter"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"
)

// node is a part of openapi.yaml. Unlike a decoded map, it keeps the file's order. A missing part is an empty node.
type node struct {
	*yaml.Node
	root *yaml.Node
}

func readDocument(t *testing.T) node {
	t.Helper()
	text, err := os.ReadFile("../../internal/api/openapi.yaml")
	require.NoError(t, err)
	var file yaml.Node
	require.NoError(t, yaml.Unmarshal(text, &file))
	return node{file.Content[0], file.Content[0]}
}

func (n node) exists() bool { return n.Kind != 0 }

func (n node) entries() iter.Seq2[string, node] {
	return func(yield func(string, node) bool) {
		for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
			if !yield(n.Content[i].Value, node{n.Content[i+1], n.root}) {
				return
			}
		}
	}
}

// own returns the value of a key, without following a $ref.
func (n node) own(key string) node {
	for name, value := range n.entries() {
		if name == key {
			return value
		}
	}
	return node{new(yaml.Node), n.root}
}

// get follows a path of keys. A key that a node lacks is looked up in the target of its $ref.
func (n node) get(path ...string) node {
	for _, key := range path {
		if ref := n.own("$ref"); ref.exists() && !n.own(key).exists() {
			n = node{n.root, n.root}.get(append(strings.Split(ref.Value, "/")[1:], key)...)
		} else {
			n = n.own(key)
		}
	}
	return n
}

// refName returns the name of the component that the node refers to, if any.
func (n node) refName() string {
	ref := n.own("$ref").Value
	return ref[strings.LastIndex(ref, "/")+1:]
}

func (n node) items() (items []node) {
	for _, item := range n.Content {
		items = append(items, node{item, n.root})
	}
	return items
}

// values returns a scalar's value, or the values of a sequence.
func (n node) values() (values []string) {
	if n.Kind == yaml.ScalarNode {
		return []string{n.Value}
	}
	for _, item := range n.Content {
		values = append(values, item.Value)
	}
	return values
}
