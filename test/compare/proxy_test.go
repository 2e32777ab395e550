package main

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// TestDelaysDoNotAddUp sends a byte each millisecond. Each must arrive 5 ms after it was sent, without waiting for the
// delays of the earlier ones.
func TestDelaysDoNotAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sender, from := net.Pipe()
		to, receiver := net.Pipe()
		go copyLate(to, from, 5*time.Millisecond)

		begin := time.Now()
		go func() {
			defer sender.Close()
			for i := range byte(10) {
				if _, err := sender.Write([]byte{i}); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Millisecond)
			}
		}()

		got := make([]byte, 1)
		for i := range byte(10) {
			_, err := receiver.Read(got)
			if after := time.Since(begin); err != nil || got[0] != i || after != time.Duration(5+i)*time.Millisecond {
				t.Errorf("byte %d: got %d after %v, %v", i, got[0], after, err)
			}
		}
		if _, err := receiver.Read(got); err != io.EOF {
			t.Errorf("at the end: %v", err)
		}
	})
}
