package importer

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dems"
	"dems/internal/seating"
	"dems/internal/wait"
)

// MaxPageAge is how far a page of events, or an event's seat map, can lag behind a change.
const MaxPageAge = time.Second

// halls is what an import knows about numbered seats. Plan means the plan of an import in this package, so a seating
// plan is called a layout.
type halls struct {
	named     map[int]dems.PlanID     // the seating plan that each event row specifies, by row index
	quotas    map[int]dems.Categories // the categories that each event row specifies, by row index
	hasPlaces bool                    // a booking row has places
	// ofLines contains the events whose capacity or seating an NDJSON line sets. The value is true if a line sets
	// categories, a seating plan or blocked seats, and false if the lines set only the capacity.
	ofLines map[dems.EventKey]bool

	layouts map[dems.PlanID]*layout       // nil for one that the cluster lacks
	current map[dems.EventKey]dems.PlanID // the seating plans that the rows' events have in the cluster
}

// layoutAfter returns the layout that an event has once the event rows are imported, or nil.
func (p *Plan) layoutAfter(key dems.EventKey) *layout {
	if len(p.halls.layouts) == 0 {
		return nil
	}
	if p.isImported(key) {
		if id := p.halls.named[p.claims.get(key).index]; id != "" {
			return p.halls.layouts[id]
		}
	}
	return p.halls.layouts[p.halls.current[key]]
}

// readHalls reads the layouts that the rows need. For a dry run that counts seats (p.ledger is not nil), it also reads
// which numbered seats are taken.
func (p *Plan) readHalls(ctx context.Context, cluster Cluster) error {
	own, foreign := p.findHalls()
	for _, id := range slices.Collect(maps.Keys(p.halls.layouts)) {
		if !p.manages(id.City()) {
			continue
		}
		if err := p.readLayout(ctx, cluster, id); err != nil {
			return err
		}
	}
	p.noteHalls()
	if p.ledger != nil {
		if err := p.readListed(ctx, cluster, own, p.noteHallLine); err != nil {
			return err
		}
	}

	hasPlan := func(key dems.EventKey) bool { return p.halls.current[key] != "" }
	if p.ledger != nil && slices.ContainsFunc(foreign, hasPlan) {
		wait.For(ctx, MaxPageAge) // a dry run must see every place that was taken before it
	}
	for _, key := range foreign {
		if err := p.readForeignHall(ctx, cluster, key); err != nil {
			return err
		}
	}

	for key := range p.booked {
		if l := p.layoutAfter(key); l != nil {
			p.Problems.Headers = p.reading.PlaceQuestions
			p.keptBytes += l.Len() // for the hall that a dry run fills
		}
	}
	return p.checkKept()
}

// findHalls adds the IDs of the layouts that must be read to p.halls.layouts. It returns the query for the events of
// the manager's city that have a layout, and the events of other cities that may have one.
func (p *Plan) findHalls() (own Query, foreign []dems.EventKey) {
	var keys []dems.EventKey
	namesPlaces := p.halls.hasPlaces || p.reading.PlaceQuestions != nil
	mayDescribeSeats := len(p.seats) > 0 // a message about a guest's seats uses the layout's category labels
	if namesPlaces || mayDescribeSeats || p.ledger != nil {
		keys = slices.Collect(maps.Keys(p.booked))
	}
	for t := range p.validTargets() {
		if t.changesSeats && p.manages(t.city) {
			keys = append(keys, t.key)
		}
		if t.hasPlan && p.manages(t.city) {
			p.halls.layouts[p.halls.named[t.index]] = nil
		}
		if present := p.events.get(t.key); present != nil && t.capacity != 0 { // for noteHalls
			if id := present.view().Details.Plan; id != "" {
				p.halls.layouts[id] = nil
			}
		}
	}

	own = Query{Events: make(map[dems.EventKey]bool), Holds: true}
	for _, key := range keys {
		switch present := p.events.get(key); {
		case !p.manages(key.ID.City):
			if namesPlaces || p.halls.current[key] != "" {
				foreign = append(foreign, key)
			}
		case present != nil:
			if id := present.view().Details.Plan; id != "" {
				p.halls.current[key] = id
				p.halls.layouts[id] = nil
				own.Events[key] = true
			}
		}
	}
	return own, foreign
}

// noteHallLine enters the blocked or taken places of an exported line in the ledger. Unlike a seat map, an export is
// never out of date.
func (p *Plan) noteHallLine(line dems.ExportLine) error {
	s := p.seatedStock(line.Event.Key)
	switch {
	case s == nil:
	case line.Kind == dems.ExportEvent:
		blocked, _ := s.layout.expandAll(line.Event.Body().Blocked)
		s.hall.SetBlocked(blocked)
	default:
		s.hall.Take(s.layout.findAll(line.Places)...)
	}
	return p.checkKept()
}

// readLayout keeps a layout, if the cluster has it.
func (p *Plan) readLayout(ctx context.Context, cluster Cluster, id dems.PlanID) error {
	plan, err := cluster.Plan(ctx, id)
	if err != nil || plan == nil {
		return err
	}
	return p.keepLayout(plan)
}

func (p *Plan) keepLayout(plan *dems.Plan) error {
	const bytesOfPlace, bytesOfLine = 150, 250 // estimates, including the index layout.loose

	compiled, err := seating.Compile(plan.Rows)
	if err != nil {
		return err
	}
	p.halls.layouts[plan.ID] = &layout{Plan: compiled, styles: cmp.Or(plan.Drawing, new(dems.Drawing)).Categories}
	p.keptBytes += bytesOfPlace*compiled.Len() + bytesOfLine*len(plan.Rows)
	return p.checkKept()
}

// seatedStock returns the ledger's stock of an event with numbered seats, and creates its hall, with all places free,
// on first use. It returns nil if the event has no layout or no stock.
func (p *Plan) seatedStock(key dems.EventKey) *stock {
	l := p.halls.layouts[p.halls.current[key]]
	if l == nil || p.ledger == nil {
		return nil
	}

	s := p.ledger.stocks[key]
	if s != nil && s.hall == nil {
		s.layout, s.hall = l, seating.NewHall(l.Plan)
		p.keptBytes += l.Len()
	}
	return s
}

// readForeignHall reads the layout and the taken places of an event from its seat map, because the user cannot export
// that event.
func (p *Plan) readForeignHall(ctx context.Context, cluster Cluster, key dems.EventKey) error {
	places, err := cluster.Places(ctx, key)
	if err != nil || places == nil {
		return err
	}

	p.halls.current[key] = places.Plan
	if p.halls.layouts[places.Plan] == nil {
		if err := p.readLayout(ctx, cluster, places.Plan); err != nil {
			return err
		}
	}

	if s := p.seatedStock(key); s != nil && len(places.State) == s.layout.Len() {
		s.hall.Take(placesMarked(places.State, seating.LetterTaken)...)
		s.hall.SetBlocked(placesMarked(places.State, seating.LetterBlocked))
	}
	return p.checkKept()
}

// placesMarked returns the places that are marked with letter in state, which has one letter for each place.
func placesMarked(state string, letter byte) (places []seating.Place) {
	for i := range len(state) {
		if state[i] == letter {
			places = append(places, seating.Place(i))
		}
	}
	return places
}
