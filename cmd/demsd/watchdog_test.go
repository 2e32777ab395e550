package main

import (
	"context"
	"net"
	"path/filepath"
	"testing"
	"time"
)

// listenAsSystemd enables the watchdog with a period of microseconds, and listens as systemd would. The returned
// function reports whether a notification arrives within the given time.
func listenAsSystemd(t *testing.T, microseconds string) func(time.Duration) bool {
	path := filepath.Join(t.TempDir(), "s")
	socket, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", microseconds)

	return func(within time.Duration) bool {
		message := make([]byte, 64)
		_ = socket.SetDeadline(time.Now().Add(within))
		size, _, err := socket.ReadFrom(message)
		return err == nil && string(message[:size]) == "WATCHDOG=1"
	}
}

func TestWatchdogAlone(t *testing.T) {
	for _, role := range []string{"node", "frontend"} {
		hears := listenAsSystemd(t, "2000000")
		startLonely(t, role)
		if !hears(time.Minute) {
			t.Errorf("systemd would end a %s that waits for its peers", role)
		}
	}
}

// TestWatchdogOfAHang shows that the watchdog is not notified if the node never responds to the request for its status.
func TestWatchdogOfAHang(t *testing.T) {
	hears := listenAsSystemd(t, "300000")
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()

	authority, pkiDir := pkiFolders(t)
	makeAll(t, authority, pkiDir)
	flags := nodeFlags{listen: silent.LocalAddr().String(), pkiDir: pkiDir}
	flags.ID, flags.DataDir = "n1", t.TempDir()

	defer startAll([]func(context.Context){watchdog(flags.isAlive)})()
	if hears(500 * time.Millisecond) {
		t.Error("a node that does not answer passes for alive")
	}
}
