package importer

import (
	"context"
	"fmt"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// A generated ID is a hash, so a corrected name or address would give a guest a second ID, and a second seat. This file
// compares the rows that are new to an event with its guests whom no row stands for, and asks about those that may be
// the same people.

// trait is a name, an address or both. The name is from nameKey, and the address is canonical.
type trait struct{ name, address string }

// traitsOf returns the traits of a guest, the most specific first.
func traitsOf(name, address string) []trait {
	all := []trait{{nameKey(name), address}, {address: address}, {name: nameKey(name)}}
	return slices.Compact(slices.DeleteFunc(all, func(t trait) bool { return t == trait{} }))
}

// indexAbsent returns the absent guests of e by their traits. Only imported guests are found by their names alone,
// because the customers of a large event have many namesakes.
func (p *Plan) indexAbsent(e *eventGuests) map[trait][]dems.UserID {
	absent := make(map[trait][]dems.UserID)
	for _, customer := range e.absent {
		stored := p.roster.contacts[customer]
		if stored == nil {
			continue
		}
		for _, t := range traitsOf(stored.Name, canonicalAddress(stored)) {
			if t.address != "" || e.isImported(customer) {
				absent[t] = append(absent[t], customer)
			}
		}
	}
	return absent
}

// doubt is the customers whom a guest may be, with the reason.
type doubt struct {
	customers []dems.UserID
	reason    string // completes "this row ... CUSTOMER"
}

// settleDoubts asks about the guests of events who may be absent ones, or applies --similar.
func (p *Plan) settleDoubts(ctx context.Context, cluster Cluster, events []*eventGuests) error {
	if p.options.Similar == Add {
		return nil
	}

	for _, e := range events {
		p.findResembling(e)
	}
	if err := p.findAliases(ctx, cluster, events); err != nil {
		return err
	}
	for _, e := range events {
		p.findIndistinct(e)
		p.applySimilar(e)
	}
	return nil
}

// applySimilar decides the doubts of e, or asks about them.
func (p *Plan) applySimilar(e *eventGuests) {
	rivals := make(map[dems.UserID]int)
	for _, d := range e.doubts {
		rivals[d.customers[0]]++
	}

	for _, g := range e.guests {
		d, isInDoubt := e.doubts[g]
		if !isInDoubt {
			continue
		}

		isClear := len(d.customers) == 1 && rivals[d.customers[0]] == 1
		if isClear && p.options.Similar == Update {
			p.claimGuest(g, d.customers[0])
			g.isCorrection = true
		} else {
			p.askWhetherSame(g, d, isClear)
		}
	}
	e.doubts = nil
}

// findResembling sets e.doubts to those about the guests of e who have the number, the name or the address of an absent guest.
func (p *Plan) findResembling(e *eventGuests) {
	doubts := make(map[*listedGuest]doubt)
	e.doubts = doubts
	absent := p.indexAbsent(e)
	isProven := slices.ContainsFunc(e.guests, func(g *listedGuest) bool { return g.source == sheet.OthersNumber && g.customer == g.written })

	for _, g := range e.guests {
		if !g.isOpen() {
			continue
		}
		if p.mayBeNumberOf(g, e, isProven) {
			doubts[g] = doubt{[]dems.UserID{g.written}, "has the number of"}
			continue
		}
		if len(absent) == 0 {
			continue
		}

		traits := traitsOf(g.Name, g.Address.Canonical)
		if g.source == sheet.WrittenID { // the file insists on another ID, so only the same name and address count
			traits = slices.DeleteFunc(traits, func(t trait) bool { return t.name == "" || t.address == "" })
		}
		for _, t := range traits {
			// If all rows of g are cancelled, a relative's own booking is not in question.
			found := absent[t]
			if len(found) > 0 && (g.isComing || e.isImported(found[0]) && p.stateOf(guest{e.key, found[0]}).booked) {
				doubts[g] = doubt{found, "has the name or the address of"}
				break
			}
		}
	}
}

// findAliases adds the doubts about the guests whom other columns would give the ID of an absent guest, or of one who has
// left. If several rows have that alias, the first has got the seat.
func (p *Plan) findAliases(ctx context.Context, cluster Cluster, events []*eventGuests) error {
	const sampleRows = 20 // of each event

	var rows, sample []int
	byKey := make(map[dems.EventKey]*eventGuests)
	for _, e := range events {
		if !p.mayHaveAliases(e) {
			continue
		}

		byKey[e.key] = e
		before := len(rows)
		for _, g := range e.guests {
			if _, isInDoubt := e.doubts[g]; g.isOpen() && !isInDoubt {
				rows = append(rows, int(g.first))
			}
		}
		for i := before; i < len(rows); i += 1 + (len(rows)-before)/sampleRows {
			sample = append(sample, rows[i])
		}
	}

	// Each row has dozens of aliases, so only a sample shows which columns have been used.
	found, err := p.knownAliases(ctx, cluster, sample, nil)
	if len(found) > 0 && len(rows) > len(sample) {
		ways := make(map[int]bool)
		for _, alias := range found {
			ways[alias.Way] = true
		}
		found, err = p.knownAliases(ctx, cluster, rows, ways)
	}

	taken := doubtedGuests(events...)
	for _, alias := range found {
		g := p.roster.byRow[alias.Row]
		doubts, other := byKey[*g.event].doubts, g.as(alias.Customer)
		if _, isInDoubt := doubts[g]; !isInDoubt && !taken[other] && !isStranger(g.Contact, p.roster.contacts[alias.Customer]) {
			doubts[g] = doubt{[]dems.UserID{alias.Customer}, "would, by other columns, have the ID of"}
			taken[other] = true
		}
	}
	return err
}

// mayHaveAliases reports whether the event of e may have imported guests whom no row stands for.
func (p *Plan) mayHaveAliases(e *eventGuests) bool {
	if !p.options.User.IsManager() { // only managers can key them
		return false
	}
	if !p.manages(e.key.ID.City) { // its guests cannot be listed
		return e.key.Valid() && !p.wasImported(e) && e.guests[0].source != sheet.WrittenID
	}

	mayBeImported := func(customer dems.UserID) bool { return e.isImported(customer) || p.isInherited(e.key) }
	someHaveLeft := p.records[e.key] != nil && len(p.records[e.key].Left) > 0
	return slices.ContainsFunc(e.absent, mayBeImported) || someHaveLeft && !p.wasImported(e)
}

// knownAliases returns those aliases of the rows with the indexes in rows that their events know, and that no row stands
// for. ways is as in sheet.Reading.Aliases.
func (p *Plan) knownAliases(ctx context.Context, cluster Cluster, rows []int, ways map[int]bool) ([]sheet.Alias, error) {
	slices.Sort(rows)
	written, err := p.reading.Aliases(rows, ways)
	if err != nil {
		return nil, err
	}
	guestOf := func(alias sheet.Alias) guest { return p.roster.byRow[alias.Row].as(alias.Customer) }

	hashes := make([]uint64, len(written))
	for i, alias := range written {
		hashes[i] = sheet.GuestHash(alias.Customer, alias.Source, guestOf(alias).event)
	}
	keyed, err := p.keyHashes(ctx, cluster, hashes)
	if err != nil {
		return nil, err
	}

	var aliases []sheet.Alias
	var candidates []guest
	for i, alias := range written {
		customers := []dems.UserID{sheet.GeneratedID(alias.Customer.City, keyed[i]), sheet.GeneratedID(alias.Customer.City, hashes[i])}
		if alias.Source == sheet.OthersNumber && p.isInherited(guestOf(alias).event) {
			customers = append(customers, alias.Customer)
		}
		for _, alias.Customer = range customers {
			if g := guestOf(alias); p.isKnown(g) || !p.manages(g.event.ID.City) {
				aliases = append(aliases, alias)
				candidates = append(candidates, g)
			}
		}
	}

	err = p.lookUp(ctx, cluster, candidates)
	return slices.DeleteFunc(aliases, func(alias sheet.Alias) bool { return !p.isKnown(guestOf(alias)) || p.stateOf(guestOf(alias)).claimed }), err
}

// findIndistinct adds the doubts about the guests of e who cannot be told from an absent imported guest, because one of
// the two lacks a name or an address. If the absent guests have contacts, that also needs a sign that the file is a
// new version of their list: it has other imported guests, or exactly one new row for each absent guest.
func (p *Plan) findIndistinct(e *eventGuests) {
	doubts, taken := e.doubts, doubtedGuests(e)
	var unexplained, vague []dems.UserID
	for _, customer := range e.absent {
		if !e.isImported(customer) || taken[guest{e.key, customer}] || !p.stateOf(guest{e.key, customer}).booked {
			continue
		}
		unexplained = append(unexplained, customer)
		if stored := p.roster.contacts[customer]; stored == nil || stored.Name == "" || stored.Email == "" {
			vague = append(vague, customer)
		}
	}
	if len(unexplained) == 0 {
		return
	}

	// A number stays the same when a row is corrected.
	wasImported := p.wasImported(e)
	added := slices.DeleteFunc(slices.Clone(e.guests), func(g *listedGuest) bool {
		_, isInDoubt := doubts[g]
		return !g.isOpen() || isInDoubt || !g.isComing || g.source == sheet.WrittenID || g.source == sheet.OthersNumber && wasImported
	})
	lacksContact := func(customer dems.UserID) bool { return p.roster.contacts[customer] == nil }
	if !wasImported && len(added) != len(unexplained) && !slices.ContainsFunc(vague, lacksContact) {
		return
	}

	for _, g := range added {
		customers := vague
		if g.Name == "" || g.Address.Typed == "" {
			customers = unexplained
		}
		if len(customers) > 0 {
			doubts[g] = doubt{customers, "is new, but may be a correction of"}
		}
	}
}

// doubtedGuests returns the guests whom a row of events may be.
func doubtedGuests(events ...*eventGuests) map[guest]bool {
	guests := make(map[guest]bool)
	for _, e := range events {
		for _, d := range e.doubts {
			guests[guest{e.key, d.customers[0]}] = true
		}
	}
	return guests
}

var (
	sameGuestFlag = sheet.Flag{Name: FlagSimilar, Value: string(Update),
		Why: "they are the same guests, who keep their IDs and get no second seat"}
	otherGuestFlag = sheet.Flag{Name: FlagSimilar, Value: string(Add), Why: "they are additional guests, who get seats of their own"}
)

// askWhetherSame asks about d, the doubt about g. isClear says that g and its customer have no other candidates. Either
// answer can harm somebody, so none is advised.
func (p *Plan) askWhetherSame(g *listedGuest, d doubt, isClear bool) {
	other := d.customers[0]
	g.conflict = SimilarGuest
	g.stored = p.roster.contacts[other]
	if g.stored != nil && g.stored.SignIn && !sheet.IsGenerated(other) {
		p.roster.accounts.Offered++
	}

	state := "is booked, but is not in the file"
	if p.hasLeft(g.as(other)) {
		state = "has cancelled"
	}
	problem := &sheet.Problem{Kind: string(SimilarGuest), Answers: []sheet.Flag{sameGuestFlag, otherGuestFlag},
		Cause: fmt.Sprintf("this row %s %s, who %s", d.reason, other, state)}
	if !isClear {
		problem.Kind = "similar guests"
		problem.Answers = []sheet.Flag{otherGuestFlag}
		problem.Cause += "; several rows or guests are alike, so if some rows are corrections, import one at a time, " +
			"before you add any new rows"
	}
	p.askAbout(g, problem)
}
