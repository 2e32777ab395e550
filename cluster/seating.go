package cluster

import (
	"slices"

	"dems"
	"dems/internal/seating"
)

// planIDFields encodes or decodes the ID of a seating plan, or "". It validates the ID, because city logs include it
// without escaping.
func planIDFields(c *Codec, id *dems.PlanID) {
	Text(c, id, len("TOR:")+dems.MaxOwnNameBytes)
	c.Check(*id == "" || id.Valid(), "a malformed ID of a plan")
}

// minPlanBytes and minRowBytes are the minimum encoded sizes of a dems.Plan and a dems.PlanRow.
const (
	minPlanBytes = 4
	minRowBytes  = 5
)

// PlanFields encodes or decodes a seating plan, as it appears in results and Raft snapshots.
//
// Drawings were added in feature level 6. To signal that one follows, the number of seats is increased beyond its
// limit. A plan without a drawing thus keeps its earlier encoding.
func PlanFields(c *Codec, p *dems.Plan) {
	planIDFields(c, &p.ID)
	labelFields(c, &p.Name)

	const drawingFollows = dems.MaxPlaces + 1
	c.Check(p.Places < drawingFollows, "too large")
	number := p.Places
	if p.Drawing != nil {
		number += drawingFollows
	}
	Integer(c, &number, drawingFollows+dems.MaxPlaces)
	if c.reading {
		p.Places = number % drawingFollows
	}

	rowsFields(c, &p.Rows)
	if number >= drawingFollows {
		wrappedDrawingFields(c, &p.Drawing)
		c.Check(!p.Drawing.IsEmpty(), "an empty drawing")
	}
}

// rowsFields encodes or decodes rows in the same format as List. It does not call List, because that would make c
// escape to the heap, and cost an allocation for every command.
func rowsFields(c *Codec, rows *[]dems.PlanRow) {
	count := len(*rows)
	Integer(c, &count, dems.MaxPlaces)
	c.Check(!c.reading || count <= len(c.data)/minRowBytes, "truncated")
	if c.reading && c.err == nil && count > 0 {
		*rows = make([]dems.PlanRow, count)
	}

	for i := range *rows {
		row := &(*rows)[i]
		Text(c, &row.Section, dems.MaxPlanBytes)
		Text(c, &row.Row, dems.MaxPlanBytes)
		categoryFields(c, &row.Category)
		Text(c, &row.Places, dems.MaxPlanBytes)
		Integer(c, &row.Rank, dems.MaxPlaces)
	}
}

// commandPlanFields encodes or decodes the field of command.Plan that corresponds to the parameter p.
func commandPlanFields(c *Codec, command *dems.Command, p dems.Parameter) {
	plan := command.Plan
	if plan == nil {
		plan = new(dems.Plan)
	}
	if c.reading {
		command.Plan = plan
	}

	switch p {
	case dems.ParamPlanID:
		planIDFields(c, &plan.ID)
	case dems.ParamName:
		labelFields(c, &plan.Name)
	default:
		rowsFields(c, &plan.Rows)
	}
}

// planBytes returns an upper bound for the encoded size of a plan.
func planBytes(plan *dems.Plan) int {
	const line = 13 // per row: covers its rank and the length prefixes of its texts

	size := len(plan.ID) + len(plan.Name)
	if plan.Drawing != nil {
		size += len(Append(nil, plan.Drawing, drawingFields))
	}
	for _, row := range plan.Rows {
		size += line + len(row.Section) + len(row.Row) + len(row.Category) + len(row.Places)
	}
	return size
}

// placesFields encodes or decodes a party's seat numbers (places), and whether it accepts seats that are not together
// (apart). At least one of the two must be set.
func placesFields(c *Codec, places *dems.PlaceList, apart *bool) {
	placeListFields(c, places)
	c.Flag(apart)
	c.Check(*places != "" || *apart, "neither places nor apart")
}

// seatsAndPlacesFields encodes or decodes a number of seats from 0 to limit, followed by placesFields if places or
// apart is set. To signal that they follow, it adds limit+1 to the number. Without them, the number keeps the encoding
// that it had at feature level 3.
func seatsAndPlacesFields(c *Codec, seats *uint32, limit uint32, places *dems.PlaceList, apart *bool) {
	c.Check(*seats <= limit, "too large")
	number := *seats
	if *places != "" || *apart {
		number += limit + 1
	}

	Integer(c, &number, int(2*limit+1))
	if number > limit {
		number -= limit + 1
		placesFields(c, places, apart)
	}
	if c.reading {
		*seats = number
	}
}

func placeFields(c *Codec, place *string) { Text(c, place, seating.MaxNameBytes) }

func placeListFields(c *Codec, places *dems.PlaceList) {
	Text(c, places, dems.MaxSeats*(seating.MaxNameBytes+1))
}

// hasMovedTickets reports whether r or one of its affected bookings has FormerPlaces, the previous seat numbers of
// tickets that were moved. Those in r.Order do not count, because OrderFields encodes them.
func hasMovedTickets(r *dems.Result) bool {
	return r.FormerPlaces != "" || slices.ContainsFunc(r.Affected, func(a dems.Affected) bool { return a.FormerPlaces != "" })
}

// isPlacedSeat reports whether s, a line of a guest list, uses a field that was added in feature level 4: a seat
// number, or that the guest has checked out.
func isPlacedSeat(s dems.Seat) bool { return s.Place != "" || s.Outside }

// hasSeating reports whether e uses one of the counts that were added in feature level 4.
func hasSeating(e *dems.EventView) bool { return e.Outside != 0 || e.Withheld != 0 }

// isDetailedAffected reports whether a, a booking at a removed event, uses any of the fields that
// detailedAffectedFields encodes.
func isDetailedAffected(a dems.Affected) bool {
	return a.Tickets != nil || a.Cause != "" || a.Revision != 0
}

// detailedAffectedFields encodes or decodes the fields that feature level 4 added to a booking at a removed event: its
// ticket numbers, why it was cancelled, and the revision of its order.
func detailedAffectedFields(c *Codec, a *dems.Affected) {
	var tickets []uint64
	if a.Tickets != nil {
		tickets = *a.Tickets
	}
	List(c, &tickets, dems.MaxSeats, 1, (*Codec).Uint)
	if c.reading && tickets != nil {
		a.Tickets = new(tickets)
	}

	causeFields(c, &a.Cause)
	c.Uint(&a.Revision)
}

// causeFields encodes or decodes the reason why a booking was cancelled, as one byte: 0 for none, 255 for
// dems.NoTarget, and otherwise the dems.Code with that name.
func causeFields(c *Codec, cause *dems.Cause) {
	const noTarget dems.Code = 255

	var code dems.Code
	if *cause == dems.NoTarget {
		code = noTarget
	} else if *cause != "" {
		code, _ = dems.ParseCode(string(*cause))
	}

	Byte(c, &code)
	c.Check(code == noTarget || code.Valid(), "unknown cause")
	switch {
	case !c.reading, code == dems.OK:
	case code == noTarget:
		*cause = dems.NoTarget
	default:
		*cause = dems.Cause(code.String())
	}
}
