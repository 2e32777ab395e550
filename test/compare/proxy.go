package main

import (
	"bytes"
	"context"
	"net"
	"sync"
	"time"
)

const (
	pieceBytes = 64 << 10
	// piecesOnTheWay is far more than arrive within a delay, so the proxy does not limit the bandwidth.
	piecesOnTheWay = 4096
)

// proxy passes TCP connections on to one address, and delays their bytes in both directions.
type proxy struct {
	listener net.Listener
	target   string
	delay    time.Duration

	cancel  context.CancelFunc
	running sync.WaitGroup
}

// startProxy takes the listener over.
func startProxy(listener net.Listener, target string, delay time.Duration) *proxy {
	ctx, cancel := context.WithCancel(context.Background())
	p := &proxy{listener: listener, target: target, delay: delay, cancel: cancel}

	p.running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			p.running.Go(func() { p.serve(ctx, conn) })
		}
	})
	return p
}

// stop closes the listener and all connections.
func (p *proxy) stop() {
	p.listener.Close()
	p.cancel()
	p.running.Wait()
}

func (p *proxy) serve(ctx context.Context, caller net.Conn) {
	defer caller.Close()
	defer context.AfterFunc(ctx, func() { caller.Close() })()

	called, err := new(net.Dialer).DialContext(ctx, "tcp", p.target)
	if err != nil {
		return // the caller sees its connection end, and tries again
	}

	var both sync.WaitGroup
	both.Go(func() { copyLate(called, caller, p.delay) })
	both.Go(func() { copyLate(caller, called, p.delay) })
	both.Wait()
}

// copyLate writes each piece that it reads a delay later, while it reads on. It closes to when from has ended.
func copyLate(to, from net.Conn, delay time.Duration) {
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, piecesOnTheWay)

	go func() {
		defer close(pieces)
		buffer := make([]byte, pieceBytes)
		for {
			n, err := from.Read(buffer)
			if n > 0 {
				pieces <- piece{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
			}
			if err != nil {
				return
			}
		}
	}()

	for p := range pieces {
		time.Sleep(time.Until(p.due))
		if _, err := to.Write(p.data); err != nil {
			from.Close() // ends the reading
		}
	}
	to.Close()
}
