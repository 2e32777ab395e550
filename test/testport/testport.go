// Package testport gives tests ports that the kernel gives to no other socket. Only tests import it.
//
// A port that the kernel has chosen for ":0" may go to any other socket once it is closed.
package testport

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"testing"
)

// The ports lie below those that the kernel and demsd dev choose.
const first, count = 10_000, 10_000

var tried atomic.Int64

// Address returns an address on loopback whose UDP and TCP ports are not in use, and a different one each time.
func Address(t testing.TB) string {
	t.Helper()
	offset := int64(os.Getpid()) * 617 // the tests of another package begin elsewhere

	for range count {
		address := fmt.Sprint("127.0.0.1:", first+(offset+tried.Add(1))%count)
		if isFree(address) && reserve(t, address) {
			return address
		}
	}
	t.Fatalf("no free port from %d to %d", first, first+count-1)
	return ""
}

func isFree(address string) bool {
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	defer socket.Close()

	listener, err := net.Listen("tcp", address)
	return err == nil && listener.Close() == nil
}

// reserve keeps the tests of other packages, which run at the same time, from choosing address until t ends. Otherwise
// they would find it free whenever its server has not started yet or is restarting. The lock is a socket in Linux's abstract
// namespace, so it disappears with the process.
func reserve(t testing.TB, address string) bool {
	if runtime.GOOS != "linux" {
		return true
	}
	lock, err := net.Listen("unix", "@dems-testport-"+address)
	if err != nil {
		return false
	}
	t.Cleanup(func() { lock.Close() })
	return true
}
