package cli

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

func newHealthcheck() *cobra.Command {
	var within time.Duration
	cmd := &cobra.Command{
		Use:   "healthcheck [URL]",
		Short: "Check a server's health, where there is no curl",
		Long: `Sends GET to URL, http://127.0.0.1:8080/readyz unless given, and ends with exit
code 0 when the response is 2xx and with 1 otherwise. /readyz checks the database
too, /healthz only that the server runs. On a loopback address it accepts any
certificate.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			url := "http://127.0.0.1:8080/readyz"
			if len(args) == 1 {
				url = args[0]
			}
			if within <= 0 {
				return fmt.Errorf("--within is %s, but must be above 0", within)
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), within)
			defer cancel()
			return healthcheck(ctx, url)
		},
	}
	cmd.Flags().DurationVar(&within, "within", 3*time.Second, "request timeout")
	return cmd
}

func healthcheck(ctx context.Context, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return fmt.Errorf("check its health: %w", err)
	}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{
		MinVersion: tls.VersionTLS12,
		//nolint:gosec // only loopback is unverified, and nothing secret is sent
		InsecureSkipVerify: net.ParseIP(request.URL.Hostname()).IsLoopback(),
	}}}
	defer client.CloseIdleConnections()
	response, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("check its health: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode/100 != 2 {
		body, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10))
		return fmt.Errorf("%s responds %s: %s", url, response.Status, strings.TrimSpace(string(body)))
	}
	return nil
}
