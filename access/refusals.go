package access

import (
	"cmp"
	"errors"
	"fmt"

	"dems"
)

// These refusals have one and the same text, so that it gives no hints to attackers. Reason tells
// them apart.
var (
	errTooLong       = invalid()
	errNotAToken     = invalid()
	errAlgorithm     = invalid()
	errUnknownIssuer = invalid()
	errAudience      = invalid()
	errUnknownKey    = invalid()
	errSignature     = invalid()
)

// reasons quote nothing of a token: it is secret, and its claims are not verified.
var reasons = map[*dems.Error]string{
	errTooLong:       fmt.Sprintf("The token is too long: it has more than %d bytes.", maxTokenBytes),
	errNotAToken:     "The token is malformed, or opaque: it is not a signed JWT.",
	errAlgorithm:     "The token's algorithm (alg) is not a public-key algorithm.",
	errUnknownIssuer: "The token's issuer (iss) is unknown.",
	errAudience:      "The token's audience (aud) does not match the one in the issuers file.",
	errUnknownKey:    "The token is signed with an unknown key.",
	errSignature:     "The token's signature is invalid.",
}

// ErrKeysNotFetched is the error for a token whose key may be a new one of an identity provider that
// cannot be asked now. Its code is Unavailable, and a retry within moments does not help.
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

// Reason returns the cause of a refusal, or "" if err wraps no *dems.Error. It is for the audit
// trail: it may say more than the client is to know.
func Reason(err error) string {
	refusal, ok := errors.AsType[*dems.Error](err)
	if !ok {
		return ""
	}
	return cmp.Or(reasons[refusal], refusal.Detail, refusal.Code.Advice())
}
