//go:build !unix

package postgres

import "net"

// alive always returns true, because this system cannot check a socket without
// sending a message. A broken connection fails its next call, which the caller
// reports as an unavailable database.
func alive(net.Conn) bool { return true }
