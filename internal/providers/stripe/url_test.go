package stripe

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestURLIsWrittenInASCII(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]string{
		"https://Bücher.example:8443/dänke?q=é#谢":                "https://xn--bcher-kva.example:8443/d%C3%A4nke?q=%C3%A9#%E8%B0%A2",
		"https://Shop.example/a%20b?id={CHECKOUT_SESSION_ID}#/x": "https://Shop.example/a%20b?id={CHECKOUT_SESSION_ID}#/x",
		"shop://paid/é": "shop://paid/%C3%A9",
	} {
		require.Equal(t, want, *encodeURL(address))
	}
	require.Nil(t, encodeURL(""))
}
