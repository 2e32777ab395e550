//go:build !linux || !(amd64 || arm64)

package transport

import "net"

// direct returns the socket itself. Only 64-bit Linux has a cheaper one.
func direct(socket net.PacketConn) net.PacketConn { return socket }
