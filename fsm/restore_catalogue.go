package fsm

import (
	"dems"
	"dems/cluster"
)

func (in *snapshotReader) takeCatalogue(c *cluster.Codec) error {
	m := in.machine
	if m.catalogue.version != 0 {
		return bad("more than one catalogue")
	}

	var r catalogueRecord
	catalogueFields(c, &r)
	if r.version == 0 || len(r.Types) < len(dems.EventTypes) {
		return bad("an impossible catalogue")
	}

	types := make([]eventType, len(r.Types))
	copy(types, m.catalogue.types) // the head has the versions of the built-in types
	for i, named := range r.Types {
		types[i].id = typeOf(dems.KeyOf(named.Name, dems.EventID{}))
		types[i].label = named.Label
		if types[i].id.isOwn() {
			types[i].version = r.typeVersions[i]
		}
	}

	m.catalogue.version = r.version
	m.catalogue.types = types
	m.catalogue.zones = r.Zones
	m.catalogue.settings = r.Settings
	m.catalogue.offsets = r.offsets
	m.customers.forgottenAt = make([]uint64, forgottenGroups)
	return nil
}

// takeEventIndex reads the record of one custom event type in one city, which has the log index at which such an event
// was last added or removed.
func (in *snapshotReader) takeEventIndex(c *cluster.Codec) error {
	var read eventIndex
	var city dems.City
	eventIndexFields(c, &city, &read)

	state := in.machine.city(city)
	if state == nil || !read.eventType.isOwn() || in.lastEventIndex.compareCityAndType(city, read.eventType) >= 0 {
		return bad("an impossible type of a city, or one out of order")
	}

	in.lastEventIndex.key = read.eventType.key().WithID(dems.EventID{City: city})
	in.machine.openEventIndex(state, read.eventType).membership = read.membership
	return nil
}

// takeForgotten reads one element of customerTable.forgottenAt.
func (in *snapshotReader) takeForgotten(c *cluster.Codec) error {
	var r forgottenRecord
	forgottenFields(c, &r)

	forgottenAt := in.machine.customers.forgottenAt
	if r.group < in.nextGroup || r.group >= uint64(len(forgottenAt)) || r.index == 0 {
		return bad("an impossible group of customers, or one out of order")
	}

	forgottenAt[r.group] = r.index
	in.nextGroup = r.group + 1
	return nil
}
