package proxy_test

import (
	"log/slog"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// gRPC works through the proxy on an unguarded route. This includes streams, and errors, which gRPC sends in trailers.
func TestUnguardedGRPC(t *testing.T) {
	t.Parallel()
	s := newService(t)
	callHealth(t, s, func(upstreamURL, routes string) { s.serve(upstreamURL, routes, slog.New(slog.DiscardHandler)) })
}

func callHealth(t *testing.T, s *setup, start func(upstreamURL, routes string)) {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	service, state := grpc.NewServer(), health.NewServer()
	grpc_health_v1.RegisterHealthServer(service, state)
	go func() { _ = service.Serve(listener) }()
	t.Cleanup(service.Stop)
	start("http://"+listener.Addr().String(), "routes: [{path: '/grpc.health.v1.Health/{call}', guard: off}]")
	conn, err := grpc.NewClient(s.address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	client := grpc_health_v1.NewHealthClient(conn)

	got, err := client.Check(t.Context(), &grpc_health_v1.HealthCheckRequest{})
	require.NoError(t, err)
	require.Equal(t, grpc_health_v1.HealthCheckResponse_SERVING, got.GetStatus())
	_, err = client.Check(t.Context(), &grpc_health_v1.HealthCheckRequest{Service: "unknown"})
	require.Equal(t, codes.NotFound, status.Code(err))
	stream, err := client.Watch(t.Context(), &grpc_health_v1.HealthCheckRequest{})
	require.NoError(t, err)
	for _, serving := range []grpc_health_v1.HealthCheckResponse_ServingStatus{
		grpc_health_v1.HealthCheckResponse_SERVING, grpc_health_v1.HealthCheckResponse_NOT_SERVING,
	} {
		state.SetServingStatus("", serving)
		got, err := stream.Recv()
		require.NoError(t, err)
		require.Equal(t, serving, got.GetStatus())
	}
}
