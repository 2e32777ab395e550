package importer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"dems"
)

// person is the truth about a guest, which the importer does not know.
type person struct {
	name, address string // as the file has them
	number        int
	isListed      bool
	isRefunded    bool
	isCorrected   bool // since the last import; a row that has changed completely is another guest's
	hasLeft       bool
	isErased      bool
}

// office keeps a guest list, and answers the importer's questions truthfully.
type office struct {
	story
	t        *rapid.T
	people   []*person
	personOf map[dems.UserID]*person
}

// The list, its guests and the cluster change at random. Relatives share an address, and namesakes a name.
func TestAnyListGivesEachGuestOneSeatOfHerOwn(t *testing.T) {
	var asked, answered, skipped int
	rapid.Check(t, func(t *rapid.T) {
		flags := rapid.SampledFrom([]string{byPerson, "column=Number=guestNumber"}).Draw(t, "IDs")
		flags += rapid.SampledFrom([]string{"", " contacts"}).Draw(t, "contacts")
		o := &office{story: newStory(t, 11, flags+" column=*=ignore"), t: t, personOf: make(map[dems.UserID]*person)}
		for i := range 8 {
			o.people = append(o.people, &person{name: fmt.Sprint("Name ", i%7), address: fmt.Sprintf("a%d@x.org", (i+1)/2*2%9), number: i + 1, isListed: i < 3})
		}

		for step := range 60 {
			if rapid.IntRange(0, 2).Draw(t, "imports") > 0 && step > 0 {
				o.change(step)
				continue
			}

			plan := o.prepare("")
			for more := ""; plan.Blocked(); plan = o.prepare(more) {
				asked++
				answer := o.answer(plan)
				if answer == "" || strings.Contains(more, strings.Split(answer, "=")[0]) {
					break
				}
				answered++
				more += " " + answer
			}
			if !plan.Blocked() {
				skipped += o.send(plan).Left
			}
		}
	})
	if asked == 0 || answered == 0 || skipped == 0 {
		t.Errorf("got %d questions, %d answers and %d skipped guests, want some of each", asked, answered, skipped)
	}
}

func (o *office) listed() []*person {
	return slices.DeleteFunc(slices.Clone(o.people), func(p *person) bool { return !p.isListed })
}

// seatOf returns the customer under which p has a seat. It is not valid if she has none.
func (o *office) seatOf(p *person) (seat dems.UserID) {
	for _, customer := range o.guests[o.keys()[0]] {
		if o.personOf[customer] == p && seat.Valid() {
			o.t.Fatalf("%+v has the seats %s and %s", p, seat, customer)
		} else if o.personOf[customer] == p {
			seat = customer
		}
	}
	return seat
}

// change lets somebody edit the file or the cluster. unique is different each time.
func (o *office) change(unique int) {
	p := rapid.SampledFrom(o.people).Draw(o.t, "person")
	seat := o.seatOf(p)
	mayCorrect := !p.isCorrected && !p.hasLeft && !p.isRefunded

	switch rapid.SampledFrom([]string{"list", "list", "name", "address", "refund", "cancel", "rename", "erase", "register"}).Draw(o.t, "change") {
	case "list":
		p.isListed = true
	case "name":
		if mayCorrect {
			p.name, p.isCorrected = fmt.Sprint("Corrected ", unique), true
		}
	case "address":
		if mayCorrect {
			p.address, p.isCorrected = fmt.Sprintf("c%d@x.org", unique), true
		}
	case "refund":
		p.isRefunded = p.isRefunded || !p.isCorrected
	case "cancel":
		if seat.Valid() && !p.isCorrected {
			o.cancelFor(seat)
			p.hasLeft = true
		}
	case "rename":
		if !p.isCorrected {
			o.rename(seat, fmt.Sprint("Renamed ", unique))
			p.isCorrected = true
		}
	case "erase":
		for customer, owner := range o.personOf {
			if owner == p && (seat == customer || p.hasLeft) {
				o.erase(customer)
				p.isErased = true
			}
		}
	case "register":
		if !p.isListed {
			account := dems.UserID{City: o.keys()[0].ID.City, Role: dems.Customer, Name: fmt.Sprint("account", p.number)}
			o.contacts[account] = dems.Contact{Customer: account, Name: p.name, Email: p.address, SignIn: true, Revision: 1}
			o.personOf[account] = p
			p.isListed, p.isCorrected = true, true
		}
	}
}

func (o *office) prepare(more string) *Plan {
	list := "Number,Name,Email,Status\n"
	for _, p := range o.listed() {
		list += fmt.Sprintf("%d,%s,%s,%s\n", p.number, p.name, p.address, map[bool]string{false: "Paid", true: "Refunded"}[p.isRefunded])
	}
	o.t.Logf("import with %q:\n%s", more, list)
	return o.plan(list, append(strings.Fields(o.flags+" "+more), forChess)...)
}

// answer returns the flag that answers the first question of plan, or "" if no answer is true of all rows.
func (o *office) answer(plan *Plan) string {
	if len(plan.Problems.Headers) > 0 {
		o.t.Fatalf("got the problems %q", plan.Problems.Lines(nil))
	}
	o.t.Log(plan.Problems.Lines(nil))

	switch plan.Problems.Groups[0].Examples[0].Answers[0].Name {
	case FlagCancelled:
		return "cancelled=cancel"
	case FlagContactChanges:
		return "contact-changes=keep"
	}

	answers := make(map[string]bool)
	for _, group := range plan.Problems.Groups {
		for _, problem := range group.Examples {
			if p := o.listed()[problem.Row-2]; problem.Answers[0].Name != FlagSimilar {
				continue
			} else if o.seatOf(p).Valid() || p.hasLeft {
				answers["similar=update"] = true
			} else {
				answers["similar=add"] = true
			}
		}
	}
	if len(answers) > 1 {
		return ""
	}
	return slices.Collect(maps.Keys(answers))[0]
}

// send imports plan, and compares the result with the truth.
func (o *office) send(plan *Plan) Counts {
	o.must(plan.KeepSteps())
	for step := range plan.Steps() {
		p, customer := o.listed()[step.Index], step.Command.Customer
		if step.Command.Op == dems.CancelTicket {
			p.hasLeft = true
		} else if owner := o.personOf[customer]; owner != nil && owner != p {
			o.t.Fatalf("%+v gets the seat of %+v", p, owner)
		} else {
			o.personOf[customer] = p
		}
	}
	tally := plan.NewTally(new(Forecast))
	o.must(plan.Send(context.Background(), o.model, "", tally))

	for _, p := range o.listed() {
		if seat, wantsSeat := o.seatOf(p), !p.hasLeft && !p.isRefunded; seat.Valid() != wantsSeat {
			o.t.Fatalf("%+v has the seat %q", p, seat)
		}
	}
	for customer, p := range o.personOf {
		if stored, exists := o.contacts[customer]; exists && p.isErased {
			o.t.Fatalf("the erased %+v has the contact %+v", p, stored)
		}
		// After "keep", or without --contacts, the row and the contact still differ.
		stored, exists := o.contacts[customer]
		p.isCorrected = exists && (stored.Name != p.name || stored.Email != p.address)
	}
	return tally.Counts
}
