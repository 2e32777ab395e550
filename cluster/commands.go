package cluster

import (
	"bytes"
	"math"
	"slices"

	"dems"
	"dems/internal/field"
)

// CommandFields encodes or decodes a command: the fields that all commands have, the parameters of its operation, and
// possibly an extension (see extendedOp). It does not validate the command; dems.Cities.Check does that.
func CommandFields(c *Codec, command *dems.Command) {
	first := uint8(command.Op)
	if !c.reading && command.Extensions() != 0 {
		first |= extendedOp
	}
	Byte(c, &first)
	if c.reading {
		command.Op = dems.Op(first &^ extendedOp)
	}

	c.Check(command.Op.Valid() || command.Op.IsInternal(), "unknown operation")
	c.Time(&command.Time)
	c.User(&command.By)
	Text(c, &command.Key, dems.MaxKeyBytes)
	if command.Op.IsInternal() {
		c.Check(first&extendedOp == 0, "an extension of an internal operation")
		payloadFields(c, command)
		return
	}

	// The loop skips event IDs, because the parameter for an event's type encodes the whole dems.EventKey, including
	// the ID. It does so even for operations that take only a type.
	const ids = 1<<dems.ParamEventID | 1<<dems.ParamNewEventID | 1<<dems.ParamOldEventID
	for p := range (command.Op.Parameters() &^ extensionParameters &^ ids).All() {
		parameterFields(c, command, p)
	}
	if first&extendedOp != 0 {
		extensionFields(c, command)
	} else {
		c.Check(!command.CapacityFollows, "an extension that is not announced")
	}
}

// payloadFields encodes or decodes the parameters of an internal operation. A decoded Payload is never nil.
func payloadFields(c *Codec, command *dems.Command) {
	var payload []byte
	if command.Payload != nil {
		payload = *command.Payload
	}

	c.User(&command.Customer)
	c.Bytes(&payload, maxPayloadBytes)
	if c.reading {
		command.Payload = new(bytes.Clone(payload))
	}
}

// parameterFields encodes or decodes the parameter p of command. The Go type of its field determines the encoding.
func parameterFields(c *Codec, command *dems.Command, p dems.Parameter) {
	switch value := command.Field(p).(type) {
	case *dems.UserID:
		// The customer was added to cancelTicket later, so extensionFields handles it for that operation.
		if command.Op != dems.CancelTicket {
			userFields(c, value, command.By.Name) // the customer is usually the user who sent the command
		}
	case *dems.EventKey:
		c.Event(value)
	case *dems.BookingPolicy:
		policyFields(c, value)
	case *int:
		Integer(c, value, encodingLimit(p))
	case *uint32:
		if p == dems.ParamCapacity {
			CapacityFields(c, value, &command.CapacityFollows)
			return
		}
		Integer(c, value, encodingLimit(p))
	case *uint64:
		// The ticket number was added to checkIn later, so extensionFields handles it for that operation.
		if isExtension := p == dems.ParamTicket && command.Op == dems.CheckIn; !isExtension {
			c.Uint(value)
		}
	case *string:
		if p == dems.ParamOrderID {
			orderIDFields(c, value)
		} else {
			labelFields(c, value)
		}
	case *bool:
		c.Flag(value)
	case *dems.TicketCode:
		c.Fixed(value[:])
	case **[]dems.Item:
		commandItemFields(c, command)
	case **dems.Plan:
		commandPlanFields(c, command, p)
	case **dems.Retyping:
		retypingFields(c, value)
	default:
		c.Check(false, "no encoding for the parameter "+p.String())
	}
}

// retypingFields encodes or decodes the payload of setTicketType. A decoded payload is never nil.
func retypingFields(c *Codec, payload **dems.Retyping) {
	if retyping := pointee(c, payload); retyping != nil {
		Text(c, &retyping.TicketType, maxTypeBytes)
	} else {
		c.Check(false, "setTicketType without its payload")
	}
}

// storedPolicies lists the booking policies by their stored numbers. 0 has always meant Rebook, so it cannot stand for the
// policy's zero value.
var storedPolicies = []dems.BookingPolicy{dems.Rebook, dems.CancelBookings, dems.Refuse, dems.Archive, dems.RebookIfSafe}

func policyFields(c *Codec, policy *dems.BookingPolicy) {
	stored := uint8(slices.Index(storedPolicies, *policy)) // 255 for an unknown policy
	Byte(c, &stored)

	isKnown := int(stored) < len(storedPolicies)
	c.Check(isKnown, "unknown booking policy")
	if c.reading && isKnown {
		*policy = storedPolicies[stored]
	}
}

// CapacityFields encodes or decodes an event's capacity, and whether that capacity is automatic (follows). An automatic
// capacity is preceded by a mark (see markFields), so a fixed one keeps the encoding that it had at feature level 1.
func CapacityFields(c *Codec, capacity *uint32, follows *bool) {
	if markFields(c, splitMark, *follows) && c.reading {
		*follows = true
	}
	Integer(c, capacity, dems.MaxCapacity)
}

// encodingLimit returns the largest value of the parameter p that can be encoded. dems.Cities.Check may enforce a lower
// limit.
func encodingLimit(p dems.Parameter) int {
	switch p {
	case dems.ParamLimit:
		return dems.MaxPage
	case dems.ParamSeconds, dems.ParamHoldSeconds:
		return dems.MaxShopHoldSeconds
	}
	return math.MaxInt32
}

// extendedOp is a bit in the first byte of a command. It is set if the command is extended, which means that it uses a
// parameter that was added to its operation in a later feature level. Those parameters follow the others, in an
// extension.
//
// A command that uses none of them thus keeps its original encoding. That matters because the state stores a
// fingerprint of the encoded command with each idempotency key, and a retry must have the same fingerprint.
const extendedOp = 0x80

// extensionParameters are the parameters that are encoded in a command's extension.
const extensionParameters = field.Parameters | dems.PreconditionParameters | 1<<dems.ParamTo |
	1<<dems.ParamSeats | 1<<dems.ParamCategory | 1<<dems.ParamState | 1<<dems.ParamPlaces | 1<<dems.ParamApart |
	1<<dems.ParamFromOrder | 1<<dems.ParamDrawing | 1<<dems.ParamVersion | 1<<dems.ParamOverLimit |
	1<<dems.ParamScannedAt | 1<<dems.ParamCheckedIn | 1<<dems.ParamSeatTypes | 1<<dems.ParamPassedAt | 1<<dems.ParamUnlistedTypes

// The flags in the first byte of an extension. mustExist and onlyHeld are the values of Command.If.Exists and
// Command.OnlyHeld, and the others say which optional fields follow. Feature level 2 has only mustExist.
const (
	mustExist byte = 1 << iota
	hasTarget
	hasSeatCount
	onlyHeld
	hasTicket
	hasPlaces
	hasFromOrder
	hasVersion
)

// The tags of an extension's tagged list.
const (
	seatTypesTag Tag = iota + 1
	passedAtTag
	holderTag
	unlistedTypesTag
)

// CommandBytes returns an upper bound for the encoded size of a command.
func CommandBytes(command *dems.Command) int {
	const fixed = 128 // covers all fields other than texts, and the length prefixes of the texts

	size := fixed + len(command.Key) + len(command.Label) + len(command.Places) + len(command.Place) + nameBytes(command)
	size += len(command.TicketTypes)
	if command.Retyping != nil {
		size += len(command.Retyping.TicketType)
	}
	if from := command.FromOrder; from != nil {
		size += len(from.Customer.Name) + len(from.ID)
	}
	if command.Patch != nil {
		size += patchBytes(command.Patch)
	}
	if command.Payload != nil {
		size += len(*command.Payload)
	}
	if command.Plan != nil {
		size += planBytes(command.Plan)
	}
	return size
}

// extensionFields encodes or decodes the extension, which follows the other parameters of an extended command.
func extensionFields(c *Codec, command *dems.Command) {
	var flags byte
	if command.If.Exists {
		flags |= mustExist
	}
	if command.Extensions().Has(dems.ParamTo) {
		flags |= hasTarget
	}
	if command.Seats != 0 || command.Category != "" {
		flags |= hasSeatCount
	}
	if command.OnlyHeld {
		flags |= onlyHeld
	}
	if command.Extensions().Has(dems.ParamTicket) {
		flags |= hasTicket
	}
	if command.Places != "" || command.Apart {
		flags |= hasPlaces
	}
	if command.FromOrder != nil {
		flags |= hasFromOrder
	}
	if command.Version != 0 {
		flags |= hasVersion
	}
	Byte(c, &flags)
	if c.reading {
		command.If.Exists, command.OnlyHeld = flags&mustExist != 0, flags&onlyHeld != 0
	}

	// All bits of flags are in use, so OverLimit and ScannedAt are announced by marks.
	if markFields(c, deskMark, command.OverLimit) && c.reading {
		command.OverLimit = true
	}
	if markFields(c, doorMark, !command.ScannedAt.IsZero()) {
		optionalTimeFields(c, &command.ScannedAt)
		c.Check(!command.ScannedAt.IsZero(), "an empty time of a scan")
	}

	list := c.Tagged()
	if list.Field(seatTypesTag, command.TicketTypes != "") {
		TicketTypesFields(c, &command.TicketTypes)
		c.Check(command.TicketTypes != "", "empty ticket types")
	}
	if list.Field(passedAtTag, !command.PassedAt.IsZero()) {
		optionalTimeFields(c, &command.PassedAt)
		c.Check(!command.PassedAt.IsZero(), "an empty passedAt")
	}
	if list.Field(holderTag, command.ChecksHolder()) {
		c.User(&command.Customer)
		c.Check(command.ChecksHolder(), "a ticket's holder that is empty, or is no extension")
	}
	if list.Field(unlistedTypesTag, command.UnlistedTypes) && c.reading {
		command.UnlistedTypes = true
	}
	list.End()

	c.Uint(&command.If.Revision)
	c.Flag(&command.If.Absent)
	patchFields(c, &command.Patch)
	if flags&hasTarget != 0 {
		c.Event(&command.To)
		c.Check(command.Extensions().Has(dems.ParamTo), "an empty target")
	}
	if flags&hasSeatCount != 0 {
		Integer(c, &command.Seats, dems.MaxSeats)
		categoryFields(c, &command.Category)
		c.Check(command.Seats != 0 || command.Category != "", "neither seats nor a category")
	}
	if flags&hasTicket != 0 {
		c.Uint(&command.Ticket)
		c.Check(command.Extensions().Has(dems.ParamTicket), "a ticket that is no extension")
	}
	if flags&hasPlaces != 0 {
		placesFields(c, &command.Places, &command.Apart)
	}
	if flags&hasFromOrder != 0 {
		from := pointee(c, &command.FromOrder)
		c.User(&from.Customer)
		orderIDFields(c, &from.ID)
	}
	if flags&hasVersion != 0 {
		c.Uint(&command.Version)
		c.Check(command.Version != 0, "an empty version")
	}
	// putPlan is extended only if it has a drawing, so the drawing needs no flag.
	if command.Op == dems.PutPlan && command.Plan != nil {
		wrappedDrawingFields(c, &command.Plan.Drawing)
	}

	c.Check(command.Extensions() != 0, "an empty extension")
	c.Check(command.Extensions()&^command.Op.Parameters() == 0, "an extension that the operation does not take")
}
