package main

import (
	"context"
	"net"
	"path/filepath"
	"testing"
	"time"
)

// listenAsSystemd turns the watchdog on. The result reports whether a sign of life comes within some time.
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

// TestWatchdogOfAHang has a call for the status that outlasts each probe.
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
