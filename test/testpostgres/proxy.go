//go:build linux

package testpostgres

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// Proxy stands for the network in front of a database. Its address can lead to another server, and a connection through it
// can go silent.
type Proxy struct {
	Address string

	mu       sync.Mutex
	target   string
	open     []net.Conn
	awaited  []string // the texts of SilenceAfter that have not passed yet
	withheld int
}

// StartProxy starts a proxy for the address target. It ends with t.
func StartProxy(t testing.TB, target string) *Proxy {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	p := &Proxy{Address: listener.Addr().String(), target: target}

	var accepting, forwarding sync.WaitGroup
	accepting.Go(func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			if server := p.connect(client); server != nil {
				isSilent := new(atomic.Bool)
				forwarding.Go(func() { forward(client, server, isSilent, p.inspect) })
				forwarding.Go(func() { forward(server, client, isSilent, nil) })
			}
		}
	})
	t.Cleanup(func() {
		listener.Close()
		accepting.Wait()
		p.CloseConnections()
		forwarding.Wait()
	})
	return p
}

// connect connects to the target. If that fails, it closes client and returns nil.
func (p *Proxy) connect(client net.Conn) net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()

	server, err := net.Dial("tcp", p.target)
	if err != nil {
		client.Close()
		return nil
	}
	p.open = append(p.open, client, server)
	return server
}

// Route sends new connections to the address target. Existing ones stay.
func (p *Proxy) Route(target string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = target
}

// CloseConnections closes the existing connections.
func (p *Proxy) CloseConnections() {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, conn := range p.open {
		conn.Close()
	}
	p.open = nil
}

// SilenceAfter waits until clients have sent each of texts in turn. The connection that has sent the last one goes silent
// for good: neither side gets any more data, or learns that the other has closed. The server still gets the data with that
// text, except for its last withheld bytes.
func (p *Proxy) SilenceAfter(withheld int, texts ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.withheld, p.awaited = withheld, texts
}

// HasSilenced reports whether the texts of SilenceAfter have passed.
func (p *Proxy) HasSilenced() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.awaited) == 0
}

// inspect returns the part of a client's data that the server gets, and whether silence follows.
func (p *Proxy) inspect(data []byte) (passed []byte, isLast bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if len(p.awaited) == 0 || !bytes.Contains(data, []byte(p.awaited[0])) {
		return data, false
	}

	p.awaited = p.awaited[1:]
	if len(p.awaited) > 0 {
		return data, false
	}
	return data[:len(data)-p.withheld], true
}

// forward copies one direction of a connection until it closes or goes silent. inspect may be nil.
func forward(from, to net.Conn, isSilent *atomic.Bool, inspect func([]byte) ([]byte, bool)) {
	for buffer := make([]byte, 1<<16); ; {
		n, err := from.Read(buffer)
		if isSilent.Load() {
			return
		}
		if err != nil {
			to.Close()
			return
		}

		data, isLast := buffer[:n], false
		if inspect != nil {
			data, isLast = inspect(data)
		}
		if isLast {
			isSilent.Store(true)
		}
		_, _ = to.Write(data) // the other direction notices if to has closed
	}
}
