package rest

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/api"
	"dems/internal/contact"
	"dems/internal/language"
	"dems/internal/signin"
	"dems/internal/wait"
)

const (
	signInsPath       = "/v1/sign-ins"
	accountTokensPath = "/v1/account-tokens"

	// signInDuration is the least time that an accepted sign-in takes. It hides the small difference in work between an
	// address with an account and one without.
	signInDuration = 50 * time.Millisecond

	signInWarning = "Very many sign-in messages have been requested, so this one may not be sent. If it does not arrive, " +
		"try again later, or contact the organiser."
)

// guestService is the part of signin.Service that the routes use.
type guestService interface {
	SendsMail() bool
	PrivacyURL() string
	LimitsAccounts() bool
	Request(ctx context.Context, visit signin.Visit, network netip.Prefix, yield func()) (signin.Receipt, error)
	CheckCode(ctx context.Context, address contact.Address, code string, network netip.Prefix) (signin.Proof, error)
	OpenLink(ctx context.Context, link string) (signin.Proof, error)
	Accounts(ctx context.Context, address contact.Address, choice signin.Choice) ([]cluster.Contact, error)
	Issue(ctx context.Context, account cluster.Contact, proof signin.Proof) (token string, expires time.Time, err error)
	Forget(customer dems.UserID)
}

// signInRoutes serves signing in by email.
type signInRoutes struct {
	service   guestService // Config.Guests; may be nil
	cities    *knownCities
	schedules peeker
	languages language.List
}

func (s *signInRoutes) routes() []route {
	return []route{
		{method: http.MethodPost, path: signInsPath, may: everybody, personal: true, body: bodyOf[signInBody], serve: s.request},
		{method: http.MethodPost, path: accountTokensPath, may: everybody, personal: true, audited: true,
			body: bodyOf[accountTokenBody], serve: s.issue},
	}
}

// signInBody is the body of POST /v1/sign-ins. Responses use it to say what a link was sent for.
type signInBody struct {
	Email     string `json:"email"`
	EventType string `json:"eventType,omitzero"`
	EventID   string `json:"eventID,omitzero"`
}

func (b *signInBody) parse() (visit signin.Visit, err error) {
	visit.Address, err = contact.ParseAddress(b.Email)
	if err != nil || b.EventType+b.EventID == "" {
		return visit, err
	}
	_, isID := dems.ParseEventID(b.EventID) // UnmarshalText also accepts cursors
	if !isID || visit.Event.UnmarshalText([]byte(b.EventType+"/"+b.EventID)) != nil {
		return visit, api.Malformed("The fields eventType and eventID must together identify an event. Correct them, or omit both.")
	}
	return visit, nil
}

func signInBodyOf(visit signin.Visit) signInBody {
	body := signInBody{Email: visit.Address.Typed}
	if visit.HasEvent() {
		body.EventType, body.EventID, _ = strings.Cut(visit.Event.String(), "/")
	}
	return body
}

// accountTokenBody is the body of POST /v1/account-tokens.
type accountTokenBody struct {
	Email      string `json:"email"`
	Code       string `json:"code"`
	Link       string `json:"link"`
	Name       string `json:"name"`
	City       string `json:"city"`
	CustomerID string `json:"customerID"`
	DryRun     bool   `json:"dryRun"`
}

type accountBody struct {
	CustomerID dems.UserID `json:"customerID"`
	Name       string      `json:"name,omitzero"`
}

// grantBody is the response of POST /v1/account-tokens. That of a dry run has no token.
type grantBody struct {
	Token   string    `json:"token,omitzero"`
	Expires time.Time `json:"expires,omitzero"`
	accountBody
	signInBody
	AfterLastSignIn bool `json:"afterLastSignIn,omitzero"`
}

// emailSignIn is the part of GET /v1/identity that tells the console whether to ask visitors for an address.
type emailSignIn struct {
	EmailSignIn bool   `json:"emailSignIn,omitzero"`
	PrivacyURL  string `json:"privacyURL,omitzero"`
}

func (s *signInRoutes) describe() emailSignIn {
	if s.service == nil {
		return emailSignIn{}
	}
	return emailSignIn{EmailSignIn: s.service.SendsMail(), PrivacyURL: s.service.PrivacyURL()}
}

// contactChanged makes a change to the contact of customer apply to the next request with the customer's token.
func (s *signInRoutes) contactChanged(customer dems.UserID) {
	if s.service != nil {
		s.service.Forget(customer)
	}
}

// request has a code and a link sent to an address.
func (s *signInRoutes) request(ctx context.Context, x *exchange) error {
	due := time.Now().Add(signInDuration)
	if s.service == nil {
		return signin.ErrOff
	}
	visit, err := x.body.(*signInBody).parse()
	if err != nil {
		return err
	}
	visit.Language = s.languages.Choose(strings.Join(x.request.Header.Values("Accept-Language"), ","))
	receipt, err := s.service.Request(ctx, visit, x.anonymousFrom, x.pass.Close)
	if err != nil {
		return err
	}

	x.pass.Close() // others behind the same address need not wait, too
	wait.For(ctx, time.Until(due))
	x.status = http.StatusAccepted
	body := struct {
		Outcome string `json:"outcome"`
		Warning string `json:"warning,omitzero"`
	}{Outcome: "accepted"}
	if receipt.MayNotArrive {
		body.Warning = signInWarning
	}
	return x.encode(body)
}

// issue exchanges a code or a link for a token. A dry run only says whom that would sign in.
func (s *signInRoutes) issue(ctx context.Context, x *exchange) error {
	if s.service == nil {
		return signin.ErrOff
	}
	body := x.body.(*accountTokenBody)
	proof, err := s.prove(ctx, x, body)
	if err != nil {
		x.skipsAudit = errors.Is(err, dems.RateLimited) // no code was checked
		return err
	}
	visit := proof.Visit
	x.provedMailbox = visit.Address.Mailbox()
	choice, err := s.parseChoice(ctx, body, visit)
	if err != nil {
		return err
	}

	accounts, err := s.service.Accounts(ctx, visit.Address, choice)
	switch {
	case errors.Is(err, dems.NameRequired):
		return askGuest(x, dems.NameRequired, proof, nil)
	case err != nil:
		return err
	case len(accounts) > 1:
		return askGuest(x, dems.SeveralAccounts, proof, s.describeChoices(ctx, accounts))
	}

	account := accounts[0]
	x.auditFields = []any{"customer", account.Customer.String()}
	granted := grantBody{
		accountBody: accountBody{account.Customer, account.Name}, signInBody: signInBodyOf(visit),
		AfterLastSignIn: proof.IsAfterLastSignIn(),
	}
	if body.DryRun {
		x.auditFields = append(x.auditFields, "dryRun", true)
		x.status = http.StatusAccepted // so that a client can rely on a token whenever the status is 200
	} else {
		granted.Token, granted.Expires, err = s.service.Issue(ctx, account, proof)
	}
	return x.answer(granted, err)
}

// prove checks the code or the link in body.
func (s *signInRoutes) prove(ctx context.Context, x *exchange, body *accountTokenBody) (signin.Proof, error) {
	switch {
	case body.Link != "" && body.Email == "" && body.Code == "":
		return s.service.OpenLink(ctx, body.Link)
	case body.Link != "" || body.Email == "" || body.Code == "":
		return signin.Proof{}, api.Malformed("Send either email and code, or link.")
	}

	address, err := contact.ParseAddress(body.Email)
	if err != nil {
		return signin.Proof{}, err
	}
	return s.service.CheckCode(ctx, address, body.Code, x.anonymousFrom)
}

func (s *signInRoutes) parseChoice(ctx context.Context, body *accountTokenBody, visit signin.Visit) (choice signin.Choice, err error) {
	if body.CustomerID != "" {
		var isValid bool
		choice.Customer, isValid = dems.ParseUserID(body.CustomerID)
		if !isValid {
			return choice, &dems.Error{Code: dems.InvalidUserID}
		}
	}
	if choice.Name, err = contact.ParseName(body.Name); err != nil {
		return choice, err
	}
	if body.DryRun {
		choice.Name = "" // without a name, no account is created
	}
	choice.City, err = s.homeCity(ctx, body.City, visit)
	return choice, err
}

// homeCity returns the city for a new account: the one in text, or else that of the event, or else the cluster's first.
func (s *signInRoutes) homeCity(ctx context.Context, text string, visit signin.Visit) (dems.City, error) {
	city := visit.Event.ID.City
	if text != "" {
		city, _ = dems.ParseCity(text)
	}

	cities, err := s.cities.get(ctx, city)
	switch {
	case err != nil:
		return city, err
	case cities.Has(city):
		return city, nil
	case text != "":
		return city, api.Malformed("The city must be the code of one of the cluster's cities: %s.", cities)
	}
	return cities[0].City, nil
}

// askGuest responds with the error code, and with what a page needs to ask the guest for a name or for one of accounts.
func askGuest(x *exchange, code dems.Code, proof signin.Proof, accounts []accountChoice) error {
	x.code = code
	x.status = api.StatusOf(code)
	body := struct {
		dems.Problem
		Email           string          `json:"email"`
		Accounts        []accountChoice `json:"accounts,omitzero"`
		AfterLastSignIn bool            `json:"afterLastSignIn,omitzero"`
	}{Problem: code.Problem(x.status, ""), Email: proof.Address.Typed, Accounts: accounts, AfterLastSignIn: proof.IsAfterLastSignIn()}

	err := x.encode(body)
	x.header.Set("Content-Type", "application/problem+json")
	return err
}
