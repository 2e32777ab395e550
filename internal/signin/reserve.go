package signin

import (
	"net/netip"

	"dems/internal/program/ratelimit"
)

const (
	// One part in reservedPart of the budget is only for first requests.
	reservedPart = 4
	// A network has at most maxFirstRequests a day. It has fewer if the reserve would not last for reserveNetworks.
	maxFirstRequests = 5
	reserveNetworks  = 25
)

// reserve lets each network's first requests of a day pass the limits that strangers can use up.
//
// It counts requests and not messages, so whether a request is among the first never depends on who has an account.
type reserve struct {
	size   int // the messages of the budget that other requests can't spend
	firsts nestedLimiter
}

func newReserve(budget int) reserve {
	r := reserve{size: budget / reservedPart}
	ofNetwork := min(max(r.size/reserveNetworks, 1), maxFirstRequests)
	// Less than half, because a site can use its allowance, and then again what it regains during the budget's day.
	ofSite := min(ofNetwork*siteWeight, (r.size-1)/2)
	for i, size := range ipv6Sizes {
		r.firsts[i] = ratelimit.PerDay(max(ofSite*size.weight/siteWeight, ofNetwork))
	}
	return r
}

// of returns what a first request of network takes. Unless it needs the reserve, it takes nothing from the larger networks.
// Otherwise, the guests of a mobile carrier would have used up theirs before a stranger arrives.
func (r *reserve) of(network netip.Prefix, isNeeded bool) ratelimit.Allowances {
	all := r.firsts.of(network, "")
	if !isNeeded {
		return all[:1]
	}
	return all
}
