package docs_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// readChineseProse returns the Chinese pages without their code.
func readChineseProse(t *testing.T, all map[string]string) map[string]string {
	t.Helper()
	prose := map[string]string{}
	for path, page := range all {
		if strings.HasSuffix(path, ".zh-CN.md") {
			prose[path] = inline.ReplaceAllString(fences.ReplaceAllString(page, ""), "")
		}
	}
	require.NotEmpty(t, prose)
	return prose
}

// A Chinese page links to an English one only if that is its own original, or if the target has no translation.
func TestChinesePagesLinkToChinesePages(t *testing.T) {
	t.Parallel()
	all := pages(t)
	for path, page := range readChineseProse(t, all) {
		for line := range strings.Lines(page) {
			for _, link := range links.FindAllStringSubmatch(strings.TrimSuffix(line, "\n"), -1) {
				file, anchor, _ := strings.Cut(link[1]+link[2], "#")
				target := filepath.Join(filepath.Dir(path), file)
				name := strings.TrimSuffix(target, ".md")
				translation, isTranslated := all[name+".zh-CN.md"]
				if slices.Contains(quickStarts, strings.TrimPrefix(name, "../")) && anchor != "" {
					isTranslated = anchors(translation)[anchor]
				}
				assert.False(t, isTranslated && name+".zh-CN.md" != path, "%s links to the English %s", path, target)
			}
		}
		assert.Empty(t, regexp.MustCompile(`\.zh-CN\.md[^)]*\)（英文`).FindAllString(page, -1), path)
	}
}

// Each term has one Chinese name, which is also the console's.
func TestChineseTerms(t *testing.T) {
	t.Parallel()
	otherNames := map[string]string{
		"守卫":    `幂等保护|\p{Han} guard\b|\bguard \p{Han}`, // the guard
		"查单任务":  `核对程序|对账程序|对账任务`,                       // the reconciler
		"拒付":    `争议`,                                   // a dispute
		"扣款":    `(?:这笔|这类|发起)收款`,                       // a charge
		"通知":    `渠道回调|回调通知`,                            // a provider's webhook
		"账单":    `对账单`,                                  // a statement
		"客服":    `员工`,                                   // staff
		"待处理事项": `工单|案件`,                                // a case
	}
	for path, page := range readChineseProse(t, pages(t)) {
		page = regexp.MustCompile(`<a id="[^"]*">`).ReplaceAllString(page, "")
		for name, others := range otherNames {
			assert.Empty(t, regexp.MustCompile(others).FindAllString(page, -1), "%s: write %s", path, name)
		}
	}
}
