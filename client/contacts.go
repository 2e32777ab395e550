package client

import (
	"context"
	"net/http"
	"net/url"
	"unicode/utf8"

	"dems"
)

// Contact is the result of GetContact.
type Contact struct {
	Reply
	dems.Contact
}

// ContactResult is the result of PutContact and EraseContact.
type ContactResult struct {
	Reply
	dems.ContactOutcome
}

// ContactResults is the result of WriteContacts.
type ContactResults struct {
	Reply
	Results []dems.ContactOutcome `json:"results"` // one for each write, in order
}

// FoundContacts is a list of contacts.
type FoundContacts struct {
	Reply
	Contacts []dems.Contact `json:"contacts"`
	More     bool           `json:"more"` // more contacts match than one response can have
}

// GetContact returns a customer's name and email address, or fails with ContactNotFound. Like all methods for contacts,
// it keeps names and addresses out of the user log.
func (c *Client) GetContact(ctx context.Context, customer dems.UserID) (*Contact, error) {
	return askContact[Contact](ctx, c, "getContact", customer, &request{method: http.MethodGet, personal: true})
}

// PutContact creates or replaces a contact. write.Erase and write.Before must not be set.
func (c *Client) PutContact(ctx context.Context, write dems.ContactWrite) (*ContactResult, error) {
	if write.Erase || write.Before != (dems.Date{}) {
		return nil, &Error{Code: dems.MalformedRequest, Detail: "PutContact cannot erase. Use EraseContact or WriteContacts."}
	}
	if err := checkEncoding(write); err != nil {
		return nil, err
	}

	body := struct {
		Name   string `json:"name,omitzero"`
		Email  string `json:"email,omitzero"`
		SignIn *bool  `json:"signIn,omitzero"`
	}{write.Name, write.Email, write.SignIn}
	condition := dems.Precondition{Absent: write.IfAbsent, Revision: write.IfRevision}
	r := &request{method: http.MethodPut, body: body, condition: condition}
	return askContact[ContactResult](ctx, c, "putContact", write.Customer, r)
}

// EraseContact erases a customer's name and email address. The customer's tickets stay valid. From feature level 11
// on, it also ends the customer's waiting-list entries and offers.
func (c *Client) EraseContact(ctx context.Context, customer dems.UserID) (*ContactResult, error) {
	return askContact[ContactResult](ctx, c, "eraseContact", customer, &request{method: http.MethodDelete})
}

// WriteContacts executes 1 to dems.MaxPage writes in order, for a manager. If one is invalid, nothing is written, and
// Error.Item is its index. A write whose condition fails gets a Code in its result, and does not stop the others.
func (c *Client) WriteContacts(ctx context.Context, writes []dems.ContactWrite) (*ContactResults, error) {
	for i, write := range writes {
		if err := checkEncoding(write); err != nil {
			err.Item = &i
			return nil, err
		}
	}

	r := &request{method: http.MethodPost, path: "/v1/contact-writes", body: map[string]any{"writes": writes}}
	return askContacts[ContactResults](ctx, c, "writeContacts", r, nil)
}

// checkEncoding rejects text that is not UTF-8, which the JSON encoder would silently replace.
func checkEncoding(write dems.ContactWrite) *Error {
	if !utf8.ValidString(write.Name) || !utf8.ValidString(write.Email) {
		return &Error{Code: dems.MalformedRequest, Detail: "The name or the email address is not valid UTF-8."}
	}
	return nil
}

// SearchContacts returns up to dems.MaxFoundContacts contacts whose name and address contain every word of text,
// whatever their case and accents. Matches of whole words come first. It is for managers.
func (c *Client) SearchContacts(ctx context.Context, text string) (*FoundContacts, error) {
	return c.findContacts(ctx, map[string]any{"text": text})
}

// GetContacts returns the contacts of up to dems.MaxPage customers, omitting those who have none. It is for managers.
func (c *Client) GetContacts(ctx context.Context, customers []dems.UserID) (*FoundContacts, error) {
	return c.findContacts(ctx, map[string]any{"customerIDs": customers})
}

// PrunableContacts returns a page of the contacts that a dems.ContactWrite with Erase and before would erase, sorted by
// ID. after is the last customer of the previous page, or zero. It is for managers.
func (c *Client) PrunableContacts(ctx context.Context, before dems.Date, after dems.UserID) (*FoundContacts, error) {
	return c.findContacts(ctx, map[string]any{"before": before, "after": after})
}

func (c *Client) findContacts(ctx context.Context, body map[string]any) (*FoundContacts, error) {
	r := &request{method: http.MethodPost, path: "/v1/contact-searches", body: body, harmless: true, personal: true}
	return askContacts[FoundContacts](ctx, c, "searchContacts", r, nil)
}

// askContact sends r to the URL of the contact of customer.
func askContact[T any, A answer[T]](ctx context.Context, c *Client, op string, customer dems.UserID, r *request) (*T, error) {
	if !customer.Valid() {
		return nil, refusal(dems.InvalidUserID)
	}

	r.path = "/v1/customers/" + url.PathEscape(customer.String()) + "/contact"
	return askContacts[T, A](ctx, c, op, r, members(`,"customerID":"`+customer.String()+`"`))
}

func askContacts[T any, A answer[T]](ctx context.Context, c *Client, op string, r *request, logged members) (*T, error) {
	id := NewKey()
	r.user = c.user
	if r.mutates() {
		r.key = id
	}

	return record[T, A](ctx, c, r, op, id, logged)
}
