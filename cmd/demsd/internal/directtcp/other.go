//go:build !linux || !(amd64 || arm64)

package directtcp

import "net"

// Listener returns inner unchanged, because this platform has no direct connections.
func Listener(inner net.Listener) net.Listener { return inner }
