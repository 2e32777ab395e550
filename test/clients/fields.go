package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"dems/test/clients/oapi"
	"dems/test/clients/ogen"
)

// fullEvent has every field.
const fullEvent = `{"capacity":9,"title":"Hamlet","venue":"Hall 1","description":"A prince hesitates.",
	"date":"2099-01-15","endDate":"2099-01-16","startTime":"19:00","endTime":"22:00",
	"opens":"2020-01-01T00:00:00Z","closes":"2099-01-01T00:00:00Z","offerSeconds":900,
	"seatsPerCustomer":4,"categories":{"box":2},"paid":true,"plan":"TOR:main","blocked":["Stalls/A/1"],"ticketTypes":["Adult","Child"]}`

// changeOneField makes an event with every field, and changes one at a time with both clients. It prints the
// fields that differ after each change.
func changeOneField(ctx context.Context, url string) error {
	const eventType, eventID = "seminar", "TOR:hamlet"

	first, err := newOAPI(url, "TORM0001")
	if err != nil {
		return err
	}
	second, err := ogen.NewClient(url, customer("TORM0001"))
	if err != nil {
		return err
	}

	var fields map[string]any
	if err := json.Unmarshal([]byte(fullEvent), &fields); err != nil {
		return err
	}
	if count := reflect.TypeFor[oapi.Capacity]().NumField(); count != len(fields) {
		return fmt.Errorf("an event has %d fields, but fullEvent has %d", count, len(fields))
	}

	withOAPI := func(body oapi.Capacity) (any, error) {
		return first.AddEventWithResponse(ctx, eventType, eventID, nil, body)
	}
	withText := func(body string) (any, error) {
		return first.AddEventWithBodyWithResponse(ctx, eventType, eventID, nil, "application/json", strings.NewReader(body))
	}
	withOgen := func(body ogen.Capacity) (any, error) {
		return second.AddEvent(ctx, &body, ogen.AddEventParams{EventType: eventType, EventID: eventID})
	}

	plan := strings.NewReader(`{"rows":[{"section":"Stalls","row":"A","category":"stalls","places":"1-20"}]}`)
	if _, err := first.PutPlanWithBodyWithResponse(ctx, "TOR:main", nil, "application/json", plan); err != nil {
		return err
	}

	var before map[string]any
	for _, change := range []func() (any, error){
		func() (any, error) { return withText(fullEvent) },
		func() (any, error) { return withOAPI(oapi.Capacity{Capacity: new(10)}) },
		func() (any, error) { return withOAPI(oapi.Capacity{Title: new("Macbeth")}) },
		func() (any, error) { return withOgen(ogen.Capacity{Capacity: ogen.NewOptNilInt(11)}) },
		func() (any, error) { return withOgen(ogen.Capacity{Venue: ogen.OptNilString{Set: true, Null: true}}) },
		func() (any, error) { return withText(`{"closes":null}`) }, // a nil pointer of oapi-codegen is left out
		func() (any, error) { return withOAPI(oapi.Capacity{Paid: new(false)}) },
	} {
		if _, err := change(); err != nil {
			return err
		}

		answer, err := first.GetEventWithResponse(ctx, eventType, eventID)
		if err != nil {
			return err
		}
		var after struct{ Event map[string]any }
		if err := json.Unmarshal(answer.Body, &after); err != nil {
			return err
		}

		for _, name := range slices.Sorted(maps.Keys(fields)) {
			switch value := after.Event[name]; {
			case before == nil && value == nil:
				return fmt.Errorf("the event lacks %s: %s", name, answer.Body)
			case before != nil && !reflect.DeepEqual(before[name], value):
				fmt.Printf("%s=%v ", name, value)
			}
		}
		fmt.Println()
		before = after.Event
	}
	return nil
}
