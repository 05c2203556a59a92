package proxy

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func readPage(t *testing.T, path string) string {
	t.Helper()
	page, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(page)
}

// The table in docs/proxy.md matches the table in the code.
func TestDocumentedEnds(t *testing.T) {
	t.Parallel()
	row := regexp.MustCompile("(?m)^\\| `([^|]+)` \\| (store|release|in_doubt) \\|")
	documented := map[string]Action{}
	for _, cells := range row.FindAllStringSubmatch(readPage(t, "../../docs/proxy.md"), -1) {
		for name := range strings.SplitSeq(cells[1], "`, `") {
			documented[name] = Action(cells[2])
		}
	}
	decides := map[string]Action{}
	for _, each := range ends {
		decides[each.name] = each.action
	}
	maps.Copy(decides, brokenEnds)
	require.Equal(t, decides, documented)
}

// Every setting of a routes file is documented, and the example file is valid.
func TestDocumentedRoutes(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile("../../deploy/proxy/routes.yaml")
	require.NoError(t, err)
	config, err := ParseConfig(content)
	require.NoError(t, err)
	require.NotEmpty(t, config.Routes)
	page := readPage(t, "../../docs/reference/proxy.md")
	for _, settings := range []any{Config{}, Route{}, Rule{}} {
		for field := range reflect.TypeOf(settings).Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("yaml"), ","); name != "" && name != "-" {
				require.Contains(t, page, "| `"+name+"` |")
			}
		}
	}
}
