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

	var read dems.Catalogue
	c.Uint(&m.catalogue.version)
	cluster.CatalogueFields(c, &read)
	if m.catalogue.version == 0 || len(read.Types) < len(dems.EventTypes) {
		return bad("an impossible catalogue")
	}

	types := make([]eventType, len(read.Types))
	copy(types, m.catalogue.types) // the head has the versions of the three
	for i, named := range read.Types {
		types[i].id, types[i].label = typeOf(dems.KeyOf(named.Name, dems.EventID{})), named.Label
		if types[i].id.isOwn() {
			c.Uint(&types[i].version)
		}
	}

	m.catalogue.types, m.catalogue.zones, m.catalogue.settings = types, read.Zones, read.Settings
	m.customers.departures = make([]uint64, departureGroups)
	return nil
}

func (in *snapshotReader) takeShelf(c *cluster.Codec) error {
	var read shelf
	var city dems.City
	shelfFields(c, &city, &read)

	state := in.machine.city(city)
	if state == nil || !read.eventType.isOwn() || in.lastShelf.compareShelf(city, read.eventType) >= 0 {
		return bad("an impossible type of a city, or one out of order")
	}

	in.lastShelf.key = read.eventType.key().WithID(dems.EventID{City: city})
	in.machine.openShelf(state, read.eventType).membership = read.membership
	return nil
}

func (in *snapshotReader) takeDeparture(c *cluster.Codec) error {
	var group, index uint64
	c.Uints(&group, &index)

	departures := in.machine.customers.departures
	if group < in.nextGroup || group >= uint64(len(departures)) || index == 0 {
		return bad("an impossible group of customers, or one out of order")
	}

	departures[group], in.nextGroup = index, group+1
	return nil
}
