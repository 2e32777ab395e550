package cluster

import (
	"unicode/utf8"

	"dems"
)

// AppendCatalogue appends the encoding of catalogue's event types, time zones and settings to dst.
func AppendCatalogue(dst []byte, catalogue *dems.Catalogue) []byte {
	return Append(dst, catalogue, CatalogueFields)
}

// DecodeCatalogue is the inverse of AppendCatalogue. The list of cities is not encoded, so it is empty in the result.
func DecodeCatalogue(data []byte) (dems.Catalogue, error) {
	return Decode(data, "catalogue", CatalogueFields)
}

// CatalogueFields encodes or decodes the event types, time zones and settings of catalogue.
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

// settingsFields encodes or decodes settings. The on/off settings were added in later feature levels, so each is
// present only if it is not nil, and is then preceded by a mark, a byte sequence that announces it (see markFields).
// The marks are named after other fields that use them too. The settings from level 11 on are in a tagged list. The
// monthly limit always follows.
func settingsFields(c *Codec, settings *dems.Settings) {
	const closeCustomWhenOverTag = 1

	list := c.Tagged()
	if list.Field(closeCustomWhenOverTag, settings.CloseCustomWhenOver != nil) {
		c.Flag(pointee(c, &settings.CloseCustomWhenOver))
	}
	list.End()

	if markFields(c, doorMark, settings.OfflineDoors != nil) {
		c.Flag(pointee(c, &settings.OfflineDoors))
	}
	if markFields(c, deskMark, settings.CloseAtEnd != nil) {
		c.Flag(pointee(c, &settings.CloseAtEnd))
	}
	if markFields(c, splitMark, settings.CloseWhenOver != nil) {
		c.Flag(pointee(c, &settings.CloseWhenOver))
	}
	optionalIntegerFields(c, &settings.MonthlyLimit, dems.MaxMonthlyLimit)
}

// optionalIntegerFields encodes or decodes an optional number from 0 to limit. Nil is encoded as 0, and any number as
// that number plus 1.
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
