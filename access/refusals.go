package access

import (
	"cmp"
	"errors"
	"fmt"

	"dems"
)

// These errors all have the same text, so that it gives no hints to attackers. Reason tells them apart.
var (
	errTooLong       = invalid()
	errNotAToken     = invalid()
	errAlgorithm     = invalid()
	errUnknownIssuer = invalid()
	errAudience      = invalid()
	errUnknownKey    = invalid()
	errSignature     = invalid()
)

// reasons has the texts for Reason. They quote nothing from the token, because it is secret and its claims are unverified.
var reasons = map[*dems.Error]string{
	errTooLong:       fmt.Sprintf("The token is too long: it has more than %d bytes.", maxTokenBytes),
	errNotAToken:     "The token is malformed, or opaque: it is not a signed JWT.",
	errAlgorithm:     "The token's algorithm (alg) is not a public-key algorithm.",
	errUnknownIssuer: "The token's issuer (iss) is unknown.",
	errAudience:      "The token's audience (aud) does not match the one in the issuers file.",
	errUnknownKey:    "The token is signed with an unknown key.",
	errSignature:     "The token's signature is invalid.",
}

// ErrKeysNotFetched is the error for a token with an unknown signing key, when its identity provider cannot be asked
// yet whether the key is new. Its code is Unavailable, but an immediate retry does not help.
var ErrKeysNotFetched = dems.Errorf(dems.Unavailable,
	"The token's signing key is unknown, and it could not be looked up at its issuer yet. Retry in %v.", retryInterval)

var errFetchingKeys = dems.Errorf(dems.Unavailable, "The signing keys of the token's issuer have not arrived yet. "+
	"Retry in a moment. If this continues, the identity provider may be down.")

func invalid() *dems.Error {
	return &dems.Error{Code: dems.Unauthenticated, Detail: "The token is not valid for this cluster. Get a new token."}
}

func refuse(format string, args ...any) error {
	return dems.Errorf(dems.Unauthenticated, format, args...)
}

// Reason returns the cause of a rejection, or "" if err wraps no *dems.Error. It is for the audit trail: it may say more
// than the client should know.
func Reason(err error) string {
	refusal, ok := errors.AsType[*dems.Error](err)
	if !ok {
		return ""
	}
	return cmp.Or(reasons[refusal], refusal.Detail, refusal.Code.Advice())
}
