package rest

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"dems"
)

// zonesAge is how often the time zones are read from the nodes, at most, while callers without a token are browsing.
const zonesAge = 2 * time.Second

// publicZones provides the Dems-Zones header. A visitor's page needs the time zones to know which events have ended, but
// can't read /v1/registry without a token. As a header of the events, they cost the page no additional request.
type publicZones struct {
	catalogue *knownCatalogue
	readAt    atomic.Pointer[time.Time] // when the last read began; nil before the first
}

// refresh reads the zones again if they are old. Only one request waits for that, and the others use the cached zones.
func (z *publicZones) refresh(ctx context.Context, x *exchange) {
	if !x.wantsZones() {
		return
	}
	last := z.readAt.Load()
	if last != nil && time.Since(*last) < zonesAge || !z.readAt.CompareAndSwap(last, new(time.Now())) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, newNameTimeout)
	defer cancel()
	_, _ = z.catalogue.fresh(ctx) // on failure, the cached zones are still the best that is known
}

// show adds the header to the response, if any city has a zone.
func (z *publicZones) show(x *exchange) {
	if last := z.catalogue.last.Load(); last != nil && last.zonesHeader != nil && x.wantsZones() {
		x.header["Dems-Zones"] = last.zonesHeader
	}
}

// wantsZones reports whether the request names no user. All other callers can read the registry.
func (x *exchange) wantsZones() bool { return x.token == "" && x.by == "" }

// zonesHeader returns the value of Dems-Zones, or nil if there are no zones.
func zonesHeader(zones []dems.CityZone) []string {
	if len(zones) == 0 {
		return nil
	}

	pairs := make([]string, len(zones))
	for i, zone := range zones {
		pairs[i] = zone.City.String() + "=" + zone.Zone
	}
	return []string{strings.Join(pairs, ", ")}
}
