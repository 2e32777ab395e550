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

// settingsFields are 0 for no monthly limit, else the limit plus 1.
func settingsFields(c *Codec, settings *dems.Settings) {
	number := 0
	if settings.MonthlyLimit != nil {
		number = *settings.MonthlyLimit + 1
	}

	Integer(c, &number, dems.MaxMonthlyLimit+1)
	if c.reading && number > 0 {
		settings.MonthlyLimit = new(number - 1)
	}
}
