package importer

import (
	"encoding/binary"
	"time"

	"dems"
	"dems/internal/field"
)

// packedEvent is what a plan keeps of an event of the cluster. There may be one for each row, so only the details
// that are set take room.
type packedEvent struct {
	key                             dems.EventKey
	capacity, booked, held, waiting uint32
	checkedIn                       uint32
	follows                         bool
	details                         string // for each that is set: its parameter, the length of its value, and the value
}

// pack encodes view without validating it. The encoding of package cluster is not used, because it would reject values
// that only a newer cluster allows.
func pack(view dems.EventView) *packedEvent {
	details := view.Body().Details
	packed := make([]byte, 0, 256)

	for p := range dems.ParameterSet(field.Parameters).All() {
		if details.Has(p) {
			value := packValue(details.Field(p))
			packed = binary.AppendUvarint(append(packed, byte(p)), uint64(len(value)))
			packed = append(packed, value...)
		}
	}
	return &packedEvent{view.Key, view.Capacity, view.Booked, view.Held, view.Waiting, view.CheckedIn, view.CapacityFollows, string(packed)}
}

func (e *packedEvent) eventKey() dems.EventKey { return e.key }

// view unpacks the event. Its Details are never nil.
func (e *packedEvent) view() dems.EventView {
	details := new(dems.Details)

	for rest := e.details; rest != ""; {
		target := details.Field(dems.Parameter(rest[0]))
		length, size := binary.Uvarint([]byte(rest[1:]))
		rest = rest[1+size:]

		unpackValue(target, rest[:length])
		rest = rest[length:]
	}
	return dems.EventView{
		Key: e.key, Capacity: e.capacity, CapacityFollows: e.follows, Booked: e.booked, Held: e.held, Waiting: e.waiting,
		CheckedIn: e.checkedIn, Details: details,
	}
}

// event unpacks the event to compare rows with it.
func (e *packedEvent) event() *event { return newEvent(e.view()) }

// packValue encodes a field, given as dems.Details.Field returns it. It ignores errors, because a test shows that every
// field can be encoded.
func packValue(value any) string {
	var data []byte
	switch value := value.(type) {
	case *string:
		return *value
	case *dems.Categories:
		return string(*value)
	case *dems.PlanID:
		return string(*value)
	case *dems.PlaceList:
		return string(*value)
	case *dems.TicketTypes:
		return string(*value)
	case *time.Time:
		data, _ = value.UTC().MarshalBinary()
	default:
		data, _ = binary.Append(nil, binary.LittleEndian, value)
	}
	return string(data)
}

// unpackValue reverses packValue.
func unpackValue(target any, value string) {
	switch target := target.(type) {
	case *string:
		*target = value
	case *dems.Categories:
		*target = dems.Categories(value)
	case *dems.PlanID:
		*target = dems.PlanID(value)
	case *dems.PlaceList:
		*target = dems.PlaceList(value)
	case *dems.TicketTypes:
		*target = dems.TicketTypes(value)
	case *time.Time:
		_ = target.UnmarshalBinary([]byte(value))
	default:
		_, _ = binary.Decode([]byte(value), binary.LittleEndian, target)
	}
}

// unpackAll returns events to compare rows with.
func unpackAll(packed []*packedEvent) []*event {
	events := make([]*event, len(packed))
	for i, e := range packed {
		events[i] = e.event()
	}
	return events
}
