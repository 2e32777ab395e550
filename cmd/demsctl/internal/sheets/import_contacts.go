package sheets

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"dems"
	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
)

// Contacts implements importer.Cluster.
func (c importCluster) Contacts(ctx context.Context, customers []dems.UserID) ([]dems.Contact, error) {
	found, err := c.api.GetContacts(ctx, customers)
	if err != nil {
		return nil, err
	}
	return found.Contacts, nil
}

// Accounts implements importer.Cluster.
func (c importCluster) Accounts(ctx context.Context, addresses []string) ([]dems.Contact, error) {
	return c.api.FindAccounts(ctx, addresses)
}

// WriteContacts implements importer.Sender.
func (s importSender) WriteContacts(ctx context.Context, writes []dems.ContactWrite) (codes []string, err error) {
	written, err := s.api.WriteContacts(ctx, writes)
	if err != nil {
		return nil, err
	}
	for _, result := range written.Results {
		codes = append(codes, result.Code)
	}
	return codes, nil
}

// unconfirmed returns the report on the contacts that await a confirmation, or nil.
func (j *importJob) unconfirmed(p *cli.Program) *importer.ContactReport {
	changes := slices.DeleteFunc(contactChanges(j.plan, p.ShowsNames(p.Stdout)), func(c importer.ContactChange) bool { return !c.Unconfirmed })
	if len(changes) == 0 {
		return nil
	}
	return &importer.ContactReport{ContactCounts: *j.plan.ContactCounts(), Changes: changes}
}

// showUnconfirmed prints the contacts that await a confirmation. The error that follows has only their IDs.
func (j *importJob) showUnconfirmed(p *cli.Program) error {
	report, showsNames := j.unconfirmed(p), p.ShowsNames(p.Stdout)
	if report == nil {
		return nil
	}

	return p.EmitTextValue(report, func(page io.Writer) {
		for _, change := range report.Changes {
			fmt.Fprintln(page, describeContact(change, showsNames))
		}
		if !showsNames {
			fmt.Fprintln(page, "To see the names and addresses, pass --names.")
		}
	})
}

// contactChanges returns what plan would do to contacts. It has their names and addresses only if showsNames is true.
func contactChanges(plan *importer.Plan, showsNames bool) (changes []importer.ContactChange) {
	for c := range plan.ContactChanges() {
		if !showsNames {
			c.Name, c.Email = "", ""
			c.PreviousName, c.PreviousEmail = "", ""
		}
		changes = append(changes, c)
	}
	return changes
}

// describeContact says what a row would do to a contact.
func describeContact(c importer.ContactChange, showsNames bool) string {
	after, before := cli.Mailbox(c.Name, c.Email), cli.Mailbox(c.PreviousName, c.PreviousEmail)
	would := "would"
	if c.Unconfirmed {
		would = "if confirmed, would"
	}

	var action string
	switch {
	case c.Conflict == importer.SimilarGuest && showsNames && c.PreviousName+c.PreviousEmail != "":
		return fmt.Sprintf("%s: %s may already be booked as %s", c.Location, after, before)
	case c.Conflict == importer.SimilarGuest:
		return fmt.Sprintf("%s: this guest may already be booked under another name or address", c.Location)
	case c.Outcome == dems.Updated:
		action = fmt.Sprintf("change the contact of %s", c.Customer)
		after = before + " -> " + after
	case c.Conflict == importer.OtherBookings:
		action = fmt.Sprintf("store a contact for %s, who has other bookings", c.Customer)
	default:
		action = fmt.Sprintf("store a contact for %s", c.Customer)
	}

	if showsNames {
		action += ": " + after
	}
	return fmt.Sprintf("%s: %s %s", c.Location, would, action)
}

// contacts returns the report on contacts, or nil. Only that of a dry run lists the changes.
func (r *importReport) contacts() *importer.ContactReport {
	if r.tally.Contacts == nil {
		return nil
	}

	report := &importer.ContactReport{ContactCounts: *r.tally.Contacts}
	if r.dryRun {
		report.Changes = contactChanges(r.plan, r.showsNames)
	}
	return report
}

// writeContacts prints the lines about contacts and email.
func (r *importReport) writeContacts() {
	if report := r.contacts(); report != nil {
		for _, change := range report.Changes {
			fmt.Fprintln(r.output, cli.Legible(describeContact(change, r.showsNames)))
		}

		parts := []string{fmt.Sprintf("%d new, %d changed, %d unchanged", report.Created, report.Updated, report.Unchanged)}
		if left := report.Kept + report.Unconfirmed; left > 0 {
			parts = append(parts, fmt.Sprintf("%d not stored", left))
		}
		fmt.Fprintf(r.output, "Contacts: %s.\n", strings.Join(parts, ", "))
	}
	if r.audience != nil {
		fmt.Fprintf(r.output, "%s will get a message, and %d can't be reached.\n",
			cli.Count(r.audience.Recipients, "guest"), r.audience.Unreachable)
		if r.audience.Waiting > 0 {
			fmt.Fprintln(r.output, cli.DescribeUntold(r.audience.Waiting))
		}
	}
}
