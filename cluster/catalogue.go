package cluster

import (
	"unicode/utf8"

	"dems"
)

// AppendCatalogue appends the encoding of a catalogue's types, zones and settings.
func AppendCatalogue(dst []byte, catalogue *dems.Catalogue) []byte {
	return Append(dst, catalogue, CatalogueFields)
}

// DecodeCatalogue is the inverse of AppendCatalogue. The catalogue has no cities.
func DecodeCatalogue(data []byte) (dems.Catalogue, error) {
	return Decode(data, "catalogue", CatalogueFields)
}

// CatalogueFields are the types, the zones and the settings.
func CatalogueFields(c *Codec, catalogue *dems.Catalogue) {
	List(c, &catalogue.Types, dems.MaxTypes, 4, namedTypeFields)
	List(c, &catalogue.Zones, dems.MaxCities, 5, cityZoneFields)
	settingsFields(c, &catalogue.Settings)
}

func namedTypeFields(c *Codec, t *dems.NamedType) {
	Text(c, &t.Name, dems.MaxTypeNameBytes)
	labelFields(c, &t.Label)
	c.Check(dems.KeyOf(t.Name, dems.EventID{}).ValidType(), "a malformed name of a type")
}

func labelFields(c *Codec, label *string) { Text(c, label, dems.MaxTitleCharacters*utf8.UTFMax) }

func cityZoneFields(c *Codec, zone *dems.CityZone) {
	c.Fixed(zone.City[:])
	nameFields(c, &zone.Zone, dems.MaxZoneBytes)
}

// settingsFields are closeAtEnd and closeWhenOver, each after a mark and only if it is set, and the monthly limit.
func settingsFields(c *Codec, settings *dems.Settings) {
	if markFields(c, deskMark, settings.CloseAtEnd != nil) {
		c.Flag(pointee(c, &settings.CloseAtEnd))
	}
	if markFields(c, splitMark, settings.CloseWhenOver != nil) {
		c.Flag(pointee(c, &settings.CloseWhenOver))
	}
	optionalIntegerFields(c, &settings.MonthlyLimit, dems.MaxMonthlyLimit)
}

// optionalIntegerFields are 0 for nil, else the value plus 1.
func optionalIntegerFields[T int | uint32](c *Codec, value **T, limit int) {
	var number T
	if *value != nil {
		number = **value + 1
	}

	Integer(c, &number, limit+1)
	if c.reading && number > 0 {
		*value = new(number - 1)
	}
}
