package rest

import (
	"context"
	"errors"
	"strings"
	"time"

	"dems"
	"dems/access"
	"dems/frontend/rest/internal/api"
	"dems/internal/wait"
)

// authenticator identifies callers, from their token or, if authentication is off, from the Dems-User header.
type authenticator struct {
	check           func(token string) (access.Identity, error) // Config.Verify; nil: authentication is off
	checkUnattended func(token string) (access.Identity, error) // Config.VerifyUnattended; may be nil
	signIns         func() []access.SignIn
	emailSignIn     func() emailSignIn
	faults          bool // Config.EnableFaults
	cities          *knownCities

	noPaidHolds  bool // Config.NoPaidHolds
	publicEvents bool // Config.PublicEvents
	venue        venue
}

// checkUser rejects a malformed Dems-User header while authentication is off. It is for routes on which the header is
// optional, and which don't parse it otherwise.
func (a *authenticator) checkUser(x *exchange) error {
	if _, ok := dems.ParseUserID(x.by); a.check == nil && x.by != "" && !ok {
		return &dems.Error{Code: dems.InvalidUserID}
	}
	return nil
}

// identify identifies the caller, and refuses roles that may not use the route. Nodes check
// customers and managers again when they apply a command.
func (a *authenticator) identify(x *exchange) error {
	users, tokens := x.request.Header["Dems-User"], x.request.Header["Authorization"]
	if len(users) > 1 || len(tokens) > 1 {
		return api.Malformed("The request has %d Dems-User and %d Authorization headers. Send each of them at most once.", len(users),
			len(tokens))
	}
	user := strings.TrimSpace(headerText(x.request.Header.Get("Dems-User")))
	if a.check == nil {
		x.by = user
		if x.route.op != 0 && user == "" {
			x.header.Set("Www-Authenticate", `Dems-User realm="dems"`)
			return &dems.Error{Code: dems.Unauthenticated}
		}
		return nil
	}
	x.token = x.request.Header.Get("Authorization") // any scheme other than Bearer fails like a malformed token
	if scheme, token, _ := strings.Cut(x.token, " "); strings.EqualFold(scheme, "Bearer") {
		x.token = strings.TrimSpace(token)
	}
	if err := a.verify(x); err != nil {
		if dems.CodeOf(err) == dems.Unauthenticated {
			x.header.Set("Www-Authenticate", `Bearer realm="dems"`)
		}
		return err
	}
	x.by = x.who.Subject()
	if claimed, _ := dems.ParseUserID(user); user != "" && claimed.String() != x.by {
		return api.Malformed("The token identifies %s, but the Dems-User header identifies someone else. Omit the header.", x.by)
	}
	if !x.route.may.has(x.who.Role) {
		return dems.Errorf(dems.ForbiddenRole,
			"This request needs a token with the role %s, but your token has the role %s. Use another token.", x.route.may, x.who.Role)
	}
	return nil
}

// startTimeout is how long a request waits for a newly started front end to learn the revocations, or the keys of an
// identity provider. That normally takes only a moment, unless the nodes or the provider aren't responding.
const startTimeout = 2 * time.Second

// verify checks x.token, and sets x.who. While the result is Unavailable, it retries for up to startTimeout.
func (a *authenticator) verify(x *exchange) (err error) {
	_ = wait.While(x.request.Context(), dems.Unavailable, startTimeout, func() error {
		x.who, err = a.checkToken(x)
		if errors.Is(err, access.ErrKeysNotFetched) {
			return nil // stop retrying, because no fetch is pending; verify still returns err
		}
		if errors.Is(err, dems.Unavailable) && observers.has(x.who.Role) && !x.route.large {
			// The token is valid, but the revocations aren't known, for example because there is no majority. Operators
			// must still be able to inspect and repair the cluster, and the nodes verify the token again before any
			// change. The large routes return stored data, so they still require the revocations.
			err = nil
		}
		return err
	})

	if dems.CodeOf(err) == dems.Unauthenticated && people.has(x.who.Role) {
		return a.verifyWithFreshCities(x)
	}
	return err
}

func (a *authenticator) checkToken(x *exchange) (access.Identity, error) {
	if a.checkUnattended != nil && x.request.Header.Get("Dems-Unattended") == "true" {
		return a.checkUnattended(x.token)
	}
	return a.check(x.token)
}

// identityPath needs no token, but checks one that is sent.
const identityPath = "/v1/identity"

// identityBody is the response to GET /v1/identity.
type identityBody struct {
	Authentication string    `json:"authentication"` // token or off
	User           string    `json:"user,omitzero"`  // of customers, managers, shops and doors
	Name           string    `json:"name,omitzero"`  // of the other roles
	Role           string    `json:"role,omitzero"`
	Expires        time.Time `json:"expires,omitzero"`
	Account        bool      `json:"account,omitzero"`     // the caller has signed in by email
	NoPaidHolds    bool      `json:"noPaidHolds,omitzero"` // the caller can't hold seats of paid events, or wait for them

	Faults  bool            `json:"faults,omitzero"`  // /v1/faults is served, and the caller may use it
	SignIns []access.SignIn `json:"signIns,omitzero"` // where a web page can get a token

	PublicEvents bool        `json:"publicEvents,omitzero"` // a caller without a token may browse
	Cities       dems.Cities `json:"cities,omitempty"`      // sent to such a caller, who can't read /v1/registry

	venue
	emailSignIn
}

// venue contains the venue's own texts, which the console shows to visitors.
type venue struct {
	SiteName string `json:"siteName,omitzero"`
	HowToBuy string `json:"howToBuy,omitzero"`
}

// identity serves the identity of the caller.
func (a *authenticator) identity(ctx context.Context, x *exchange) error {
	switch {
	case a.check == nil:
		return x.encode(identityBody{Authentication: "off", Faults: a.faults, PublicEvents: a.publicEvents, venue: a.venue})
	case x.request.Header["Authorization"] == nil:
		return x.encode(a.anonymousIdentity(ctx))
	}
	body := identityBody{Authentication: "token", Name: x.who.Name, Role: x.who.Role.String(), Expires: x.who.Expires}
	if people.has(x.who.Role) {
		body.User = x.by
	}
	body.venue = a.venue
	body.emailSignIn = a.emailSignIn()
	body.Account = x.who.Account != ""
	body.NoPaidHolds = body.Account && a.noPaidHolds
	body.Faults = a.faults && x.who.Role == access.Operator
	return x.encode(body)
}

// anonymousIdentity returns the response for a caller without a token. It contacts no node, because no rate limit
// applies to these requests.
func (a *authenticator) anonymousIdentity(ctx context.Context) identityBody {
	body := identityBody{Authentication: "token", SignIns: a.signIns(), PublicEvents: a.publicEvents, venue: a.venue}
	body.emailSignIn = a.emailSignIn()
	body.NoPaidHolds = body.EmailSignIn && a.noPaidHolds // the visitor would get an account
	if a.publicEvents {
		body.Cities, _ = a.cities.withoutWaiting(ctx)
	}
	return body
}

// has reports whether a role is in the set.
func (r roles) has(role access.Role) bool { return r&(1<<role) != 0 }

// String lists the roles, for example "auditor or operator".
func (r roles) String() string {
	var names []string
	for role := access.Customer; role <= access.Monitor; role++ {
		if r.has(role) {
			names = append(names, role.String())
		}
	}
	return strings.Join(names, " or ")
}

// verifyWithFreshCities verifies a user's rejected token a second time, because the user's city may just have been
// added. It first reads the cities from the nodes. A read succeeds only once the front end has adopted the topology
// that the nodes report, so the verifier then knows the new city too.
func (a *authenticator) verifyWithFreshCities(x *exchange) error {
	if err := a.cities.learn(x.request.Context(), x.who.User.City); err != nil {
		return err
	}

	_, err := a.check(x.token)
	return err
}

// verifyAgain verifies the token of a long-running request before the request continues. Unlike verify, it makes no
// exception for operators while the revocations are unknown, because no node checks the token of these requests.
func (a *authenticator) verifyAgain(ctx context.Context, x *exchange) error {
	if a.check == nil {
		return nil
	}

	err := wait.While(ctx, dems.Unavailable, startTimeout, func() error {
		_, err := a.checkToken(x)
		return err
	})
	if dems.CodeOf(err) == dems.Unauthenticated && !x.begun {
		x.header.Set("Www-Authenticate", `Bearer realm="dems"`)
	}
	return err
}
