package rest

import (
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"dems"
	"dems/internal/wait"
)

const (
	// publicRate is how many requests of strangers one address may send in a second.
	publicRate = 50
	// maxPublicAddresses is how many addresses are served in a second. It bounds the memory for counting.
	maxPublicAddresses = 1 << 16
)

// publicAccess lets strangers, who do not say who they are, use the routes that are marked public.
type publicAccess struct {
	isOpen        bool // Config.PublicEvents
	authenticates bool
	behindProxy   bool // Config.SharedAddress

	mu     sync.Mutex
	since  time.Time // the beginning of the second that is counted
	counts map[netip.Prefix]int
}

func newPublicAccess(config *Config) *publicAccess {
	return &publicAccess{
		isOpen: config.PublicEvents, authenticates: config.Verify != nil, behindProxy: config.SharedAddress,
	}
}

// covers reports whether a request is a stranger's, and may be served. One with a token that is not valid is none.
func (p *publicAccess) covers(x *exchange) bool {
	if !p.isOpen || !x.route.public {
		return false
	}
	if p.authenticates {
		return x.request.Header["Authorization"] == nil
	}
	return x.request.Header["Dems-User"] == nil
}

// enter counts the request of a stranger, and refuses it if its address has sent too many.
func (p *publicAccess) enter(x *exchange) error {
	x.stranger = p.networkOf(x.request)
	if p.count(x.stranger, time.Now()) {
		return nil
	}

	wait.For(x.request.Context(), refusalPause)
	return dems.Errorf(dems.RateLimited,
		"Without a token, an address may send %d requests a second; ask again in a moment.", publicRate)
}

// count reports whether a network may send one more request.
func (p *publicAccess) count(network netip.Prefix, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	if now.Sub(p.since) >= time.Second {
		p.since, p.counts = now, map[netip.Prefix]int{}
	}

	sent, isCounted := p.counts[network]
	if sent == publicRate || !isCounted && len(p.counts) == maxPublicAddresses {
		return false
	}
	p.counts[network] = sent + 1
	return true
}

// networkOf returns the address of a client. For IPv6 it is the first 64 bits, because one client has all of those
// addresses. A proxy appends the address that it sees to X-Forwarded-For; a client can make up the ones before.
func (p *publicAccess) networkOf(request *http.Request) netip.Prefix {
	address := parseAddress(request.RemoteAddr)
	if forwarded := strings.Join(request.Header["X-Forwarded-For"], ","); p.behindProxy {
		last := parseAddress(strings.TrimSpace(forwarded[strings.LastIndexByte(forwarded, ',')+1:]))
		if last.IsValid() {
			address = last
		}
	}

	if !address.IsValid() {
		address = netip.IPv6Unspecified()
	}
	network, _ := address.Prefix(min(address.BitLen(), 64))
	return network
}

// parseAddress parses an IP address with or without a port. It returns the zero Addr for anything else.
func parseAddress(text string) netip.Addr {
	address, _ := netip.ParseAddr(text)
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		address = withPort.Addr()
	}
	return address.Unmap()
}
