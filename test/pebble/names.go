package pebble

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/miekg/dns"
)

// Names is a name server. A domain points to 127.0.0.1 until Set gives it other addresses.
type Names struct {
	Address string // for UDP and TCP

	mu        sync.Mutex
	addresses map[string][]string
}

// StartNames runs a name server on address until the test ends.
func StartNames(t testing.TB, address string) *Names {
	t.Helper()
	streams, err := net.Listen("tcp", address)
	must(t, err)
	t.Cleanup(func() { _ = streams.Close() })
	n := &Names{Address: streams.Addr().String(), addresses: map[string][]string{}}
	packets, err := net.ListenPacket("udp", n.Address)
	must(t, err)
	t.Cleanup(func() { _ = packets.Close() })

	// Both end with their sockets.
	go func() { _ = dns.ActivateAndServe(streams, nil, dns.HandlerFunc(n.answer)) }()
	go func() { _ = dns.ActivateAndServe(nil, packets, dns.HandlerFunc(n.answer)) }()
	return n
}

// Set replaces the IPv4 addresses of domain. Each answer begins with the next one, because Pebble asks only the first.
func (n *Names) Set(domain string, addresses ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addresses[dns.CanonicalName(domain)] = addresses
}

// Resolver returns a resolver that asks only this server.
func (n *Names) Resolver() *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, n.Address)
	}}
}

func (n *Names) answer(w dns.ResponseWriter, query *dns.Msg) {
	reply := new(dns.Msg).SetReply(query)
	reply.Authoritative, reply.RecursionAvailable = true, true
	if question := query.Question[0]; question.Qtype == dns.TypeA {
		header := dns.RR_Header{Name: question.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}
		for _, address := range n.rotate(dns.CanonicalName(question.Name)) {
			reply.Answer = append(reply.Answer, &dns.A{Hdr: header, A: net.ParseIP(address)})
		}
	}
	_ = w.WriteMsg(reply) // the caller notices a missing answer
}

// rotate returns the addresses of name, and moves the first one to the end.
func (n *Names) rotate(name string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	addresses, ok := n.addresses[name]
	if !ok {
		return []string{"127.0.0.1"}
	}
	if len(addresses) > 1 {
		n.addresses[name] = slices.Concat(addresses[1:], addresses[:1])
	}
	return addresses
}
