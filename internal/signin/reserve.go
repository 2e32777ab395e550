package signin

import (
	"net/netip"

	"dems/internal/program/ratelimit"
)

const (
	// siteBits is the length of the largest IPv6 network that one person can easily get. It has 65,536 networks of the
	// usual length, 64.
	siteBits = 48

	// One part in reservedPart of the budget is only for first requests.
	reservedPart = 4
	// A network has at most maxFirstRequests a day. It has fewer if the reserve would not last for reserveNetworks.
	maxFirstRequests = 5
	reserveNetworks  = 25
)

// ipv6Lengths are the usual lengths of the IPv6 networks of a phone, a household and a site.
var ipv6Lengths = [...]int{64, 56, siteBits}

// enclosing returns the name of the IPv6 network of length bits that has network. An IPv4 address stands for itself.
func enclosing(network netip.Prefix, bits int) string {
	return netip.PrefixFrom(network.Addr(), min(network.Bits(), bits)).Masked().String()
}

// siteOf returns one name for all the networks that the owner of network may have.
func siteOf(network netip.Prefix) string { return enclosing(network, siteBits) }

// reserve lets each network's first requests of a day pass the limits that strangers can use up.
//
// It counts requests and not messages, so whether a request is among the first never depends on who has an account.
type reserve struct {
	size int // the messages of the budget that other requests can't spend
	// firsts has a Limiter for each of ipv6Lengths. Each allows more than the one before, so the owner of a large network
	// gains little from it, and the owner of a small one leaves some for the neighbours.
	firsts [len(ipv6Lengths)]*ratelimit.Limiter
}

func newReserve(budget int) reserve {
	r := reserve{size: budget / reservedPart}
	each := min(max(r.size/reserveNetworks, 1), maxFirstRequests)
	for i := range r.firsts {
		r.firsts[i] = ratelimit.PerDay((i + 1) * each)
	}
	return r
}

// of returns the first requests that network has left.
func (r *reserve) of(network netip.Prefix) (all ratelimit.Allowances) {
	for i, bits := range ipv6Lengths {
		all = append(all, r.firsts[i].For(enclosing(network, bits)))
	}
	return all
}
