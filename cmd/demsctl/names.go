package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

// namesTimeout is how long output waits for its customers' names.
const namesTimeout = 5 * time.Second

// names adds customers' names to what a manager sees. Responses have only IDs, because they are logged.
type names struct {
	p   *cli.Program
	api *client.Client

	isWanted bool // it becomes false after a failure, so that each page does not wait again
}

func newNames(p *cli.Program, api *client.Client) *names {
	return &names{p: p, api: api, isWanted: api.User().IsManager() && p.ShowsNames(p.Stdout)}
}

// emit is like Program.EmitText, but adds a last column to each line that has the ID of a customer with a contact. The
// other columns keep their order, so scripts can still read them.
func (n *names) emit(ctx context.Context, body []byte, people func(page io.Writer)) error {
	return n.p.EmitText(body, func(page io.Writer) {
		var text strings.Builder
		people(&text)

		var lines []string
		var customers []dems.UserID
		hasCustomers := false
		for line := range strings.Lines(text.String()) {
			customer := customerIn(line)
			lines = append(lines, line)
			customers = append(customers, customer)
			hasCustomers = hasCustomers || customer.Valid()
		}

		var contacts cli.Contacts
		if hasCustomers && n.isWanted {
			contacts = n.read(ctx, customers)
		}
		for i, line := range lines {
			if contact, found := contacts[customers[i]]; found {
				line = strings.TrimSuffix(line, "\n") + "\t" + cli.Mailbox(contact.Name, contact.Email) + "\n"
			}
			fmt.Fprint(page, line)
		}
	})
}

// customerIn returns the first customer ID in line, or zero.
func customerIn(line string) dems.UserID {
	for word := range strings.FieldsSeq(line) {
		word = strings.TrimSuffix(word, ",")
		if id, valid := dems.ParseUserID(word); valid && id.IsCustomer() && id.String() == word {
			return id
		}
	}
	return dems.UserID{}
}

// read returns the contacts of customers. A failure is only a note, because the command itself has succeeded.
func (n *names) read(ctx context.Context, customers []dems.UserID) cli.Contacts {
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()

	contacts, err := cli.ReadContacts(ctx, n.api, customers)
	if err != nil {
		n.p.Note("the customers' names are missing, because they could not be read: " + err.Error())
	}
	n.isWanted = err == nil
	return contacts
}

// showsNames reports whether the result of op gets names. A sale or a cancellation does not, because the user has just
// typed its customer, and a script may send thousands.
func showsNames(op dems.Op) bool {
	return !op.Mutates() || !op.ForCustomer() || op.Parameters().Has(dems.ParamTicket)
}
