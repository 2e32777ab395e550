package draw

import (
	"pgregory.net/rapid"

	"dems"
)

// OwnTypes are the own types that values are drawn from.
var OwnTypes = []dems.NamedType{{Name: "class"}, {Name: "news"}, {Name: "play", Label: "Théâtre"}}

// Catalogue has Cities and OwnTypes.
var Catalogue = dems.Catalogue{Cities: Cities, Types: OwnTypes}

var (
	userNames  = rapid.StringMatching(`[A-Za-z0-9._:|-]{1,64}`)
	eventNames = rapid.StringMatching(`[a-z0-9._-]{1,64}`)
)

// own decides whether an ID or a type is an own one. Most are not.
func own(t *rapid.T) bool { return rapid.IntRange(0, 3).Draw(t, "own") == 3 }

// User draws a user with a short or an own ID.
func User(t *rapid.T, roles ...dems.Role) dems.UserID {
	user := ShortUser(t, roles...)
	if own(t) {
		user.Number, user.Name = 0, userNames.Draw(t, "name")
	}
	return user
}

// EventID draws a short or an own ID.
func EventID(t *rapid.T) dems.EventID {
	if own(t) {
		return dems.EventID{City: City(t), Name: eventNames.Draw(t, "name")}
	}
	return ShortEventID(t)
}

// Type draws one of the three types or of OwnTypes, as a key without an ID.
func Type(t *rapid.T) dems.EventKey {
	if own(t) {
		return dems.KeyOf(rapid.SampledFrom(OwnTypes).Draw(t, "type").Name, dems.EventID{})
	}
	return dems.EventKey{Type: rapid.SampledFrom(dems.EventTypes[:]).Draw(t, "type")}
}

// Event draws a key with any type and any ID.
func Event(t *rapid.T) dems.EventKey { return Type(t).WithID(EventID(t)) }

// patchFor draws a patch that an event can take. A short ID has decided the date.
func patchFor(t *rapid.T, id dems.EventID) *dems.Patch {
	patch := Patch(t)
	if id.IsOwn() {
		return patch
	}

	for _, date := range []*dems.Date{&patch.Details.Date, &patch.Details.EndDate} {
		if *date != (dems.Date{}) {
			*date = id.Date
		}
	}
	return patch
}

// target draws the event to which a removal moves its bookings.
func target(t *rapid.T, city dems.City) dems.EventKey {
	key := Event(t)
	key.ID.City = city
	return key
}
