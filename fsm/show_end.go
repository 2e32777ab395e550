package fsm

import (
	"bytes"
	"cmp"

	"dems"
	"dems/cluster"
	"dems/internal/ending"
	"dems/internal/feature"
)

// From level 8 on, the closeAtEnd setting closes an event's sales when it ends, in its city's time zone. Whether they are
// closed is not stored, but derived from the event, the zone's offsets and the confirmed time. All times here are in
// minutes since 1970, and a local one is what the city's clocks show.

func (t confirmedTime) minute() int64 { return int64(t.atLeast / 60_000) }

// endRule returns the rule by which events end at the current level.
func (s *state) endRule() ending.Rule { return ending.RuleAt(s.Level()) }

// switchEndRule prepares the state for next, the rule by which events end from level 9 on. It moves the affected
// listings and timers. Both are looked up by the event's end, so one that stayed under the old end could never be removed.
func (m *Machine) switchEndRule(next ending.Rule) {
	previous := m.endRule()
	for _, e := range m.events.All() {
		if e.lastDay(previous) != e.lastDay(next) {
			m.relist(m.city(e.key.ID.City), e, m.events.listingsOf(e, previous), m.events.listingsOf(e, next))
		}
		if e.localEnd(previous) != e.localEnd(next) {
			m.timers.removeWindow(e, previous)
			m.timers.addWindow(e, next)
		}
	}

	// Previews of removals and searches for tickets depend on the ends, and get the catalogue's new version. That version
	// also makes the next confirmed time serve the waiting lists of the events that are no longer over.
	m.changeCatalogue(func(*catalogue) {})
}

func (e *event) localEnd(rule ending.Rule) int64 {
	return rule.LocalEnd(e.key.ID, e.shown()).Unix() / 60
}

// hasEndedSomewhere reports whether closeAtEnd would have closed the sales of e in the time zone that is furthest
// ahead. The setting does not apply to an event that has its own closing time.
func (s *state) hasEndedSomewhere(e *event) bool {
	_, hasOwnEnd := e.closes()
	return !hasOwnEnd && e.localEnd(s.endRule())-cluster.MaxOffset <= s.now.minute() && feature.Has(s.Level(), feature.ShowEnds)
}

// isClosedAtEnd reports whether closeAtEnd has closed the sales of e. It looks up the city's time zone only once
// hasEndedSomewhere is true.
func (s *state) isClosedAtEnd(e *event) bool {
	if !s.catalogue.settings.ClosesAtEnd() || !s.hasEndedSomewhere(e) {
		return false
	}

	end, hasZone := s.catalogue.endOf(e, s.endRule())
	return hasZone && end <= s.now.minute()
}

// endOf returns the moment at which e ends under rule, if its city has a time zone.
func (c *catalogue) endOf(e *event, rule ending.Rule) (end int64, hasZone bool) {
	offsets, hasZone := c.offsetsIn(e.key.ID.City)
	return offsets.MomentOf(e.localEnd(rule)), hasZone
}

// offsetsIn returns the offsets of the time zone of city, if it has one.
func (c *catalogue) offsetsIn(city dems.City) (offsets cluster.ZoneOffsets, hasZone bool) {
	for _, zone := range c.zones {
		if zone.City == city {
			return c.offsetsOf(zone.Zone), true
		}
	}
	return cluster.ZoneOffsets{}, false
}

// offsetsOf returns the offsets of a zone. They have no periods until a majority of the voters has confirmed some.
func (c *catalogue) offsetsOf(zone string) cluster.ZoneOffsets {
	for _, known := range c.offsets {
		if known.Zone == zone {
			return known
		}
	}
	return cluster.ZoneOffsets{}
}

// Zones returns the time zones of the cities, the offsets that the state has, and whether a rule needs them. The caller
// must not change them. From level 11 on, they are always needed, because any request can be a postponement.
func (m *Machine) Zones() (zones []dems.CityZone, offsets []cluster.ZoneOffsets, areNeeded bool) {
	areNeeded = m.catalogue.settings.ClosesAtEnd() || feature.Has(m.Level(), feature.MovingCloses)
	return m.catalogue.zones, m.catalogue.offsets, areNeeded
}

// showEnd is the local time at which an event ends. Only events without a closing time of their own have one. Being
// local, it stays the same if the time zone or the settings change.
type showEnd struct {
	local int64
	event uint32
	city  dems.City
}

func (a showEnd) less(b showEnd) bool {
	return cmp.Or(bytes.Compare(a.city[:], b.city[:]), cmp.Compare(a.local, b.local), cmp.Compare(a.event, b.event)) < 0
}

func (e *event) showEnd(rule ending.Rule) showEnd {
	return showEnd{local: e.localEnd(rule), event: e.number, city: e.key.ID.City}
}

// anyClosesBetween reports whether closeAtEnd closes the sales of any event in the interval (before, after]. The timers
// are in local time, so it widens the interval by the range of possible offsets, which is about a day. It converts each
// distinct end in that range once, however many events share it.
func (m *Machine) anyClosesBetween(before, after confirmedTime) bool {
	if !m.catalogue.settings.ClosesAtEnd() || after.minute() <= before.minute() {
		return false
	}

	ends := treeOf(m.timers.showEnds).Iter()
	defer ends.Release()
	for _, zone := range m.catalogue.zones {
		offsets := m.catalogue.offsetsOf(zone.Zone)
		next := showEnd{city: zone.City, local: before.minute() + cluster.MinOffset}
		for ; ends.Seek(next); next.local = ends.Item().local + 1 {
			end := ends.Item()
			if end.city != zone.City || end.local > after.minute()+cluster.MaxOffset {
				break
			}
			if moment := offsets.MomentOf(end.local); moment > before.minute() && moment <= after.minute() {
				return true
			}
		}
	}
	return false
}
