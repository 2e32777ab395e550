package access

import (
	"encoding/base64"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-json-experiment/json"

	"dems"
)

// maxTokenBytes is more than any identity provider needs, and little enough to decode for anybody.
const maxTokenBytes = 8 << 10

// maxTokenIDBytes is how much of a token's ID the audit trail gets.
const maxTokenIDBytes = 64

// algorithms are those with a private and a public key. A key that everybody may read signs
// nothing.
var algorithms = []jose.SignatureAlgorithm{
	jose.EdDSA, jose.ES256, jose.ES384, jose.ES512,
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512,
}

// issuer is a source of tokens that this cluster believes.
type issuer struct {
	name     string // the claim iss; "" for the cluster's own tokens
	audience string // one of the claim aud; "" for the cluster's own tokens
	user     string // the claim with the user ID
	roles    []Role // whom it may name
	keys     []jose.JSONWebKey
	signIn   SignIn    // without a client, the console signs nobody in there
	provider *provider // nil: the keys are in files
}

// verified is a token whose signature is right, whether or not it is valid now.
type verified struct {
	identity Identity
	subject  string
	from     time.Time // it is not valid before
}

// claims is the content of a token.
type claims map[string]any

func (c claims) text(name string) string {
	text, _ := c[name].(string)
	return text
}

// moment returns the zero time if there is none.
func (c claims) moment(name string) time.Time {
	const latest = 253402300800 // the year 10000
	seconds, ok := c[name].(float64)
	if !ok || seconds <= 0 || seconds >= latest {
		return time.Time{}
	}
	return time.UnixMilli(int64(math.Round(seconds * 1000)))
}

func (c claims) hasAudience(audience string) bool {
	several, _ := c["aud"].([]any)
	return c.text("aud") == audience || slices.Contains(several, any(audience))
}

// parse decodes a token. It accepts one spelling only, so that no changed token is a valid one:
// decoders of base64 ignore line feeds and the last bits.
func parse(token string) (*jose.JSONWebSignature, claims, bool) {
	if len(token) > maxTokenBytes || strings.ContainsAny(token, "\r\n") {
		return nil, nil, false
	}
	for part := range strings.SplitSeq(token, ".") {
		if _, err := base64.RawURLEncoding.Strict().DecodeString(part); err != nil {
			return nil, nil, false
		}
	}
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return nil, nil, false
	}
	var content claims
	err = json.Unmarshal(signed.UnsafePayloadWithoutVerification(), &content)
	return signed, content, err == nil
}

// signed reports whether one of the issuer's keys signed the token. Tokens and keys may have no ID.
func (i *issuer) signed(token *jose.JSONWebSignature) bool {
	known, id := false, token.Signatures[0].Header.KeyID
	for _, key := range i.keys {
		if key.KeyID == id || id == "" || key.KeyID == "" {
			known = true
			if _, err := token.Verify(key.Key); err == nil {
				return true
			}
		}
	}
	if !known && i.provider != nil {
		i.provider.wanted.Store(true)
	}
	return false
}

// verify checks the signature of a token and what does not change with time.
func verify(token string, issuers map[string]*issuer) (*verified, error) {
	signed, content, ok := parse(token)
	if !ok {
		return nil, errInvalid
	}
	from := issuers[content.text("iss")]
	if from != nil && from.provider != nil && len(from.keys) == 0 {
		return nil, &dems.Error{Code: dems.Unavailable,
			Detail: "The keys of the token's issuer have not arrived yet; ask again."}
	}
	if from == nil || !from.signed(signed) || from.audience != "" && !content.hasAudience(from.audience) {
		return nil, errInvalid
	}
	issued, expires := content.moment("iat"), content.moment("exp")
	if issued.IsZero() || expires.IsZero() || expires.Sub(issued) > dems.MaxTokenLifetime {
		return nil, refuse("The token has to say in iat and exp when it was issued and when it ends, " +
			"at most 90 days later; get another one.")
	}
	identity, err := from.identity(content)
	if err != nil {
		return nil, err
	}
	id := content.text("jti")
	identity.TokenID = id[:min(len(id), maxTokenIDBytes)]
	identity.Issued, identity.Expires = issued, expires
	result := &verified{identity: identity, subject: identity.Subject(), from: issued}
	if notBefore := content.moment("nbf"); notBefore.After(issued) {
		result.from = notBefore
	}
	return result, nil
}

// identity returns who a token names.
func (i *issuer) identity(content claims) (Identity, error) {
	if role := content.text("role"); i.name == "" && role != "" {
		for _, identity := range []Identity{{Role: Auditor}, {Role: Operator}} {
			identity.Name = content.text("sub")
			if _, ok := ParseSubject(identity.Subject()); ok && identity.Role.String() == role {
				return identity, nil
			}
		}
		return Identity{}, refuse("The token's claims role and sub name neither an auditor nor an operator.")
	}
	user, ok := dems.ParseUserID(content.text(i.user))
	if !ok {
		return Identity{}, refuse("The token's claim %s holds no user ID, such as TORC0001.", i.user)
	}
	identity := UserIdentity(user)
	if !slices.Contains(i.roles, identity.Role) {
		return Identity{}, refuse("The token's issuer may not name a %s.", identity.Role)
	}
	return identity, nil
}
