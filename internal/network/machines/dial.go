package machines

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// headStart is how long an address is tried alone (RFC 8305).
	headStart = 250 * time.Millisecond
	// connectTimeout bounds the attempt at one address.
	connectTimeout = 2 * time.Second
	// lookupTimeout leaves time for a third name server. A resolver usually waits 5 s for each.
	lookupTimeout = 12 * time.Second
)

// network finds and reaches machines. Tests have their own.
type network struct {
	lookup  func(ctx context.Context, host string) ([]string, error)
	connect func(ctx context.Context, network, address string) (net.Conn, error)
}

var system = network{
	lookup: func(ctx context.Context, host string) ([]string, error) {
		return lookupShared(ctx, net.DefaultResolver, host)
	},
	connect: (&net.Dialer{Timeout: connectTimeout, KeepAlive: 15 * time.Second}).DialContext,
}

// lookupShared is like resolver.LookupHost, but callers who ask at the same time share one question.
func lookupShared(ctx context.Context, resolver *net.Resolver, host string) (addresses []string, err error) {
	found, err := resolver.LookupIPAddr(ctx, host)
	for _, address := range found {
		addresses = append(addresses, address.String())
	}
	return addresses, err
}

// Dial is an http.Transport.DialContext for TCP. It tries the addresses of a name side by side, a moment apart. If ctx
// comes from Name.Watch, that Name looks after the connection.
func Dial(ctx context.Context, _, address string) (net.Conn, error) {
	if name, ok := ctx.Value(nameKey{}).(*Name); ok {
		return name.dial(ctx, address)
	}

	addresses, err := system.resolve(ctx, address)
	if err != nil {
		return nil, err
	}
	conn, _, err := system.connectAny(ctx, addresses)
	return conn, err
}

// resolve returns each IP:PORT of address.
func (n network) resolve(ctx context.Context, address string) ([]string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return []string{address}, err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	found, err := n.lookup(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	addresses := slices.Clone(found)
	for i, ip := range found {
		addresses[i] = net.JoinHostPort(ip, port)
	}
	return addresses, nil
}

// connectAny returns a connection to the first of addresses that takes one.
func (n network) connectAny(ctx context.Context, addresses []string) (net.Conn, string, error) {
	conns := make([]net.Conn, len(addresses))
	winner, err := race(ctx, len(addresses), func(ctx context.Context, i int) (err error) {
		conns[i], err = n.connect(ctx, "tcp", addresses[i])
		return err
	})
	if err != nil {
		return nil, "", err
	}

	for i, conn := range conns {
		if i != winner && conn != nil {
			_ = conn.Close() // nothing was sent
		}
	}
	return conns[winner], addresses[winner], nil
}

// race makes up to count attempts, at least one. Each begins when another has failed, or the one before has had its
// head start. It returns the first that succeeds, or else the first error, once all have ended.
func race(ctx context.Context, count int, attempt func(ctx context.Context, i int) error) (winner int, err error) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	errs, ended := make([]error, count), make(chan int, count)
	for next, failed := 0, 0; failed < count; {
		var turn <-chan time.Time
		if i := next; i < count {
			running.Go(func() {
				errs[i] = attempt(ctx, i)
				ended <- i
			})
			next, turn = i+1, time.After(headStart)
		}

		select {
		case <-turn:
		case i := <-ended:
			if errs[i] == nil {
				return i, nil
			}
			failed++
		}
	}
	return 0, cmp.Or(errs...)
}
