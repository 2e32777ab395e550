package rest

import (
	"context"
	"errors"
	"strings"
	"time"

	"dems"
	"dems/access"
	"dems/internal/wait"
)

// identify identifies the caller, and refuses roles that may not use the route. Nodes check
// customers and managers again when they apply a command.
func (h *Handler) identify(x *exchange) error {
	users, tokens := x.request.Header["Dems-User"], x.request.Header["Authorization"]
	if len(users) > 1 || len(tokens) > 1 {
		return malformed("Say once who is asking: there are %d headers Dems-User and %d Authorization.", len(users),
			len(tokens))
	}
	user := strings.TrimSpace(headerText(x.request.Header.Get("Dems-User")))
	if h.config.Verify == nil {
		x.by = user
		if x.route.op != 0 && user == "" {
			x.header.Set("Www-Authenticate", `Dems-User realm="dems"`)
			return &dems.Error{Code: dems.Unauthenticated}
		}
		return nil
	}
	x.token = x.request.Header.Get("Authorization") // anything but Bearer is refused like a broken token
	if scheme, token, _ := strings.Cut(x.token, " "); strings.EqualFold(scheme, "Bearer") {
		x.token = strings.TrimSpace(token)
	}
	if err := h.verify(x); err != nil {
		if dems.CodeOf(err) == dems.Unauthenticated {
			x.header.Set("Www-Authenticate", `Bearer realm="dems"`)
		}
		return err
	}
	x.by = x.who.Subject()
	if claimed, _ := dems.ParseUserID(user); user != "" && claimed.String() != x.by {
		return malformed("The token names %s, and the header Dems-User somebody else; leave the header out.", x.by)
	}
	if !x.route.may.has(x.who.Role) {
		return dems.Errorf(dems.ForbiddenRole,
			"This is for the role %s, and the token's is %s; use another token.", x.route.may, x.who.Role)
	}
	return nil
}

// startTimeout is how long a request waits for the front end to learn which tokens are void, or the
// keys of an identity provider. That takes moments, unless the nodes or the provider do not answer.
const startTimeout = 2 * time.Second

// verify checks the token of a request.
func (h *Handler) verify(x *exchange) (err error) {
	_ = wait.While(x.request.Context(), dems.Unavailable, startTimeout, func() error {
		x.who, err = h.config.Verify(x.token)
		if errors.Is(err, access.ErrKeysNotFetched) {
			return nil // there is no fetch to wait for; err is the answer
		}
		if errors.Is(err, dems.Unavailable) && readers.has(x.who.Role) && !x.route.large {
			err = nil // operators repair without a majority; nodes check their tokens again
		}
		return err
	})

	if dems.CodeOf(err) == dems.Unauthenticated && people.has(x.who.Role) {
		return h.verifyNewcomer(x)
	}
	return err
}

// identityBody is the answer of GET /v1/identity.
type identityBody struct {
	Authentication string    `json:"authentication"` // token or off
	User           string    `json:"user,omitzero"`  // of customers and managers
	Name           string    `json:"name,omitzero"`  // of auditors and operators
	Role           string    `json:"role,omitzero"`
	Expires        time.Time `json:"expires,omitzero"`

	Faults  bool            `json:"faults,omitzero"`  // /v1/faults is served, and the caller may use it
	SignIns []access.SignIn `json:"signIns,omitzero"` // where a web page can get a token
}

// identity serves the identity of the caller.
func (h *Handler) identity(_ context.Context, x *exchange) error {
	switch {
	case h.config.Verify == nil:
		return x.encode(identityBody{Authentication: "off", Faults: h.config.EnableFaults})
	case x.request.Header["Authorization"] == nil:
		return x.encode(identityBody{Authentication: "token", SignIns: h.signIns()})
	}
	if err := h.identify(x); err != nil {
		return err
	}
	body := identityBody{Authentication: "token", Name: x.who.Name, Role: x.who.Role.String(), Expires: x.who.Expires}
	if people.has(x.who.Role) {
		body.User = x.by
	}
	body.Faults = h.config.EnableFaults && x.who.Role == access.Operator
	return x.encode(body)
}

// has reports whether a role is in the set.
func (r roles) has(role access.Role) bool { return r&(1<<role) != 0 }

// String lists the roles, as in auditor or operator.
func (r roles) String() string {
	var names []string
	for role := access.Customer; role <= access.Operator; role++ {
		if r.has(role) {
			names = append(names, role.String())
		}
	}
	return strings.Join(names, " or ")
}
