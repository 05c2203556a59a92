package wechat

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyWeChatPaysOwnDomainHasADefaultBackup(t *testing.T) {
	t.Parallel()
	for base, want := range map[string]string{
		"": "https://api2.mch.weixin.qq.com", "https://api.mch.weixin.qq.com/": "https://api2.mch.weixin.qq.com", "https://proxy.example": "",
	} {
		require.Equal(t, want, Config{BaseURL: base}.backupURL(), base)
	}
	_, err := Config{BackupURL: "backup.example"}.newHTTPClient()
	require.ErrorContains(t, err, "the backup URL")
}
