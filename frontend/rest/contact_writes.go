package rest

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/contact"
	"dems/internal/program/input"
)

type contactWriter interface {
	DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error)
	Do(ctx context.Context, command dems.Command) (frontend.Reply, error)
}

// contactBody is the body of a PUT request for a contact.
type contactBody struct {
	Name   string `json:"name"`
	Email  string `json:"email"`
	SignIn *bool  `json:"signIn"`
}

func (c *contactRoutes) put(ctx context.Context, x *exchange) error {
	body := x.body.(*contactBody)
	return c.writeOne(ctx, x, dems.ContactWrite{Name: body.Name, Email: body.Email, SignIn: body.SignIn})
}

func (c *contactRoutes) erase(ctx context.Context, x *exchange) error {
	return c.writeOne(ctx, x, dems.ContactWrite{Erase: true})
}

// writeOne executes write for the customer in the path.
func (c *contactRoutes) writeOne(ctx context.Context, x *exchange, write dems.ContactWrite) error {
	command, err := c.parseOne(ctx, x, write)
	if err != nil {
		return err
	}

	result, err := c.execute(ctx, x, command)
	if err != nil {
		return err
	}
	if result.Code != dems.OK {
		x.problem(contactAdvice(result.Code), result)
		return nil
	}

	c.changed(command.Customer)
	if result.Outcome == dems.Created {
		x.header.Set("Location", x.request.URL.EscapedPath())
		x.status = http.StatusCreated
	}
	x.auditCustomers(result.Outcome.String(), []string{command.Customer.String()})
	return x.encode(contactOutcome(&command, result))
}

// execute executes an internal operation, and sets the headers of the response.
func (c *contactRoutes) execute(ctx context.Context, x *exchange, command dems.Command) (*dems.Result, error) {
	var reply frontend.Reply
	err := x.pass.Do(ctx, []dems.Command{command}, func(ctx context.Context) (wasLong bool, err error) {
		reply, err = c.writer.Do(ctx, command)
		return false, err
	})
	if err != nil {
		return nil, err
	}

	result := &reply.Result
	x.describe(&reply)
	if result.Replayed {
		x.header.Set("Idempotency-Replayed", "true")
	}
	return result, nil
}

func contactAdvice(code dems.Code) string {
	if code == dems.PreconditionFailed {
		return "The contact does not match the request's precondition, so nothing was changed. Read the contact again."
	}
	return code.Advice()
}

func contactOutcome(command *dems.Command, result *dems.Result) dems.ContactOutcome {
	if result.Code != dems.OK {
		return dems.ContactOutcome{Customer: command.Customer, Code: result.Code.String()}
	}
	return dems.ContactOutcome{Customer: command.Customer, Outcome: result.Outcome.String()}
}

func (c *contactRoutes) parseOne(ctx context.Context, x *exchange, write dems.ContactWrite) (dems.Command, error) {
	by, customer, err := c.callerAndCustomer(ctx, x)
	if err != nil {
		return dems.Command{}, err
	}
	condition, err := x.contactCondition()
	if err != nil {
		return dems.Command{}, err
	}

	write.Customer = customer
	command, err := contact.CommandIf(by, write, condition, x.start)
	if err == nil {
		command.Key, err = x.validKey()
	}
	return command, err
}

func (x *exchange) contactCondition() (dems.Precondition, error) {
	match, noneMatch := input.Trim(x.precondition("If-Match")), input.Trim(x.precondition("If-None-Match"))
	condition := dems.Precondition{Exists: match == "*", Absent: noneMatch == "*"}
	if _, revisions := api.ReadIfMatch(match); len(revisions) == 1 {
		condition.Revision = revisions[0]
	}

	if match != "" && !condition.Exists && condition.Revision == 0 || noneMatch != "" && !condition.Absent {
		return condition, api.Malformed("For a contact, If-Match must be * or its ETag, and If-None-Match must be *.")
	}
	return condition, nil
}

// validKey returns the request's idempotency key, or "" if it has none.
func (x *exchange) validKey() (string, error) {
	key, given := x.key()
	if given && !dems.ValidKey(key) {
		return "", &dems.Error{Code: dems.InvalidIdempotencyKey}
	}
	return key, nil
}

// contactWritesBody is the body of POST /v1/contact-writes.
type contactWritesBody struct {
	Writes []contactWriteBody `json:"writes"`
}

// contactWriteBody is a dems.ContactWrite before it is parsed.
type contactWriteBody struct {
	CustomerID string  `json:"customerID"`
	Name       string  `json:"name"`
	Email      string  `json:"email"`
	SignIn     *bool   `json:"signIn"`
	IfAbsent   bool    `json:"ifAbsent"`
	IfRevision *uint64 `json:"ifRevision"`
	Erase      bool    `json:"erase"`
	Before     *string `json:"before"`
}

// writeMany executes a list of writes in order, with as few log entries as possible.
func (c *contactRoutes) writeMany(ctx context.Context, x *exchange) error {
	commands, err := c.parseMany(ctx, x)
	if err != nil {
		return err
	}

	var outcomes []dems.ContactOutcome
	err = x.pass.Do(ctx, commands, func(ctx context.Context) (wasLong bool, err error) {
		for len(outcomes) < len(commands) && err == nil {
			var replies frontend.Replies
			replies, err = c.writer.DoSome(ctx, commands[len(outcomes):])
			for i := range replies.Results {
				outcomes = append(outcomes, contactOutcome(&commands[len(outcomes)], &replies.Results[i]))
			}
			x.describe(&frontend.Reply{Sequence: replies.Sequence, Agreeing: replies.Agreeing, Asked: replies.Asked})
		}
		return false, err
	})
	x.auditContactWrites(commands, outcomes)
	for _, written := range outcomes {
		c.changed(written.Customer)
	}

	if err != nil && len(outcomes) > 0 { // most other codes would claim that nothing has changed
		return dems.Errorf(dems.Indeterminate, "Only the first %d writes are confirmed, and the next one failed with %s. "+
			"Retry the request with the same idempotency key.", len(outcomes), dems.CodeOf(err).String())
	}
	return x.answer(map[string][]dems.ContactOutcome{"results": outcomes}, err)
}

// auditContactWrites notes whose contacts commands have changed, or may have. outcomes are those of the first commands.
func (x *exchange) auditContactWrites(commands []dems.Command, outcomes []dems.ContactOutcome) {
	const unconfirmed = "unconfirmed"
	ids := map[string][]string{}
	for i := range commands {
		verb := unconfirmed
		if i < len(outcomes) {
			verb = outcomes[i].Outcome
		}
		ids[verb] = append(ids[verb], commands[i].Customer.String())
	}
	for _, verb := range []string{dems.Created.String(), dems.Updated.String(), dems.Erased.String(), unconfirmed} {
		x.auditCustomers(verb, ids[verb])
	}
}

func (c *contactRoutes) parseMany(ctx context.Context, x *exchange) ([]dems.Command, error) {
	by, err := c.caller(ctx, x)
	if err != nil {
		return nil, err
	}
	key, err := x.validKey()
	if err != nil {
		return nil, err
	}
	writes := x.body.(*contactWritesBody).Writes
	if len(writes) == 0 || len(writes) > dems.MaxPage {
		return nil, api.Malformed("writes must have 1 to %d items, but has %d.", dems.MaxPage, len(writes))
	}

	commands, keyPrefix := make([]dems.Command, len(writes)), sha256.Sum256([]byte(key))
	for i := range writes {
		if commands[i], err = c.parseListed(ctx, by, &writes[i], x.start); err != nil {
			return nil, atItem(err, i)
		}
		if key != "" { // each write needs its own key, and the client's may already have the maximum length
			commands[i].Key = fmt.Sprintf("%x.%d", keyPrefix[:16], i)
		}
	}
	return commands, nil
}

// parseListed returns the command for body. An empty condition is an error, so that an unset variable in a script can't
// make a write unconditional.
func (c *contactRoutes) parseListed(ctx context.Context, by dems.UserID, body *contactWriteBody, now time.Time) (dems.Command, error) {
	customer, err := c.parseCustomer(ctx, body.CustomerID)
	if err != nil {
		return dems.Command{}, err
	}

	write := dems.ContactWrite{
		Customer: customer, Name: body.Name, Email: body.Email, SignIn: body.SignIn, IfAbsent: body.IfAbsent, Erase: body.Erase,
	}
	if body.Before != nil {
		if write.Before, err = parsePruningDate(*body.Before); err != nil {
			return dems.Command{}, err
		}
	}
	if body.IfRevision != nil {
		write.IfRevision = *body.IfRevision
		if write.IfRevision == 0 {
			return dems.Command{}, api.Malformed("ifRevision must be a contact's revision. For a new contact, use ifAbsent.")
		}
	}
	return contact.Command(by, write, now)
}

// atItem returns err with the index of the list item that has caused it.
func atItem(err error, index int) error {
	if coded, isCoded := errors.AsType[*dems.Error](err); isCoded {
		return &dems.Error{Code: coded.Code, Detail: coded.Detail, Item: &index}
	}
	return err
}
