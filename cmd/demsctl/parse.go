package main

import (
	"errors"
	"fmt"
	"strings"

	"dems"
	"dems/internal/commandline"
	"dems/internal/input"
)

// parseEvent parses an event in one or more words, as in seminar/TORM100519 or Trade Show
// TORM100519. The word with digits is the ID, the others are the type. Either may be absent.
func parseEvent(words ...string) (key dems.EventKey, err error) {
	var types []string
	isBetween := func(r rune) bool { return r == '/' || input.IsSpace(r) }
	for _, part := range strings.FieldsFunc(strings.Join(words, " "), isBetween) {
		if !strings.ContainsAny(part, "0123456789") {
			types = append(types, part)
		} else if key.ID != (dems.EventID{}) {
			return key, fmt.Errorf("%q is more than one event: write a type and an ID, as in seminar/TORM100519", words)
		} else if err := key.ID.UnmarshalText([]byte(part)); err != nil {
			return key, err
		}
	}
	eventType := strings.Join(types, " ")
	if eventType == "" && key.ID != (dems.EventID{}) {
		return key, nil
	}
	if err = key.Type.UnmarshalText([]byte(eventType)); err != nil {
		if near := commandline.DidYouMean(eventType, names(dems.EventTypes[:])...); near != "" {
			err = dems.Errorf(dems.InvalidEventType, "%q is not valid%s", eventType, near)
		}
	}
	return key, err
}

// parseWholeEvent is parseEvent for an event with its type and its ID.
func parseWholeEvent(words ...string) (dems.EventKey, error) {
	key, err := parseEvent(words...)
	switch {
	case err != nil:
		return key, err
	case key.ID == (dems.EventID{}):
		return key, dems.Errorf(dems.InvalidEventID,
			"Which %s? Write the ID, too, as in %s/TORM100519.", key.Type, key.Type)
	case key.Type == 0:
		return key, dems.Errorf(dems.InvalidEventType,
			"What is %s? Write the type, too, as in seminar/%s.", key.ID, key.ID)
	}
	return key, nil
}

// readEvent parses the arguments of a command that takes an event.
func readEvent(c *dems.Command, arguments []string) (err error) {
	c.Event, err = parseWholeEvent(arguments...)
	return err
}

// parseCustomer parses the customer that an operation is for. "" is the user, if that is a
// customer.
func parseCustomer(text string, user dems.UserID) (customer dems.UserID, err error) {
	if text == "" && !user.IsCustomer() {
		return user, errors.New("a manager acts for a customer: name one with --customer, as in --customer MTLC0001")
	}
	if text == "" {
		return user, nil
	}
	if err = customer.UnmarshalText([]byte(text)); err == nil && !customer.IsCustomer() {
		err = dems.Errorf(dems.InvalidUserID, "%s is a manager; --customer is a customer, as in TORC0001.", customer)
	}
	return customer, err
}

// names returns the names of values.
func names[T fmt.Stringer](values []T) []string {
	texts := make([]string, len(values))
	for i, value := range values {
		texts[i] = value.String()
	}
	return texts
}
