package cluster

import (
	"slices"

	"dems"
	"dems/internal/seating"
)

// planIDFields are an ID, or "". Logs have it without escaping, so it is checked.
func planIDFields(c *Codec, id *dems.PlanID) {
	Text(c, id, len("TOR:")+dems.MaxOwnNameBytes)
	c.Check(*id == "" || id.Valid(), "a malformed ID of a plan")
}

// minPlanBytes is the smallest encoding of a plan, and minRowBytes that of a line.
const (
	minPlanBytes = 4
	minRowBytes  = 5
)

// PlanFields are those of a plan in results and snapshots. A number of places above the limit says that a drawing
// follows, so a plan without one has the bytes of level 4.
func PlanFields(c *Codec, p *dems.Plan) {
	planIDFields(c, &p.ID)
	labelFields(c, &p.Name)

	const drawn = dems.MaxPlaces + 1
	c.Check(p.Places < drawn, "too large")
	number := p.Places
	if p.Drawing != nil {
		number += drawn
	}
	Integer(c, &number, drawn+dems.MaxPlaces)
	if c.reading {
		p.Places = number % drawn
	}

	rowsFields(c, &p.Rows)
	if number >= drawn {
		wrappedDrawingFields(c, &p.Drawing)
		c.Check(!p.Drawing.IsEmpty(), "an empty drawing")
	}
}

// rowsFields are a List of lines. List itself would move the codec of every command to the heap.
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

// commandPlanFields are one parameter of a command's plan.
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
	const line = 13 // the rank, and the lengths of the texts

	size := len(plan.ID) + len(plan.Name)
	if plan.Drawing != nil {
		size += len(Append(nil, plan.Drawing, drawingFields))
	}
	for _, row := range plan.Rows {
		size += line + len(row.Section) + len(row.Row) + len(row.Category) + len(row.Places)
	}
	return size
}

// placesFields say where a party sits, or wants to. At least one of the two is set.
func placesFields(c *Codec, places *dems.PlaceList, apart *bool) {
	placeListFields(c, places)
	c.Flag(apart)
	c.Check(*places != "" || *apart, "neither places nor apart")
}

// seatsAndPlacesFields are a number of seats up to a limit. A number above the limit says that placesFields follow,
// so seats without places have the bytes of level 3.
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

// hasMovedTickets reports whether a result has former places outside its order.
func hasMovedTickets(r *dems.Result) bool {
	return r.FormerPlaces != "" || slices.ContainsFunc(r.Affected, func(a dems.Affected) bool { return a.FormerPlaces != "" })
}

// isPlacedSeat reports whether a line of a guest list has anything that level 3 lacks.
func isPlacedSeat(s dems.Seat) bool { return s.Place != "" || s.Outside }

// hasSeating reports whether a view has anything that level 3 lacks, beside its details.
func hasSeating(e *dems.EventView) bool { return e.Outside != 0 || e.Withheld != 0 }

// isNumbered reports whether the booking of a removed event has anything that level 3 lacks, beside its party.
func isNumbered(a dems.Affected) bool { return a.Tickets != nil || a.Cause != "" || a.Revision != 0 }

// numberedFields are what level 4 adds to the booking of a removed event.
func numberedFields(c *Codec, a *dems.Affected) {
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

// causeFields are one byte: 0 for none, 255 for dems.NoTarget, and else the code.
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
