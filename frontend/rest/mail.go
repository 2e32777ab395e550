package rest

import (
	"context"
	"net/http"

	"dems"
	"dems/frontend/internal/outbox"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/internal/contact"
)

const (
	audiencePath      = "/v1/events/{eventType}/{eventID}/audience"
	guestMessagesPath = "/v1/events/{eventType}/{eventID}/messages"
	resendsPath       = "/v1/events/{eventType}/{eventID}/resends"

	// maxLetterBytes has room for the longest text, even if JSON escapes all of it.
	maxLetterBytes = 128 << 10
)

// mailRoutes serves the email to guests. Its responses contain IDs, but no names or addresses.
type mailRoutes struct {
	outbox    *outbox.Outbox
	contacts  *contactRoutes
	catalogue *knownCatalogue
	trouble   *troubleWatch
}

func (m *mailRoutes) routes() []route {
	return []route{
		{method: http.MethodGet, path: "/v1/mail", may: managers | observers, serve: m.status},
		{method: http.MethodGet, path: "/v1/mail/unsent", may: managers | operators, large: true, serve: m.unsent,
			parameters: []string{"eventType", "eventID", "after"}},
		{method: http.MethodPost, path: "/v1/mail/start", may: operators, audited: true, serve: m.switchWith((*outbox.Outbox).Start),
			body: bodyOf[mailSwitchBody], mayLackBody: true},
		{method: http.MethodPost, path: "/v1/mail/stop", may: operators, audited: true, serve: m.switchWith((*outbox.Outbox).Stop),
			body: bodyOf[mailSwitchBody], mayLackBody: true},
		{method: http.MethodPost, path: "/v1/mail/test", may: operators, audited: true, personal: true, serve: m.test,
			body: bodyOf[mailTestBody]},

		{method: http.MethodGet, path: audiencePath, may: managers, personal: true, serve: m.audience, parameters: []string{"for"}},
		{method: http.MethodPost, path: guestMessagesPath, may: managers, audited: true, personal: true, serve: m.write,
			body: bodyOf[outbox.Letter], maxBody: maxLetterBytes},
		{method: http.MethodPost, path: resendsPath, may: managers, audited: true, personal: true, serve: m.resend,
			body: bodyOf[resendBody]},
	}
}

func (m *mailRoutes) status(ctx context.Context, x *exchange) error {
	status, err := m.outbox.Status(ctx)
	if err != nil {
		return err
	}
	return x.encode(struct {
		outbox.Status
		SignInProblem string `json:"signInProblem,omitzero"`
	}{status, m.trouble.signInProblem(ctx)})
}

// mailSwitchBody is the body of POST /v1/mail/start and /v1/mail/stop.
type mailSwitchBody struct {
	Unsent outbox.Choice `json:"unsent"`
}

func (m *mailRoutes) switchWith(change func(*outbox.Outbox, context.Context, outbox.Choice) error) func(context.Context, *exchange) error {
	return func(ctx context.Context, x *exchange) error {
		unsent := x.body.(*mailSwitchBody).Unsent
		if unsent != "" && unsent != outbox.Send && unsent != outbox.Drop {
			return api.Malformed(`unsent must be "send" or "drop".`)
		}

		x.auditFields = []any{"unsent", string(unsent)}
		if err := change(m.outbox, ctx, unsent); err != nil {
			return err
		}
		return m.status(ctx, x)
	}
}

// mailTestBody is the body of POST /v1/mail/test.
type mailTestBody struct {
	Email string `json:"email"`
}

func (m *mailRoutes) test(ctx context.Context, x *exchange) error {
	address, err := contact.ParseAddress(x.body.(*mailTestBody).Email)
	if err != nil {
		return err
	}
	return x.answer(m.outbox.Test(ctx, address.Typed))
}

func (m *mailRoutes) unsent(ctx context.Context, x *exchange) (err error) {
	var event dems.EventKey
	if x.query.Has("eventType") && !x.query.Has("eventID") {
		return dems.Errorf(dems.InvalidEventType, "eventType can be used only together with eventID.")
	}
	if x.query.Has("eventID") {
		if event, err = m.parseEvent(ctx, x.parameter("eventType"), x.parameter("eventID")); err != nil {
			return err
		}
	}
	return x.answer(m.outbox.Unsent(ctx, event, x.parameter("after")))
}

func (m *mailRoutes) parseEvent(ctx context.Context, eventType, eventID string) (dems.EventKey, error) {
	known, err := m.catalogue.get(ctx)
	if err != nil {
		return dems.EventKey{}, err
	}

	anyManager := dems.UserID{City: known.Cities[0].City, Role: dems.Manager} // an operator has no user ID
	request := dems.Request{Op: dems.GetEvent.String(), By: anyManager.String(), EventType: eventType, EventID: eventID}
	command, err := api.Parse(ctx, &known, m.catalogue, &request)
	return command.Event, err
}

// managerAndEvent returns the request's user and the event in its path, if that user is a manager.
func (m *mailRoutes) managerAndEvent(ctx context.Context, x *exchange) (by dems.UserID, event dems.EventKey, err error) {
	if by, err = m.contacts.caller(ctx, x); err == nil {
		event, err = m.parseEvent(ctx, x.variables["eventType"], x.variables["eventID"])
	}
	return by, event, err
}

func (m *mailRoutes) audience(ctx context.Context, x *exchange) error {
	by, event, err := m.managerAndEvent(ctx, x)
	if err != nil {
		return err
	}
	if by.City != event.ID.City { // it shows a part of the guest list
		return dems.Errorf(dems.ForbiddenCity, "Only managers in the event's city can see its audience.")
	}

	count := m.outbox.Audience
	switch x.parameter("for") {
	case "":
	case "removal":
		count = m.outbox.RemovalAudience
	default:
		return api.Malformed(`The parameter "for" must be "removal", or be omitted.`)
	}
	return x.answer(admission.Read(ctx, &x.pass, func(ctx context.Context) (outbox.Audience, error) {
		return count(ctx, event)
	}))
}

func (m *mailRoutes) write(ctx context.Context, x *exchange) error {
	letter := x.body.(*outbox.Letter)
	return m.queue(ctx, x, func(event dems.EventKey) (dems.Command, error) {
		command, err := letter.Command(event)
		if err == nil && letter.IncludeWaitlist {
			err = m.outbox.CheckWaitlistMail(ctx)
		}
		return command, err
	})
}

// resendBody is the body of a request to resend tickets.
type resendBody struct {
	CustomerID string `json:"customerID"`
}

func (m *mailRoutes) resend(ctx context.Context, x *exchange) error {
	return m.queue(ctx, x, func(event dems.EventKey) (dems.Command, error) {
		customer, err := m.contacts.parseCustomer(ctx, x.body.(*resendBody).CustomerID)
		x.auditCustomers("customer", []string{customer.String()})
		return outbox.ResendCommand(customer, event), err
	})
}

// queue executes the command that build returns for the event in the path.
func (m *mailRoutes) queue(ctx context.Context, x *exchange, build func(dems.EventKey) (dems.Command, error)) error {
	by, event, err := m.managerAndEvent(ctx, x)
	if err != nil {
		return err
	}
	command, err := build(event)
	if err != nil {
		return err
	}
	command.By, command.Time = by, x.start
	if command.Key, err = x.validKey(); err != nil {
		return err
	}
	if err := m.outbox.CheckUnfinished(ctx, event); err != nil {
		return err
	}

	result, err := m.contacts.execute(ctx, x, command)
	if err != nil {
		return err
	}
	if result.Code != dems.OK {
		x.problem(mailAdvice(result.Code), result)
		return nil
	}

	x.status = http.StatusAccepted
	return x.encode(struct {
		Outcome    string `json:"outcome"`
		Recipients uint32 `json:"recipients"`
	}{"queued", result.Count})
}

func mailAdvice(code dems.Code) string {
	switch code {
	case dems.ContactNotFound:
		return "This customer has no working email address. Add or correct it, and try again."
	case dems.ForbiddenCity:
		return "Only managers in the event's city can write to its guests."
	}
	return code.Advice()
}
