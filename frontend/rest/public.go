package rest

import (
	"log/slog"
	"net/http"
	"net/netip"
	"strings"

	"dems/frontend/rest/internal/admission"
	"dems/internal/program/condition"
)

// publicAccess lets strangers, who do not say who they are, use the routes that are marked public.
type publicAccess struct {
	isOpen        bool // Config.PublicEvents
	authenticates bool
	behindProxy   bool // Config.SharedAddress
	logger        *slog.Logger
	gate          *admission.Gate

	rejecting condition.Condition
}

func newPublicAccess(config *Config, gate *admission.Gate) *publicAccess {
	return &publicAccess{
		isOpen: config.PublicEvents, authenticates: config.Verify != nil, behindProxy: config.SharedAddress,
		logger: config.Logger, gate: gate,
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

// enter counts the request of a stranger, and refuses it if its address has sent too many. Visitors behind one address
// ask for the same pages, which they share. So only different questions count towards the lower limit.
func (p *publicAccess) enter(x *exchange) error {
	var isForwarded bool
	x.anonymousFrom, isForwarded = p.networkOf(x.request)
	ctx, name, address := x.request.Context(), x.anonymousFrom.String(), x.request.URL
	err := p.gate.CountNew(ctx, admission.PublicRate, name, [2]string{address.Path, address.RawQuery})
	if err == nil {
		err = p.gate.Count(ctx, admission.PublicPolls, name)
	}
	if err != nil && !isForwarded {
		p.warnOfProxy(x.anonymousFrom)
	}
	return err
}

// warnOfProxy logs what to set if the address that has sent too much is a proxy's.
func (p *publicAccess) warnOfProxy(network netip.Prefix) {
	p.rejecting.Occur(p.logger, slog.LevelWarn, "rejecting visitors without a token, because one address sends too many "+
		"requests. If it is a proxy, have it set X-Forwarded-For, and start the front end with --plain-http unless the proxy "+
		"is on this machine. A load balancer that passes TLS through needs --proxy-protocol", "address", network.Addr())
}

// networkOf returns the address of a client, and whether a proxy has named it. For IPv6 it is the first 64 bits, because
// one client has all of those addresses. A proxy appends the address that it sees to X-Forwarded-For; a client can make
// up the ones before. Visitors who arrive from this machine come through a proxy.
func (p *publicAccess) networkOf(request *http.Request) (network netip.Prefix, isForwarded bool) {
	address := parseAddress(request.RemoteAddr)
	if p.behindProxy || address.IsLoopback() {
		forwarded := strings.Join(request.Header["X-Forwarded-For"], ",")
		last := parseAddress(strings.TrimSpace(forwarded[strings.LastIndexByte(forwarded, ',')+1:]))
		if isForwarded = last.IsValid(); isForwarded {
			address = last
		}
	}

	if !address.IsValid() {
		address = netip.IPv6Unspecified()
	}
	network, _ = address.Prefix(min(address.BitLen(), 64))
	return network, isForwarded
}

// parseAddress parses an IP address with or without a port. It returns the zero Addr for anything else.
func parseAddress(text string) netip.Addr {
	address, _ := netip.ParseAddr(text)
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		address = withPort.Addr()
	}
	return address.Unmap()
}
