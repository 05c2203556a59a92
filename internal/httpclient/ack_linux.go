package httpclient

import (
	"crypto/tls"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// SetAckTimeout makes a connection fail if the peer's TCP stack does not acknowledge sent data within the timeout.
// Unlike a response timeout, this detects dropped packets without giving up on a server that is merely slow. A
// connection that does not support the option keeps the system's default of many minutes.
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
