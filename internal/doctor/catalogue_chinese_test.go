package doctor

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryFindingOfTheConsoleIsInChineseWithTheSameCommands(t *testing.T) {
	t.Parallel()
	commands := regexp.MustCompile("`[^`]+`")
	for _, code := range Codes() {
		if code == AccountMissing || strings.HasPrefix(string(code), "provider_") {
			continue
		}
		finding := code.newFinding("")
		translation := finding.InChinese()
		require.NotNil(t, translation, "add %s to catalogue_chinese.go", code)
		require.ElementsMatch(t, commands.FindAllString(finding.Why+finding.Do, -1), commands.FindAllString(translation.Why+translation.Do, -1), code)
	}
}
