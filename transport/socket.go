package transport

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
)

// addressResolver is implemented by sockets whose addresses are not UDP addresses.
type addressResolver interface {
	ResolveAddr(address string) (net.Addr, error)
}

// newResolver returns a resolver for one lookup, which differs from net.DefaultResolver in two ways.
//
// First, it does not merge the lookup with concurrent ones for the same name. A lookup that began during a network
// outage waits for seconds before it retries, and would delay every caller that joined it.
//
// Second, it closes the connection to the name server when the context ends. That stops the lookup immediately, even
// with the pure Go resolver.
func newResolver() *net.Resolver {
	standard := net.DefaultResolver
	dial := standard.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return &net.Resolver{
		PreferGo: standard.PreferGo, StrictErrors: standard.StrictErrors,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			connection, err := dial(ctx, network, address)
			if err == nil {
				context.AfterFunc(ctx, func() { connection.Close() })
			}
			return connection, err
		},
	}
}

// resolveAll resolves address, which is HOST:PORT, to all the addresses that socket could send to for it. It returns at
// least one, or an error.
func resolveAll(ctx context.Context, socket net.PacketConn, address string) ([]net.Addr, error) {
	if resolver, ok := socket.(addressResolver); ok {
		one, err := resolver.ResolveAddr(address)
		return []net.Addr{one}, err
	}
	host, service, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("address %q: the port must be a number from 0 to 65535", address)
	}
	found, err := newResolver().LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("address %q: the host has no IP address", address)
	}
	all := make([]net.Addr, len(found))
	for i, ip := range found {
		all[i] = net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip.Unmap(), uint16(port)))
	}
	return all, nil
}
