package imports

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/api"
	"dems/internal/contact"
	"dems/internal/importing/importer"
)

// FoundAccounts is the result of Server.FindAccounts.
type FoundAccounts struct {
	Accounts []dems.Contact `json:"accounts"`
}

// FindAccounts returns the accounts of the addresses in request.File, which has one in each line. It serves demsctl
// import, which plans an import itself.
func (s *Server) FindAccounts(ctx context.Context, request Request) (*FoundAccounts, error) {
	var addresses []string
	for line := range strings.Lines(string(request.File)) {
		if len(addresses) == dems.MaxPage {
			return nil, api.Malformed("The request can have at most %d addresses. Send several requests.", dems.MaxPage)
		}
		address, err := contact.ParseAddress(line)
		if err != nil {
			return nil, api.Malformed("Line %d is not an email address.", len(addresses)+1)
		}
		addresses = append(addresses, address.Canonical)
	}
	slices.Sort(addresses)

	reader := &session{config: &s.config, audit: request.Audit}
	accounts, err := reader.Accounts(ctx, slices.Compact(addresses))
	return &FoundAccounts{accounts}, explain(ctx, err)
}

// Accounts implements importer.Cluster. A query has only one address, but the front end sends concurrent queries to a
// node in one request. They use an index, and don't pass through the log.
func (s *session) Accounts(ctx context.Context, addresses []string) (accounts []dems.Contact, _ error) {
	ctx, cancel := context.WithTimeout(ctx, s.config.Deadline)
	defer cancel()

	found := make([]cluster.FoundContacts, len(addresses))
	group, ctx := errgroup.WithContext(ctx)
	workers := min(addressesAtOnce, len(addresses))
	for first := range workers {
		group.Go(func() (err error) {
			for i := first; i < len(addresses) && err == nil; i += workers {
				found[i], _, err = s.config.Cluster.Contacts(ctx, cluster.ContactSearch{Address: addresses[i]})
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}

	for _, ofAddress := range found {
		for _, account := range ofAddress.Contacts {
			accounts = append(accounts, account.Contact)
			s.audit("read", account.Customer)
		}
	}
	return accounts, nil
}

// addAccounts adds the accounts that plan uses to the digest, so that a confirmation books only for those of the preview.
func (r *recorder) addAccounts(plan *importer.Plan) {
	for row, account := range plan.BorrowedIDs() {
		fmt.Fprintf(r.digest, "account %d %s\n", row, account)
	}
}
