package cli

import (
	"context"
	"io"
	"slices"
	"strings"

	"dems"
	"dems/client"
)

// Contacts has the names and addresses of some customers.
type Contacts map[dems.UserID]dems.Contact

// ShowsNames reports whether customers' names and addresses may be written to output. By default, only a terminal gets
// them: a pipe or a file often ends in a log, which erasing a contact doesn't reach.
func (p *Program) ShowsNames(output io.Writer) bool {
	return !p.NoNames && (p.Names || IsTerminal(output))
}

// ReadContacts returns the contacts of customers, who may be repeated or zero.
func ReadContacts(ctx context.Context, api *client.Client, customers []dems.UserID) (Contacts, error) {
	seen := make(map[dems.UserID]bool)
	var wanted []dems.UserID
	for _, customer := range customers {
		if customer.Valid() && !seen[customer] {
			seen[customer] = true
			wanted = append(wanted, customer)
		}
	}

	contacts := make(Contacts)
	for some := range slices.Chunk(wanted, dems.MaxPage) {
		found, err := api.GetContacts(ctx, some)
		if err != nil {
			return nil, err
		}
		for _, contact := range found.Contacts {
			contacts[contact.Customer] = contact
		}
	}
	return contacts, nil
}

// Mailbox returns a name and an address, either of which may be empty, as in Ann Lee <ann@example.org>.
func Mailbox(name, email string) string {
	name = strings.Join(strings.Fields(name), " ") // a tab or a line break would forge a column or a line
	if email == "" {
		return name
	}
	return strings.TrimPrefix(name+" <"+email+">", " ")
}

// DescribeUntold returns the sentence of a preview for the waiting guests, who get no message about a change.
func DescribeUntold(waiting int) string {
	return Count(waiting, "guest") + " on the waiting list will not be told. For their addresses, run demsctl export waitlist."
}
