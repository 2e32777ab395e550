package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
	"dems/internal/wait"
)

// The contacts share few IDs and addresses, so that their writes conflict.
var (
	contactAddresses = []string{"zoe@example.org", "ann@example.org"}
	contactOwners    = []dems.UserID{contactOwner(1), contactOwner(2), contactOwner(3)}
	contactSearches  = []cluster.ContactSearch{
		{Customers: contactOwners}, {Address: contactAddresses[0]}, {Text: "cote"}, {Before: dems.Date{Year: 99, Month: 1, Day: 1}},
	}
)

func contactOwner(number uint16) dems.UserID {
	return dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer, Number: number}
}

// runContacts writes and reads contacts through any front end, until ctx ends.
func (o *office) runContacts(ctx context.Context) {
	random := o.stream(contactStream)
	for round := 0; wait.For(ctx, upTo(random, shopInterval)); round++ {
		core, skew := o.frontEnd(random)
		commands := []dems.Command{anyContactWrite(random), anyContactWrite(random)}
		for i := range commands {
			if commands[i].By.IsManager() {
				commands[i].Key = fmt.Sprint("contact-", round, "-", i)
			}
			o.history.stamp(&commands[i], skew)
		}
		_, _ = o.offer(ctx, core, commands, o.history.acknowledged())
		o.readContacts(ctx, random)
	}
}

// anyContactWrite returns a command without a time.
func anyContactWrite(random *rand.Rand) dems.Command {
	customer, address := pick(random, contactOwners), pick(random, contactAddresses)
	write := dems.ContactWrite{Customer: customer, Name: "Zoë Côté", Email: address}
	switch random.IntN(5) {
	case 0:
		return contact.AddAccount(customer, "Ann Roy", contact.Address{Typed: address, Canonical: address}, time.Time{})
	case 1:
		return contact.MarkUndeliverable(customer, address, time.Time{})
	case 2:
		write = dems.ContactWrite{Customer: customer, Erase: true}
	}

	command, err := contact.Command(managerOf(testEvent(0)), write, time.Time{})
	if err != nil {
		panic(err) // the values are constants
	}
	return command
}

func (o *office) readContacts(ctx context.Context, random *rand.Rand) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()

	core, _ := o.frontEnd(random)
	search, floor := pick(random, contactSearches), o.history.acknowledged()
	found, reply, err := core.Contacts(ctx, search)
	if err != nil {
		return
	}

	query := cluster.Query{Kind: cluster.ContactQuery, Contacts: &search}
	got := listing{index: reply.Sequence, query: query, result: cluster.AppendFoundContacts(nil, &found)}
	if len(found.Contacts) > 0 {
		got.shows = foundContact
	}
	o.history.listed(got, floor)
}
