package client

import (
	"context"
	"encoding/json/v2"
	"net/http"
	"time"

	"dems"
)

// SignIn is what a guest enters to sign in by email. It needs either Email and Code, or Link.
type SignIn struct {
	Email string `json:"email,omitzero"`
	Code  string `json:"code,omitzero"`
	Link  string `json:"link,omitzero"`
	// Name and City are for a new account. The default City is that of the link's event, or else the cluster's first.
	Name string    `json:"name,omitzero"`
	City dems.City `json:"city,omitzero"`
	// Customer chooses an account if the address has several.
	Customer dems.UserID `json:"customerID,omitzero"`
	// DryRun only checks whom the code or link signs in. It spends nothing, creates no account, and returns no token.
	DryRun bool `json:"dryRun,omitzero"`
}

// Account is a customer who can sign in by email.
type Account struct {
	Customer dems.UserID `json:"customerID"`
	Name     string      `json:"name,omitzero"`

	// These tell namesakes apart, and are set only in Error.Accounts.
	City      dems.City `json:"city,omitzero"`
	UpdatedAt time.Time `json:"updatedAt,omitzero"` // when the contact was last written
	Bookings  *int      `json:"bookings,omitzero"`  // how many events it has booked; nil if no other account has its name
}

// accountsIn returns the accounts that a problem document lists.
func accountsIn(body []byte) []Account {
	var problem struct {
		Accounts []Account `json:"accounts"`
	}
	_ = json.Unmarshal(body, &problem) // the code and the detail are still of use without them
	return problem.Accounts
}

// AccountToken is the result of CreateAccountToken.
type AccountToken struct {
	Reply
	Account
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
	Email   string    `json:"email"`
}

// RequestSignIn has a sign-in code and link sent to email. It needs no token. The user log does not record it.
func (c *Client) RequestSignIn(ctx context.Context, email string) error {
	_, err := c.RequestSignInWithReceipt(ctx, email)
	return err
}

// SignInReceipt is the result of RequestSignInWithReceipt.
type SignInReceipt struct {
	Reply
	// Warning is set if so many messages were requested that this one may not be sent. Show it to the guest.
	Warning string `json:"warning"`
}

// RequestSignInWithReceipt is like RequestSignIn, but also returns the front end's warning, if there is one.
func (c *Client) RequestSignInWithReceipt(ctx context.Context, email string) (*SignInReceipt, error) {
	r := &request{method: http.MethodPost, path: "/v1/sign-ins", body: SignIn{Email: email}, user: c.user, harmless: true}
	return fetch[SignInReceipt](ctx, c, r)
}

// CreateAccountToken exchanges a code or a link for a token, and creates an account if the address has none. It fails
// with dems.NameRequired if that needs a name, and with dems.SeveralAccounts if the guest has to choose from
// Error.Accounts. A token spends the code and the link, but a retry within a minute still succeeds. It needs no token.
// The user log does not record it.
func (c *Client) CreateAccountToken(ctx context.Context, signIn SignIn) (*AccountToken, error) {
	return fetch[AccountToken](ctx, c, &request{method: http.MethodPost, path: "/v1/account-tokens", body: signIn, user: c.user})
}
