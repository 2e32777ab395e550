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

// showUnconfirmed prints the contacts that await a confirmation. The error that follows has only their IDs.
func (j *importJob) showUnconfirmed(p *cli.Program) error {
	changes := slices.DeleteFunc(slices.Collect(j.plan.ContactChanges()), func(c importer.ContactChange) bool { return !c.Unconfirmed })
	if len(changes) == 0 {
		return nil
	}

	report := importer.ContactReport{ContactCounts: *j.plan.ContactCounts(), Changes: changes}
	return p.EmitTextValue(map[string]any{"contacts": report}, func(page io.Writer) {
		for _, change := range changes {
			fmt.Fprintln(page, describeContact(change))
		}
	})
}

// describeContact says what a row would do to a contact.
func describeContact(c importer.ContactChange) string {
	after, before := cli.Mailbox(c.Name, c.Email), cli.Mailbox(c.PreviousName, c.PreviousEmail)
	would := "would"
	if c.Unconfirmed {
		would = "if confirmed, would"
	}

	switch {
	case c.Conflict == importer.SimilarGuest:
		return fmt.Sprintf("%s: %s may already be booked as %s", c.Location, after, before)
	case c.Outcome == dems.Updated:
		return fmt.Sprintf("%s: %s change the contact of %s: %s -> %s", c.Location, would, c.Customer, before, after)
	case c.Conflict == importer.OtherBookings:
		return fmt.Sprintf("%s: %s store a contact for %s, who has other bookings: %s", c.Location, would, c.Customer, after)
	}
	return fmt.Sprintf("%s: %s store a contact for %s: %s", c.Location, would, c.Customer, after)
}

// contacts returns the report on contacts, or nil. Only that of a dry run has names.
func (r *importReport) contacts() *importer.ContactReport {
	if r.tally.Contacts == nil {
		return nil
	}

	report := &importer.ContactReport{ContactCounts: *r.tally.Contacts}
	if r.dryRun {
		report.Changes = slices.Collect(r.plan.ContactChanges())
	}
	return report
}

// writeContacts prints the lines about contacts and email.
func (r *importReport) writeContacts() {
	if report := r.contacts(); report != nil {
		for _, change := range report.Changes {
			fmt.Fprintln(r.output, cli.Legible(describeContact(change)))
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
