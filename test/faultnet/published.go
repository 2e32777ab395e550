package faultnet

import (
	"net"
	"sync"
	"sync/atomic"
)

// PublishedPort translates as the host of a container does, on this network or on a real one: each source keeps the
// address that it was first sent to. No translation expires, as if the source always sent again in time.
type PublishedPort struct {
	socket    net.PacketConn
	open      func() (net.PacketConn, error)
	container atomic.Pointer[net.Addr]
	relays    sync.WaitGroup
}

type translation struct {
	inside net.PacketConn
	to     net.Addr
}

// Publish relays between a socket, which it owns, and a container. Each source gets a further socket from open.
func Publish(socket net.PacketConn, open func() (net.PacketConn, error), container net.Addr) *PublishedPort {
	p := &PublishedPort{socket: socket, open: open}
	p.Move(container)
	p.relays.Go(p.relay)
	return p
}

// Move sends new sources to another address.
func (p *PublishedPort) Move(container net.Addr) { p.container.Store(&container) }

// Close closes all sockets, and waits for the goroutines that read them.
func (p *PublishedPort) Close() {
	p.socket.Close()
	p.relays.Wait()
}

// relay loses the datagrams that it cannot send.
func (p *PublishedPort) relay() {
	translations := map[string]translation{}
	eachDatagram(p.socket, func(data []byte, source net.Addr) {
		t, isKnown := translations[source.String()]
		if !isKnown {
			inside, err := p.open()
			if err != nil {
				return
			}
			t = translation{inside, *p.container.Load()}
			translations[source.String()] = t
			p.relays.Go(func() { eachDatagram(inside, func(data []byte, _ net.Addr) { p.socket.WriteTo(data, source) }) })
		}
		t.inside.WriteTo(data, t.to)
	})

	for _, t := range translations {
		t.inside.Close()
	}
}

// eachDatagram reads a socket until it is closed.
func eachDatagram(socket net.PacketConn, handle func(data []byte, from net.Addr)) {
	data := make([]byte, 1<<16)
	for {
		size, from, err := socket.ReadFrom(data)
		if err != nil {
			return
		}
		handle(data[:size], from)
	}
}
