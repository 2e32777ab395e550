//go:build !linux || !(amd64 || arm64)

package transport

import "net"

// direct returns socket unchanged. The faster implementation in direct_linux.go exists only for Linux on amd64 and
// arm64.
func direct(socket net.PacketConn) net.PacketConn { return socket }
