package rest

import (
	"context"
	"net/http"
	"strings"
	"unicode/utf8"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/internal/contact"
	"dems/internal/program/input"
)

const (
	contactPath         = "/v1/customers/{customerID}/contact"
	contactSearchesPath = "/v1/contact-searches"
	contactWritesPath   = "/v1/contact-writes"
)

// These limits have room for dems.MaxPage of the longest IDs, and of the longest contacts.
const (
	maxContactSearchBytes = 128 << 10
	maxContactWritesBytes = 1 << 20
)

// contactRoutes serves the names and addresses of customers. No error quotes any part of a request, because even an ID
// may be a name that was sent in the wrong place.
type contactRoutes struct {
	reader    contactReader
	writer    contactWriter
	catalogue *knownCatalogue
	changed   func(customer dems.UserID) // is called after each write
}

// contactReader is a cluster that has contacts; see frontend.Core.Contacts.
type contactReader interface {
	Contacts(ctx context.Context, search cluster.ContactSearch) (cluster.FoundContacts, frontend.Reply, error)
}

func (c *contactRoutes) routes() []route {
	const owners = managers | customers
	all := []route{
		{method: http.MethodGet, path: contactPath, may: owners, serve: c.show},
		{method: http.MethodPut, path: contactPath, may: owners, serve: c.put, body: bodyOf[contactBody]},
		{method: http.MethodDelete, path: contactPath, may: owners, serve: c.erase},
		{method: http.MethodPost, path: contactSearchesPath, may: managers, serve: c.search, body: bodyOf[contactSearchBody],
			maxBody: maxContactSearchBytes},
		{method: http.MethodPost, path: contactWritesPath, may: managers, serve: c.writeMany, body: bodyOf[contactWritesBody],
			maxBody: maxContactWritesBytes},
	}
	for i := range all {
		all[i].personal = true
		all[i].audited = true
	}
	return all
}

// caller returns the request's user. It checks the role, because nothing has done so if authentication is off.
func (c *contactRoutes) caller(ctx context.Context, x *exchange) (dems.UserID, error) {
	if err := x.requireUser(); err != nil {
		return dems.UserID{}, err
	}

	by, _, err := c.catalogue.userOf(ctx, x)
	isAllowed := by.IsManager() || by.IsCustomer() && x.route.may&customers != 0
	if err == nil && !isAllowed {
		err = dems.Errorf(dems.ForbiddenRole, "This request needs the role %s.", x.route.may)
	}
	return by, err
}

// callerAndCustomer returns the request's user and the customer in its path, if the user has access to that contact.
func (c *contactRoutes) callerAndCustomer(ctx context.Context, x *exchange) (by, customer dems.UserID, err error) {
	if by, err = c.caller(ctx, x); err != nil {
		return by, customer, err
	}
	if customer, err = c.parseCustomer(ctx, x.variables["customerID"]); err != nil {
		return by, customer, err
	}
	return by, customer, contact.Permit(by, customer)
}

func (c *contactRoutes) parseCustomer(ctx context.Context, text string) (dems.UserID, error) {
	customer, valid := dems.ParseUserID(text)
	if !valid || !customer.IsCustomer() {
		return customer, dems.Errorf(dems.InvalidUserID, "The customer ID is not valid. Use an ID such as TORC0001 or TORC:48213.")
	}

	cities, err := c.catalogue.Cities(ctx, customer.City)
	if err == nil && !cities.Has(customer.City) {
		err = dems.Errorf(dems.InvalidUserID, "The customer ID is not valid: the cluster has no city %s.", customer.City)
	}
	return customer, err
}

func (c *contactRoutes) show(ctx context.Context, x *exchange) error {
	_, customer, err := c.callerAndCustomer(ctx, x)
	if err != nil {
		return err
	}

	found, err := c.read(ctx, x, cluster.ContactSearch{Customers: []dems.UserID{customer}})
	if err != nil {
		return err
	}
	if len(found.Contacts) == 0 {
		return &dems.Error{Code: dems.ContactNotFound}
	}

	x.header.Set("Etag", dems.ETag(found.Contacts[0].Revision))
	return x.encode(found.Contacts[0].Contact)
}

// read executes search, and notes in the audit trail whose contacts it has found.
func (c *contactRoutes) read(ctx context.Context, x *exchange, search cluster.ContactSearch) (cluster.FoundContacts, error) {
	found, err := admission.Read(ctx, &x.pass, func(ctx context.Context) (cluster.FoundContacts, error) {
		found, reply, err := c.reader.Contacts(ctx, search)
		x.describe(&reply)
		return found, err
	})

	var ids []string
	for i := range found.Contacts {
		ids = append(ids, found.Contacts[i].Customer.String())
	}
	x.auditCustomers("read", ids)
	return found, err
}

// auditCustomers adds the IDs of the contacts that were read or changed to the request's line in the audit trail.
func (x *exchange) auditCustomers(verb string, ids []string) {
	if len(ids) > 0 {
		x.auditFields = append(x.auditFields, verb, strings.Join(ids, " "))
	}
}

// contactSearchBody is the body of POST /v1/contact-searches.
type contactSearchBody struct {
	Text        *string  `json:"text"`
	CustomerIDs []string `json:"customerIDs"`
	Before      *string  `json:"before"`
	After       string   `json:"after"`
}

func (c *contactRoutes) search(ctx context.Context, x *exchange) error {
	if _, err := c.caller(ctx, x); err != nil {
		return err
	}
	search, err := c.parseSearch(ctx, x.body.(*contactSearchBody))
	if err != nil {
		return err
	}
	found, err := c.read(ctx, x, search)
	if err != nil {
		return err
	}

	contacts := make([]dems.Contact, len(found.Contacts))
	for i := range contacts {
		contacts[i] = found.Contacts[i].Contact
	}
	return x.encode(struct {
		Contacts []dems.Contact `json:"contacts"`
		More     bool           `json:"more"`
	}{contacts, found.More})
}

func (c *contactRoutes) parseSearch(ctx context.Context, body *contactSearchBody) (search cluster.ContactSearch, err error) {
	hasText := body.Text != nil
	hasIDs := body.CustomerIDs != nil
	hasPage := body.Before != nil || body.After != ""
	switch {
	case hasText && !hasIDs && !hasPage:
		return parseTextSearch(*body.Text)

	case hasIDs && !hasText && !hasPage:
		search.Customers, err = c.parseCustomers(ctx, body.CustomerIDs)
		return search, err

	case body.Before != nil && !hasText && !hasIDs:
		if search.Before, err = parsePruningDate(*body.Before); err == nil && body.After != "" {
			search.After, err = c.parseCustomer(ctx, body.After)
		}
		return search, err
	}
	return search, api.Malformed("Send exactly one of text, customerIDs and before. Only before can be combined with after.")
}

func parseTextSearch(text string) (cluster.ContactSearch, error) {
	search := cluster.ContactSearch{Text: input.Trim(text)}
	if search.Text == "" || utf8.RuneCountInString(search.Text) > dems.MaxEmailBytes {
		return search, api.Malformed("text must have 1 to %d characters of a name or an email address.", dems.MaxEmailBytes)
	}

	// The stored address may have the other spelling of an international domain.
	if address, err := contact.ParseAddress(search.Text); err == nil {
		search.Address = address.Canonical
	}
	return search, nil
}

// parseCustomers parses ids, and drops repetitions, which a guest list has for each party.
func (c *contactRoutes) parseCustomers(ctx context.Context, ids []string) (parsed []dems.UserID, err error) {
	if len(ids) > dems.MaxPage {
		return nil, api.Malformed("customerIDs has %d IDs, but can have at most %d. Send several requests.", len(ids), dems.MaxPage)
	}

	seen := make(map[dems.UserID]bool, len(ids))
	for i, id := range ids {
		customer, err := c.parseCustomer(ctx, id)
		if err != nil {
			return nil, atItem(err, i)
		}
		if !seen[customer] {
			seen[customer] = true
			parsed = append(parsed, customer)
		}
	}
	return parsed, nil
}

func parsePruningDate(text string) (dems.Date, error) {
	date, valid := dems.ParseDate(text)
	if !valid {
		return date, api.Malformed("before must be a date from 2000 to 2099, such as 2026-01-31.")
	}
	return date, nil
}
