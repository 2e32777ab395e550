package rest

import (
	"log/slog"
	"net/http"
	"net/netip"
	"strings"

	"dems/frontend/rest/internal/admission"
	"dems/internal/program/condition"
)

// publicAccess lets anonymous callers use the routes that are marked public, subject to rate limits for each address.
type publicAccess struct {
	isOpen        bool // Config.PublicEvents
	authenticates bool
	isProxy       func(peer netip.Addr) bool
	hops          int // Config.ProxyHops
	logger        *slog.Logger
	gate          *admission.Gate

	// rejecting limits how often warnOfProxy writes to the log.
	rejecting condition.Condition
}

func newPublicAccess(config *Config, gate *admission.Gate) *publicAccess {
	return &publicAccess{
		isOpen: config.PublicEvents, authenticates: config.Verify != nil, isProxy: config.isProxy,
		hops: max(config.ProxyHops, 1), logger: config.Logger, gate: gate,
	}
}

// covers reports whether x is an anonymous request that may be served. A request with an invalid token is not
// anonymous, so it goes through authentication and is rejected there.
func (p *publicAccess) covers(x *exchange) bool {
	if !p.isOpen || !x.route.public {
		return false
	}
	if p.authenticates {
		return x.request.Header["Authorization"] == nil
	}
	return x.request.Header["Dems-User"] == nil
}

// enter counts an anonymous request, and rejects it if its address has sent too many. Many visitors can be behind one
// address, but they mostly request the same cached pages. So only distinct URLs count towards the low limit PublicRate,
// and all requests count towards the high limit PublicPolls.
func (p *publicAccess) enter(x *exchange) error {
	var mayBeProxy bool
	x.anonymousFrom, mayBeProxy = p.networkOf(x.request)
	ctx := x.request.Context()
	name := x.anonymousFrom.String()
	address := x.request.URL
	err := p.gate.CountNew(ctx, admission.PublicRate, name, [2]string{address.Path, address.RawQuery})
	if err == nil {
		err = p.gate.Count(ctx, admission.PublicPolls, name)
	}
	if err != nil && mayBeProxy {
		p.warnOfProxy(x.anonymousFrom)
	}
	return err
}

// warnOfProxy logs that network has exceeded a rate limit, and how to configure the front end in case it is a proxy.
func (p *publicAccess) warnOfProxy(network netip.Prefix) {
	p.rejecting.Occur(p.logger, slog.LevelWarn, "rejecting visitors without a token, because one address sends too many "+
		"requests. If it is a proxy, have it set X-Forwarded-For, and list it in --trusted-proxies unless it "+
		"is on this machine. A load balancer that passes TLS through needs --proxy-protocol. If proxies append their "+
		"own addresses to that header, set --proxy-hops", "address", network.Addr())
}

// networkOf returns the client's address as a prefix, and whether it may really be that of a proxy. An IPv6 address is cut
// to 64 bits, because a single client usually controls a whole /64.
func (p *publicAccess) networkOf(request *http.Request) (network netip.Prefix, mayBeProxy bool) {
	address, isForwarded, hasEarlier := p.clientOf(request)
	mayBeProxy = !isForwarded || hasEarlier || address.IsPrivate() || address.IsLoopback()

	if !address.IsValid() {
		address = netip.IPv6Unspecified()
	}
	network, _ = address.Prefix(min(address.BitLen(), 64))
	return network, mayBeProxy
}

// clientOf returns the client's address, whether a proxy has forwarded it, and whether that header lists others before it.
//
// Anybody can send X-Forwarded-For, so it counts only from a trusted proxy. The proxies have appended its last p.hops
// addresses, whereas the client can forge the others.
func (p *publicAccess) clientOf(request *http.Request) (address netip.Addr, isForwarded, hasEarlier bool) {
	address = parseAddress(request.RemoteAddr)
	if p.isProxy(address) {
		if forwarded, hasEarlier := forwardedFor(request, p.hops); forwarded.IsValid() {
			return forwarded, true, hasEarlier
		}
	}
	return address, false, false
}

// isProxied reports whether a trusted proxy or cache says that it has forwarded request.
func (p *publicAccess) isProxied(request *http.Request) bool {
	isClaimed := request.Header["X-Forwarded-For"] != nil || request.Header["Via"] != nil
	return isClaimed && p.isProxy(parseAddress(request.RemoteAddr))
}

// forwardedFor returns the address at the position hops from the end of X-Forwarded-For, and whether others precede it.
// If the header is shorter, the request has passed fewer proxies, and its first address is the client's.
func forwardedFor(request *http.Request, hops int) (address netip.Addr, hasEarlier bool) {
	for rest := strings.Join(request.Header["X-Forwarded-For"], ","); ; hops-- {
		comma := strings.LastIndexByte(rest, ',')
		if hops == 1 || comma < 0 {
			return parseAddress(strings.TrimSpace(rest[comma+1:])), comma >= 0
		}
		rest = rest[:comma]
	}
}

// parseAddress parses an IP address with or without a port. It returns the zero Addr for anything else.
func parseAddress(text string) netip.Addr {
	address, _ := netip.ParseAddr(text)
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		address = withPort.Addr()
	}
	return address.Unmap()
}
