package httpclient

import (
	"crypto/tls"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// SetAckTimeout makes a connection fail if the peer's TCP stack does not acknowledge sent data within the timeout.
// This detects dropped packets. It does not affect a server that is slow to respond, because that server's kernel
// still acknowledges the data. A connection that does not support the option keeps the system's default of many
// minutes.
func SetAckTimeout(conn net.Conn, timeout time.Duration) {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(timeout.Milliseconds()))
		})
	}
}
