package fsm

import (
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/seating"
)

// plan is a seating plan as a manager has uploaded it, with the layout that is compiled from its rows. It is immutable,
// and has no drawing; see drawnPlan.
type plan struct {
	dems.Plan
	layout *seating.Plan
	empty  *seating.Hall // events share it until a place is taken or blocked
}

// newPlan compiles put. It returns nil if the rows are invalid.
func newPlan(put dems.Plan) *plan {
	layout, err := seating.Compile(put.Rows)
	if err != nil {
		return nil
	}

	put.Places, put.Drawing = uint32(layout.Len()), nil
	return &plan{Plan: put, layout: layout, empty: seating.NewHall(layout)}
}

// drawnPlan is a plan together with its drawing, as the state stores it. Events point to the plan alone, so no rule can
// read the drawing, and replacing the drawing changes no event.
//
// The drawing is served with its plan, so a client cannot get a drawing that doesn't match the plan. A web page that is
// already open keeps the drawing that it has loaded. Coordinates are integers, to keep floating point out of the
// digest.
type drawnPlan struct {
	*plan
	drawing *dems.Drawing // may be nil
}

// whole returns the plan with its rows and its drawing.
func (p drawnPlan) whole() *dems.Plan {
	whole := p.Plan
	whole.Drawing = p.drawing
	return &whole
}

func (p drawnPlan) hash() hash { return hashFields(planSeed, p.whole(), cluster.PlanFields) }

// fits reports whether the drawing, if there is one, is valid and has a position for each place of the plan.
func (p drawnPlan) fits() bool {
	if p.drawing == nil {
		return true
	}
	putting := dems.Command{Op: dems.PutPlan, Plan: p.whole()}
	return len(p.drawing.Positions) == p.layout.Len() && dems.Cities(nil).CheckParameters(&putting) == dems.OK
}

// hasPlacesOf reports whether two plans have the same places in the same order.
func (p *plan) hasPlacesOf(other *plan) bool {
	if p.Places != other.Places {
		return false
	}

	var own, others []byte
	for place := range seating.Place(p.Places) {
		own, others = p.layout.AppendName(own[:0], place), other.layout.AppendName(others[:0], place)
		if !slices.Equal(own, others) {
			return false
		}
	}
	return true
}

// summary returns the plan without its rows.
func (p *plan) summary() dems.Plan { return dems.Plan{ID: p.ID, Name: p.Name, Places: p.Places} }

// layoutOrNil returns p.layout, or nil if p is nil.
func (p *plan) layoutOrNil() *seating.Plan {
	if p == nil {
		return nil
	}
	return p.layout
}

// has reports whether the plan has places of a category. The receiver may be nil.
func (p *plan) has(category string) bool {
	if p == nil {
		return false
	}
	_, found := p.layout.Category(category)
	return found
}

// find returns the place called name, and reports whether it exists in category. The receiver may be nil.
func (p *plan) find(name, category string) (seating.Place, bool) {
	if p == nil {
		return 0, false
	}
	place, found := p.layout.Find(name)
	return place, found && p.layout.CategoryOf(place) == category
}

// names returns the names of places, as results show them. The receiver may be nil if places is empty.
func (p *plan) names(places []seating.Place) dems.PlaceList {
	if len(places) == 0 {
		return ""
	}

	text := make([]byte, 0, 128)
	for _, place := range places {
		text = append(p.layout.AppendName(text, place), ',')
	}
	return dems.PlaceList(text[:len(text)-1])
}

func (s *state) searchPlan(id dems.PlanID) (at int, found bool) {
	return search(s.plans, id, func(p drawnPlan) dems.PlanID { return p.ID })
}

// findPlan returns a plan, or nil.
func (s *state) findPlan(id dems.PlanID) *plan { return s.findDrawn(id).plan }

// findDrawn returns a plan with its drawing, or the zero value.
func (s *state) findDrawn(id dems.PlanID) drawnPlan {
	if at, found := s.searchPlan(id); found {
		return s.plans[at]
	}
	return drawnPlan{}
}

// isUsed reports whether any event uses p. It visits every event, which is acceptable because it runs only when a
// manager replaces or removes a plan.
func (s *state) isUsed(p *plan) bool {
	for _, e := range s.events.All() {
		if e.plan() == p {
			return true
		}
	}
	return false
}

// operatePutPlan adds or replaces a seating plan. It accepts an unchanged name and rows even while the plan is in use,
// so that a setup can be run again and a drawing can be replaced. Compiling the rows is slow, so the checks that do not
// need it come first.
func (m *Machine) operatePutPlan(command *dems.Command, result *dems.Result) dems.Code {
	put, former := command.Plan, m.findDrawn(command.Plan.ID)
	exists := former.plan != nil
	isSame := exists && former.Name == put.Name && slices.Equal(former.Rows, put.Rows)
	next := drawnPlan{plan: former.plan}
	switch {
	case !exists && len(m.plans) >= dems.MaxPlans:
		return dems.TooManyPlans
	case isSame && put.Drawing == nil:
		result.Outcome, result.Plans = dems.Updated, []dems.Plan{former.summary()}
		return dems.OK
	case isSame: // only the drawing changes
	case exists && m.isUsed(former.plan):
		return dems.PlanInUse
	default:
		next.plan = newPlan(*put)
	}

	switch {
	case next.plan == nil:
		return dems.MalformedRequest
	case m.placesExcept(former.plan)+int(next.Places) > m.limits.places:
		return dems.TooManyPlans
	case !put.Drawing.IsEmpty():
		next.drawing = put.Drawing
	case put.Drawing == nil && former.drawing != nil && next.hasPlacesOf(former.plan):
		// A command without a drawing keeps the old one if that still fits. An empty drawing removes it.
		next.drawing = former.drawing
	}
	if !next.fits() {
		return dems.MalformedRequest
	}

	result.Outcome, result.Plans = dems.Created, []dems.Plan{next.summary()}
	if exists {
		m.dropPlan(former.plan)
		result.Outcome = dems.Updated
	}
	m.addPlan(next)
	m.pending.dropsDrawing = former.drawing != nil && next.drawing == nil && feature.Has(m.Level(), feature.DroppedDrawings)
	return dems.OK
}

// placesExcept returns the total number of places in all plans other than one, which may be nil.
func (s *state) placesExcept(one *plan) (places int) {
	for _, p := range s.plans {
		if p.plan != one {
			places += int(p.Places)
		}
	}
	return places
}

func (m *Machine) operateRemovePlan(command *dems.Command, result *dems.Result) dems.Code {
	removed := m.findPlan(command.Plan.ID)
	switch {
	case removed == nil:
		return dems.PlanNotFound
	case m.isUsed(removed):
		return dems.PlanInUse
	}

	m.dropPlan(removed)
	result.Outcome, result.Plans = dems.Removed, []dems.Plan{removed.summary()}
	return dems.OK
}

func (m *Machine) addPlan(p drawnPlan) {
	at, _ := m.searchPlan(p.ID)
	m.plans = slices.Concat(m.plans[:at], []drawnPlan{p}, m.plans[at:])
	m.planChanges++
	m.common.add(p.hash())
}

func (m *Machine) dropPlan(p *plan) {
	at, _ := m.searchPlan(p.ID)
	m.common.remove(m.plans[at].hash())
	m.plans = slices.Concat(m.plans[:at], m.plans[at+1:])
	m.planChanges++
}

// plansOf returns the plans of a city, or all for the zero City.
func (s *state) plansOf(city dems.City) []drawnPlan {
	isOthers := func(p drawnPlan) bool { return city != dems.City{} && p.ID.City() != city }
	return slices.DeleteFunc(slices.Clone(s.plans), isOthers)
}

// browseSeating fills result with what b asks for: the list of seating plans, one plan, or the seat map of an event. It
// reports false if that costs more than steps.
func (s *state) browseSeating(b *dems.Browse, steps int, result *dems.Result) bool {
	if b.Subject == dems.BrowsePlaces {
		return s.browsePlaces(dems.EventKey{Type: b.Type, TypeName: b.TypeName, ID: b.ID}, steps, result)
	}

	if b.Plan == "" {
		if len(s.plans) > steps {
			return false
		}
		for _, p := range s.plansOf(b.City) {
			result.Plans = append(result.Plans, p.summary())
		}
		return true
	}

	p := s.findDrawn(b.Plan)
	if p.plan == nil {
		result.Code = dems.PlanNotFound
		return true
	}
	result.Plans = []dems.Plan{*p.whole()}
	if p.drawing != nil {
		points := len(p.drawing.Positions)
		for _, shape := range p.drawing.Shapes {
			points += 1 + len(shape.Points)
		}
		steps -= points / skippedPerStep
	}
	return len(p.Rows)/skippedPerStep+p.layout.Len()/placesPerStep <= steps
}

func (s *state) browsePlaces(key dems.EventKey, steps int, result *dems.Result) bool {
	var e *event
	if s.cities.Has(key.ID.City) {
		_, e = s.find(key)
	}

	switch {
	case e == nil:
		result.Code = dems.EventNotFound
	case e.seating == nil:
		result.Code = dems.PlanNotFound
	case e.plan().layout.Len()/placesPerStep > steps:
		return false
	default:
		result.Map = &dems.PlaceMap{Plan: e.plan().ID, State: string(e.seating.hall.AppendState(nil))}
	}
	return true
}
