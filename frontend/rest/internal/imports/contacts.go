package imports

import (
	"context"
	"crypto/sha256"
	"fmt"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
	"dems/internal/importing/importer"
)

// Contacts implements importer.Cluster.
func (s *session) Contacts(ctx context.Context, customers []dems.UserID) (contacts []dems.Contact, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.config.Deadline)
	defer cancel()

	found, _, err := s.config.Cluster.Contacts(ctx, cluster.ContactSearch{Customers: customers})
	for i := range found.Contacts {
		contacts = append(contacts, found.Contacts[i].Contact)
		s.audit("read", found.Contacts[i].Customer)
	}
	return contacts, err
}

// WriteContacts implements importer.Sender.
func (s *session) WriteContacts(ctx context.Context, writes []dems.ContactWrite) (codes []string, err error) {
	commands := make([]dems.Command, len(writes))
	for i, write := range writes {
		if commands[i], err = contact.Command(s.user, write, s.now()); err != nil {
			return nil, err
		}
		// Without a key, a late retry could bring back a contact that has been erased.
		commands[i].Key = fmt.Sprintf("%s%.12x", s.keyPrefix, sha256.Sum256([]byte(write.Customer.String())))
	}

	for len(codes) < len(commands) && err == nil {
		var results []dems.Result
		results, err = s.executeSome(ctx, commands[len(codes):])
		for i := range results {
			code := ""
			if results[i].Code == dems.OK {
				s.audit(results[i].Outcome.String(), writes[len(codes)].Customer)
			} else {
				code = results[i].Code.String()
			}
			codes = append(codes, code)
		}
	}
	for i, write := range writes {
		s.config.ContactChanged(write.Customer)
		if i >= len(codes) {
			s.audit("unconfirmed", write.Customer)
		}
	}
	return codes, err
}

// previewContacts returns the first contacts that plan would store, beginning with those that need the user's attention.
func previewContacts(plan *importer.Plan) *importer.ContactReport {
	counts := plan.ContactCounts()
	if counts == nil {
		return nil
	}

	listed := make(map[bool][]importer.ContactChange)
	for change := range plan.ContactChanges() {
		if hasConflict := change.Conflict != ""; len(listed[hasConflict]) < maxListed {
			listed[hasConflict] = append(listed[hasConflict], change)
		}
	}
	return &importer.ContactReport{ContactCounts: *counts, Changes: append(listed[true], listed[false]...)}
}

// addContacts adds the contacts that plan would store to the digest, so that a confirmation covers only the changes
// that the preview has shown.
func (r *recorder) addContacts(plan *importer.Plan) {
	for change := range plan.ContactChanges() {
		if !change.Unconfirmed {
			r.planned++
			fmt.Fprintf(r.digest, "contact %s %d %s\n", change.Customer, change.Revision, change.Conflict)
		}
	}
}
