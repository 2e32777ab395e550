package importer

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
	"dems/internal/spelling"
)

// A guest who has signed in by email has an account, whose ID no file can derive. The same is true of a guest whom an
// earlier import has identified by other columns. This file finds them by their names and addresses.

// AccountCounts counts the guests whose rows match an account.
type AccountCounts struct {
	Used    int `json:"used"`    // their rows are for the account
	Offered int `json:"offered"` // they would be with --similar update
}

// AccountCounts returns nil unless an account is used or offered.
func (p *Plan) AccountCounts() *AccountCounts {
	if p.roster == nil || p.roster.accounts == (AccountCounts{}) {
		return nil
	}
	return &p.roster.accounts
}

// matchPeople decides the guests who have the name and the address of a customer, and asks about those who resemble one.
func (p *Plan) matchPeople(ctx context.Context, cluster Cluster) error {
	accounts, err := p.findAccounts(ctx, cluster)
	if err != nil {
		return err
	}

	var open []*eventGuests
	var absent []dems.UserID
	for _, e := range p.roster.events {
		p.findAbsent(e, accounts)
		if slices.ContainsFunc(e.guests, (*listedGuest).isOpen) {
			open = append(open, e)
			absent = append(absent, e.absent...)
		}
	}
	if err := p.readContacts(ctx, cluster, absent); err != nil {
		return err
	}

	for _, e := range open {
		p.matchIdentical(e)
	}
	if err := p.settleDoubts(ctx, cluster, open); err != nil {
		return err
	}
	for _, e := range p.roster.events {
		p.useAccounts(e, accounts)
		p.noteAbsent(e)
	}

	var used rowList
	for g := range p.roster.all() {
		if g.isBorrowed && g.isComing && !sheet.IsGenerated(g.customer) {
			used.add(p.locate(g))
		}
	}
	if used.count > 0 {
		p.roster.accounts.Used = used.count
		p.warn("these rows are for the existing accounts of their guests: %s", &used)
	}
	return nil
}

// findAccounts returns the accounts at the addresses of the undecided guests, by address and in the order of their IDs.
func (p *Plan) findAccounts(ctx context.Context, cluster Cluster) (map[string][]dems.UserID, error) {
	if p.options.Accounts == Ignore || !p.options.User.IsManager() {
		return nil, nil
	}

	var addresses []string
	for g := range p.roster.open() {
		if g.Address.Canonical != "" && g.source != sheet.WrittenID {
			addresses = append(addresses, g.Address.Canonical)
		}
	}
	slices.Sort(addresses)

	accounts := make(map[string][]dems.UserID)
	for some := range slices.Chunk(slices.Compact(addresses), dems.MaxPage) {
		found, err := cluster.Accounts(ctx, some)
		if err := cmp.Or(err, p.file.Proceed()); err != nil {
			return nil, err
		}

		slices.SortFunc(found, func(a, b dems.Contact) int { return a.Customer.Compare(b.Customer) })
		for i := range found {
			account := &found[i]
			address := canonicalAddress(account)
			accounts[address] = append(accounts[address], account.Customer)
			p.roster.contacts[account.Customer] = account
		}
	}

	var candidates []guest
	for g := range p.roster.open() {
		for _, account := range accounts[g.Address.Canonical] {
			candidates = append(candidates, g.as(account))
		}
	}
	return accounts, p.lookUp(ctx, cluster, candidates)
}

// findAbsent sets e.absent to the customers whom no row stands for, although they have seats at the event. It adds those
// of accounts that have given up their seats.
func (p *Plan) findAbsent(e *eventGuests, accounts map[string][]dems.UserID) {
	if record := p.records[e.key]; record != nil {
		e.linked = make(map[dems.UserID]bool)
		for _, customer := range record.Links {
			e.linked[customer] = true
		}
	}

	for customer, state := range p.booked[e.key].all() {
		if state.booked && !state.claimed && (p.options.Accounts != Ignore || e.isImported(customer)) {
			e.absent = append(e.absent, customer)
		}
	}
	for _, g := range e.guests {
		for _, account := range accounts[g.Address.Canonical] {
			if at := (guest{e.key, account}); p.hasLeft(at) && !p.stateOf(at).claimed {
				e.absent = append(e.absent, account)
			}
		}
	}

	slices.SortFunc(e.absent, dems.UserID.Compare)
	e.absent = slices.Compact(e.absent)
}

// dropClaimed removes the customers from e.absent whom a row now stands for.
func (p *Plan) dropClaimed(e *eventGuests) {
	e.absent = slices.DeleteFunc(e.absent, func(customer dems.UserID) bool { return p.stateOf(guest{e.key, customer}).claimed })
}

// matchIdentical decides the guests of e who have the name and the address of an absent guest.
func (p *Plan) matchIdentical(e *eventGuests) {
	absent := p.indexAbsent(e)
	for _, g := range e.guests {
		if !g.isOpen() || g.source == sheet.WrittenID || g.Name == "" || g.Address.Typed == "" {
			continue
		}

		for _, customer := range absent[trait{name: nameKey(g.Name), address: g.Address.Canonical}] {
			// An order may be an addition to her seats. And if she has left, a link would exist had this row booked her.
			isSure := !p.lacksOrder(g, customer)
			if !p.stateOf(guest{e.key, customer}).booked {
				isSure = p.isInherited(e.key)
			}
			if isSure && p.mayClaim(g, customer) {
				p.claimGuest(g, customer)
				break
			}
		}
	}
	p.dropClaimed(e)
}

// useAccounts decides the guests of e who have the name and the address of an account without seats at the event. Of
// several, it prefers one in the event's city, to which the monthly limit does not apply.
func (p *Plan) useAccounts(e *eventGuests, accounts map[string][]dems.UserID) {
	for _, g := range e.guests {
		if !g.isOpen() || g.source == sheet.WrittenID || g.conflict == SimilarGuest {
			continue
		}

		free := slices.DeleteFunc(slices.Clone(accounts[g.Address.Canonical]), func(account dems.UserID) bool {
			isHers := g.Name != "" && nameKey(g.Name) == nameKey(p.roster.contacts[account].Name) // families share addresses
			return !isHers || p.isKnown(guest{e.key, account}) || !p.mayClaim(g, account)
		})
		if len(free) == 0 {
			continue
		}

		at := slices.Index(free, g.ownID())
		if at < 0 {
			at = slices.IndexFunc(free, func(account dems.UserID) bool { return account.City == e.key.ID.City })
		}
		p.claimGuest(g, free[max(at, 0)])
	}
}

// nameKey returns the same text for names that differ only in case, accents, spacing or word order.
func nameKey(name string) string {
	words := spelling.FoldedWords(name)
	slices.Sort(words)
	return strings.Join(words, " ")
}

// noteAbsent lists the imported guests of e whom a new version of their list lacks.
func (p *Plan) noteAbsent(e *eventGuests) {
	var absent rowList
	for _, customer := range e.absent {
		if at := (guest{e.key, customer}); e.isImported(customer) && p.stateOf(at).booked && !p.stateOf(at).claimed {
			absent.addText(customer.String())
		}
	}
	if absent.count > 0 && p.wasImported(e) {
		p.note("these guests of %s are not in the file, and keep their seats: %s", e.key, &absent)
	}
}

// wasImported reports whether some guests of e have or had seats under generated IDs.
func (p *Plan) wasImported(e *eventGuests) bool {
	return slices.ContainsFunc(e.guests, func(g *listedGuest) bool {
		return g.source != sheet.WrittenID && !g.isOpen() && p.isKnown(guest{e.key, g.customer})
	})
}
