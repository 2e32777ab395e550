package cli

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dems"
	"dems/client"
	"dems/internal/importing/sheet"
	"dems/internal/program/input"
)

// ParseType parses the name of an event type, and returns a key without an ID. It accepts any well-formed name, because
// only a front end knows which custom types exist, and whether a final s is a plural.
func ParseType(text string) (dems.EventKey, error) {
	catalogue := dems.Catalogue{AnyType: true}
	if key, valid := catalogue.ParseType(text); valid {
		return key, nil
	}

	// UnmarshalText is called only for its detailed error message.
	var refused dems.EventType
	return dems.EventKey{}, cmp.Or(refused.UnmarshalText([]byte(text)), dems.Errorf(dems.InvalidEventType,
		"%q is not valid. %s", text, dems.InvalidEventType.Advice()))
}

// ParseEvent parses an event in one or more words, as in play/TOR:hamlet-0115 or Trade Show
// TORM100519. One word is the ID, and those before or after it are the type. Either may be absent.
func ParseEvent(words ...string) (key dems.EventKey, err error) {
	isBetween := func(r rune) bool { return r == '/' || input.IsSpace(r) }
	parts := strings.FieldsFunc(strings.Join(words, " "), isBetween)

	if text := strings.Join(words, " "); strings.Contains(text, "=") {
		return key, fmt.Errorf("%.80q is not an event: = is only for the items of order put; to book, hold or "+
			"join a waiting list, pass --seats and --category", text)
	}

	var id dems.EventID
	at := findID(parts)
	if at >= 0 {
		if err := id.UnmarshalText([]byte(parts[at])); err != nil {
			return key, err
		}
		parts = slices.Delete(parts, at, at+1)
	}

	switch {
	case slices.ContainsFunc(parts, IsEventID):
		return key, fmt.Errorf("%q is more than one event: specify one type and one ID, such as seminar/TORM100519", words)
	case at > 0 && at < len(parts):
		return key, fmt.Errorf("unexpected %.80q after the event ID %s: an event is a type and an ID, and neither "+
			"can contain spaces",
			strings.Join(parts[at:], " "), id)
	case len(parts) == 0 && id != dems.EventID{}:
		return dems.EventKey{ID: id}, nil
	}

	key, err = ParseType(strings.Join(parts, " "))
	return key.WithID(id), err
}

// findID returns the index of the word that is meant as the event ID, or -1. If no word is an ID, it picks the one with
// the most digits, so that a typo such as TORM10051 is reported as an invalid ID. That is only the fallback, because
// type names can contain digits too.
func findID(words []string) int {
	if at := slices.IndexFunc(words, IsEventID); at >= 0 {
		return at
	}

	found, most := -1, 1
	for at, word := range words {
		if digits := len(digit.FindAllString(word, -1)); digits >= most {
			found, most = at, digits
		}
	}
	return found
}

var digit = regexp.MustCompile(`\d`)

// IsEventID reports whether word is a valid short ID, or contains a colon as a custom ID does.
func IsEventID(word string) bool {
	_, valid := dems.ParseEventID(word)
	return valid || strings.Contains(word, ":")
}

// ParseWholeEvent is like ParseEvent, but requires both the type and the ID.
func ParseWholeEvent(words ...string) (dems.EventKey, error) {
	key, err := ParseEvent(words...)
	switch {
	case err != nil:
		return key, err
	case key.ID == (dems.EventID{}):
		return key, LacksID(key, strings.Join(words, " "))
	case key.Type == 0:
		return key, dems.Errorf(dems.InvalidEventType,
			"The event type is missing for %s. Include it, for example seminar/%s.", key.ID, key.ID)
	}
	return key, nil
}

// LacksID returns the error for text, which was parsed as the type in key and has no event ID. What looks like a custom
// type may really be a custom ID without its city, so the message then explains the format of IDs.
func LacksID(key dems.EventKey, text string) error {
	if key.Type == dems.OwnType {
		return dems.Errorf(dems.InvalidEventID, "%.80q has no event ID. %s", text, dems.InvalidEventID.Advice())
	}
	return dems.Errorf(dems.InvalidEventID, "The event ID is missing for %s. Include it, for example "+
		"%s/TORM100519.", key.Type, key.Type)
}

// ReadEvent parses the arguments of a command that takes an event.
func ReadEvent(c *dems.Command, arguments []string) (err error) {
	c.Event, err = ParseWholeEvent(arguments...)
	return err
}

// ParseCustomer parses text, the value of --customer. If it is empty, the result is user, who must then be a customer.
func ParseCustomer(text string, user dems.UserID) (customer dems.UserID, err error) {
	if text == "" && user.IsDoor() {
		return user, Failuref(dems.ForbiddenRole, "The door role can only browse events and check tickets in.")
	}
	if text == "" && !user.IsCustomer() {
		return user, fmt.Errorf("a %s acts on behalf of a customer: specify which one, for example --customer MTLC0001",
			roleNames[user.Role])
	}
	if text == "" {
		return user, nil
	}
	if err = customer.UnmarshalText([]byte(text)); err == nil && !customer.IsCustomer() {
		err = dems.Errorf(dems.InvalidUserID, "%s is a %s, but --customer must be a customer, such as TORC0001.", customer,
			roleNames[customer.Role])
	}
	if err != nil && strings.Contains(text, "@") { // an error must not quote an address
		err = dems.Errorf(dems.InvalidUserID, "Specify the customer's ID instead of an email address. "+
			"A manager can look it up with demsctl contact find.")
	}
	return customer, err
}

var roleNames = map[dems.Role]string{dems.Manager: "manager", dems.Shop: "shop", dems.Door: "door"}

// Names returns the names of values.
func Names[T fmt.Stringer](values []T) []string {
	texts := make([]string, len(values))
	for i, value := range values {
		texts[i] = value.String()
	}
	return texts
}

// FindCity returns the city that text identifies, by its three letters or by its name in the cluster's registry.
func FindCity(ctx context.Context, api *client.Client, text string) (dems.City, error) {
	if city, ok := dems.ParseCity(text); ok {
		return city, nil
	}

	registry, err := api.Registry(ctx)
	if err != nil {
		return dems.City{}, err
	}
	return sheet.CityNamed(registry.Cities, text)
}
