package fsm

import (
	"bytes"
	"reflect"
	"testing"

	"dems"
	"dems/cluster"
	"dems/test/draw"
)

// TestAttributes checks that every field of an event's attributes is copied, hashed, shown and stored in snapshots. It
// finds the fields by reflection, so it also covers new ones. draw.Example supplies commands with sample values.
func TestAttributes(t *testing.T) {
	h, command := level2Harness(t), draw.Example(t, dems.AddEvent)
	command.Patch = dems.NewPatch(dems.Details{Title: "Jazz"})
	h.raiseTo(cluster.MaxLevel)
	h.want(dems.OK, command)
	// The first command has a fixed capacity, so a second one sets the attribute for an automatic capacity.
	h.want(dems.OK, dems.Command{Op: dems.AddEvent, By: command.By, Event: command.Event, CapacityFollows: true})
	_, added := h.machine.find(command.Event)

	// A change after a snapshot works on a copy of the event.
	snapshot := h.machine.Snapshot()
	h.want(dems.OK, draw.Example(t, dems.BookEvent))
	_, copied := h.machine.find(command.Event)
	if copied == added || copied.attributes != added.attributes {
		t.Errorf("the copy of %+v has %+v", added.attributes, copied.attributes)
	}

	// Clearing any one field must change both the event's hash and its view.
	for field := range reflect.TypeFor[attributes]().Fields() {
		without := event{
			version: added.version, scheduleVersion: added.scheduleVersion, position: added.position, attributes: added.attributes,
		}
		address := reflect.ValueOf(&without.attributes).Elem().FieldByIndex(field.Index).Addr()
		reflect.NewAt(field.Type, address.UnsafePointer()).Elem().SetZero() // the field is unexported

		switch {
		case without.attributes == added.attributes:
			t.Errorf("attributes.with or draw.ExampleRequest lacks %s", field.Name)
		case h.machine.eventSum(&without, nil) == h.machine.eventSum(added, nil):
			t.Errorf("event.hash lacks %s", field.Name)
		case without.view() == added.view():
			t.Errorf("event.view lacks %s", field.Name)
		}
	}

	var stored bytes.Buffer
	if _, err := snapshot.WriteTo(&stored); err != nil {
		t.Fatal(err)
	}
	machine, err := Restore(&stored, dems.DefaultCities())
	if err != nil {
		t.Fatalf("attributeFields may lack a field of %+v: %v", added.attributes, err)
	}

	_, restored := machine.find(command.Event)
	if !reflect.DeepEqual(restored.attributes, added.attributes) {
		t.Errorf("attributeFields stores %+v as %+v", added.attributes, restored.attributes)
	}
}
