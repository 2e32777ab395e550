package signin

import (
	"net/netip"
	"time"

	"dems/internal/program/ratelimit"
)

const (
	// siteBits is the length of the largest IPv6 network that one person can easily get. It has 65,536 networks of the
	// usual length, 64. A mobile carrier gives those to different people.
	siteBits = 48
	// siteWeight is how many networks a site counts as.
	siteWeight = 12
)

// ipv6Sizes are the usual IPv6 networks of a phone, a household and a site. Each counts as several of the smallest. So the
// owner of a large one gains little from it, and the owners of a few small ones leave enough for their neighbours.
var ipv6Sizes = [...]struct{ bits, weight int }{{64, 1}, {56, 8}, {siteBits, siteWeight}}

// enclosing returns the IPv6 network of length bits that has network. An IPv4 address stands for itself.
func enclosing(network netip.Prefix, bits int) netip.Prefix {
	return netip.PrefixFrom(network.Addr(), min(network.Bits(), bits)).Masked()
}

// siteOf returns one name for all the networks that the owner of network may have.
func siteOf(network netip.Prefix) string { return enclosing(network, siteBits).String() }

// nestedLimiter has a Limiter for each of ipv6Sizes. The zero value allows everything.
type nestedLimiter [len(ipv6Sizes)]*ratelimit.Limiter

// newNestedLimiter is like ratelimit.New for the smallest networks.
func newNestedLimiter(burst int, interval time.Duration) (n nestedLimiter) {
	for i, size := range ipv6Sizes {
		n[i] = ratelimit.New(burst*size.weight, interval/time.Duration(size.weight))
	}
	return n
}

// of returns what network is allowed for subject, followed by what the larger networks that have it are allowed.
func (n *nestedLimiter) of(network netip.Prefix, subject string) (all ratelimit.Allowances) {
	for i, size := range ipv6Sizes {
		all = append(all, n[i].For(nameOf(enclosing(network, size.bits), subject)))
		if network.Addr().Is4() {
			break
		}
	}
	return all
}
