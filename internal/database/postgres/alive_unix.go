//go:build unix

package postgres

import (
	"crypto/tls"
	"net"
	"syscall"
)

// alive peeks at an idle connection's socket without sending or waiting. The
// connection is healthy if there is nothing to read. It is unusable after an end
// of file, an error or an unexpected message, such as a server's shutdown
// notice.
func alive(conn net.Conn) bool {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return true
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	healthy := false
	// This uses Control instead of Read, because pgx may have left a read
	// waiting in the background, which holds the lock that Read needs.
	err = raw.Control(func(fd uintptr) {
		var peeked [1]byte
		_, _, err := syscall.Recvfrom(int(fd), peeked[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		healthy = err == syscall.EAGAIN || err == syscall.EWOULDBLOCK
	})
	return err == nil && healthy
}
