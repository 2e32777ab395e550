//go:build !linux || !(amd64 || arm64)

package directtcp

import "net"

// Listener returns the listener itself.
func Listener(inner net.Listener) net.Listener { return inner }
