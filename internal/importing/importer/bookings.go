package importer

// matchBookings finds the event of each booking row without an event ID. It searches the events as they will be once
// the file's event rows are imported.
func (p *Plan) matchBookings() error {
	var after map[day][]*event

	for _, w := range p.wishes {
		if w == nil || !w.books() {
			continue
		}

		if !w.named {
			if after == nil {
				after = p.eventsAfter()
			}
			p.findBooked(w, after[w.day()])
		}
		if w.key.ID.Valid() {
			p.book(w.key, w.customer, w.detailed)
		}
		if err := p.file.Proceed(); err != nil {
			return err
		}
	}
	return nil
}

// findBooked sets w.key to the event that the booking fits best, and rejects the row if several fit equally well. If
// none fits, w stays without an ID.
func (p *Plan) findBooked(w *wish, events []*event) {
	for _, least := range []fit{exact, covered, completes} {
		fitting := p.filter(events, func(e *event) bool { return w.fit(e) >= least })
		if len(fitting) == 1 {
			w.key = fitting[0].Key
			return
		}
		if len(fitting) > 1 {
			p.askForID(w, "fits", fitting)
			return
		}
	}
}

// eventsAfter returns the events by their days, with the changes that rows make to them.
func (p *Plan) eventsAfter() map[day][]*event {
	after := make(map[day][]*event)
	for d, events := range p.days {
		after[d] = p.filter(unpackAll(events), func(e *event) bool { return !p.isImported(e.Key) })
	}

	for t := range p.validTargets() {
		e := p.eventAfter(p.wishes[t.index]) // in a file with bookings, each target has a wish
		after[e.day] = append(after[e.day], e)
	}
	return after
}
