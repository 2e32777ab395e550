package access

import (
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"dems"
)

// maxTokenBytes is large enough for a token in which an identity provider lists about 300 groups of its user, and small
// enough that decoding a token from an unauthenticated caller is cheap.
const maxTokenBytes = 16 << 10

// maxTokenIDBytes is how much of a token's ID the audit trail gets.
const maxTokenIDBytes = 64

// algorithms lists the accepted signature algorithms, which all use a key pair. With a shared-secret algorithm such as
// HS256, anybody could sign tokens by using the public key as the secret.
var algorithms = []jose.SignatureAlgorithm{
	jose.EdDSA, jose.ES256, jose.ES384, jose.ES512,
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512,
}

// AccountIssuer is the iss claim in the tokens of guests who have signed in by email.
const AccountIssuer = "dems:accounts"

// issuer is a source of tokens that this cluster trusts.
type issuer struct {
	name     string // the claim iss; "" for the cluster's own tokens
	audience string // what the claim aud must contain; "" for the cluster's own tokens
	user     string // the claim with the user ID
	prefix   string // prepended to that claim to form the user ID
	roles    []Role // the roles that its tokens may have
	keys     []jose.JSONWebKey
	signIn   SignIn    // the console offers it only if Client is set
	provider *provider // nil: the keys are in files
}

// verified is a token whose signature is right, whether or not it is valid now.
type verified struct {
	identity Identity
	subject  string
	folded   string // the subject as foldSubject returns it
	// allowance is how long after a revocation the token must have been issued to be valid. It is clockSkew for an
	// external issuer, whose clock may be ahead, and 0 for the cluster's own tokens.
	allowance time.Duration
	// backdating is the most by which an external issuer may have set iat to the past. It affects only the advice.
	backdating time.Duration
	from       time.Time // when it becomes valid: the later of iat and nbf
}

// claims is the content of a token.
type claims map[string]any

func (c claims) text(name string) string {
	text, _ := c[name].(string)
	return text
}

// moment returns the time in the claim called name, or the zero time if it is missing or invalid.
func (c claims) moment(name string) time.Time {
	const latest = 253402300800 // the year 10000
	seconds, ok := c[name].(float64)
	if !ok || seconds <= 0 || seconds >= latest {
		return time.Time{}
	}
	return time.UnixMilli(int64(math.Round(seconds * 1000)))
}

// name returns the claim called name as text. It also accepts a whole number, because shops often number their
// customers. It returns "" for a number so large that decoding may have rounded it to another person's.
func (c claims) name(name string) string {
	const exact = 1 << 53
	if number, ok := c[name].(float64); ok && number >= 0 && number < exact && number == math.Trunc(number) {
		return strconv.FormatUint(uint64(number), 10)
	}
	return c.text(name)
}

func (c claims) hasAudience(audience string) bool {
	several, _ := c["aud"].([]any)
	return c.text("aud") == audience || slices.Contains(several, any(audience))
}

// parse decodes token without verifying it. Base64 decoders normally ignore line breaks and the unused bits of the last
// character. parse accepts only the canonical encoding, so that a token cannot be altered in those ways and stay valid.
func parse(token string) (*jose.JSONWebSignature, claims, error) {
	if len(token) > maxTokenBytes {
		return nil, nil, errTooLong
	}
	if strings.ContainsAny(token, "\r\n") {
		return nil, nil, errNotAToken
	}
	for part := range strings.SplitSeq(token, ".") {
		if _, err := base64.RawURLEncoding.Strict().DecodeString(part); err != nil {
			return nil, nil, errNotAToken
		}
	}

	signed, err := jose.ParseSignedCompact(token, algorithms)
	if _, unexpected := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); unexpected {
		return nil, nil, errAlgorithm
	}
	if err != nil {
		return nil, nil, errNotAToken
	}

	var content claims
	if err := json.Unmarshal(signed.UnsafePayloadWithoutVerification(), &content); err != nil {
		return nil, nil, errNotAToken
	}
	return signed, content, nil
}

// checkSignature returns an error unless one of the issuer's keys has signed token. Key IDs are optional, so a key is
// skipped only if both it and token have an ID, and the two differ.
func (i *issuer) checkSignature(token *jose.JSONWebSignature, now time.Time) error {
	id := token.Signatures[0].Header.KeyID
	named := false // the issuer has a key with the token's key ID
	for _, key := range i.keys {
		if key.KeyID != id && id != "" && key.KeyID != "" {
			continue
		}
		if _, err := token.Verify(key.Key); err == nil {
			return nil
		}
		if id != "" && key.KeyID == id {
			named = true
		}
	}

	switch {
	case named:
		return errSignature
	case i.provider == nil:
		return errUnknownKey
	case len(i.keys) == 0:
		return i.provider.wantFirst()
	default:
		return i.provider.want(id, i.keys, now)
	}
}

// verify checks the signature of token, and makes the other checks whose results can be cached. Verifier.current makes
// the rest. now doesn't affect whether token is accepted: it limits how often keys are fetched, and bounds the backdating.
func verify(token string, issuers map[string]*issuer, now time.Time) (*verified, error) {
	signed, content, err := parse(token)
	if err != nil {
		return nil, err
	}

	from := issuers[content.text("iss")]
	if from == nil {
		return nil, errUnknownIssuer
	}
	// The audience comes first: a token for another API is no reason to fetch keys.
	if from.audience != "" && !content.hasAudience(from.audience) {
		return nil, errAudience
	}
	if err := from.checkSignature(signed, now); err != nil {
		return nil, err
	}

	issued, expires := content.moment("iat"), content.moment("exp")
	if issued.IsZero() || expires.IsZero() || expires.Sub(issued) > dems.MaxTokenLifetime {
		return nil, refuse("The token must have iat and exp claims, and must expire at most 90 days after it was issued. " +
			"Get another token.")
	}
	identity, err := from.identity(content)
	if err != nil {
		return nil, err
	}
	id := content.text("jti")
	identity.TokenID = id[:min(len(id), maxTokenIDBytes)]
	identity.Issued, identity.Expires = issued, expires
	result := &verified{identity: identity, subject: identity.Subject(), from: issued}
	result.folded = foldSubject(result.subject)
	if from.name != "" && from.name != AccountIssuer {
		result.allowance = clockSkew
		// The token exists by now, so it can't be backdated by more than its age.
		result.backdating = min(max(now.Sub(issued), 0), maxBackdating)
	}
	if notBefore := content.moment("nbf"); notBefore.After(issued) {
		result.from = notBefore
	}
	return result, nil
}

// identity returns the caller that content identifies. Only the cluster's own tokens can have one of namedRoles.
func (i *issuer) identity(content claims) (Identity, error) {
	if role := content.text("role"); i.name == "" && role != "" {
		for _, named := range namedRoles {
			identity := Identity{Role: named, Name: content.text("sub")}
			if _, ok := ParseSubject(identity.Subject()); ok && identity.Role.String() == role {
				return identity, nil
			}
		}
		return Identity{}, refuse("The token's role and sub claims do not identify an auditor, operator or monitor.")
	}

	user, err := i.userOf(content)
	if err != nil {
		return Identity{}, err
	}
	identity := UserIdentity(user)
	if !slices.Contains(i.roles, identity.Role) {
		return Identity{}, refuse("The token's issuer is not allowed to issue tokens for the %s role. Use another token, or ask an "+
			`operator to list that role under "may" in the issuers file.`, identity.Role)
	}
	if i.name == AccountIssuer {
		identity.Account = content.text("account")
		if identity.Account == "" {
			return Identity{}, refuse("The token's issuer is allowed to issue tokens only for accounts.")
		}
	}
	return identity, nil
}

// userOf returns the user ID that i.prefix and the claim i.user form.
func (i *issuer) userOf(content claims) (dems.UserID, error) {
	if i.prefix == "" {
		user, ok := parseExactly(strings.Trim(content.text(i.user), " \t\r\n"))
		if !ok {
			return user, refuse("The token's %s claim does not contain a user ID, such as TORC0001 or TORC:48213.", i.user)
		}
		return user, nil
	}

	name := content.name(i.user)
	user, ok := parseExactly(i.prefix + name)
	if !ok || name == "" {
		return user, refuse("The token's %s claim does not form a valid user ID with the prefix %s. "+
			"The part after the colon must be 1 to %d characters from A-Z a-z 0-9 . _ - : |.", i.user, i.prefix, dems.MaxOwnNameBytes)
	}
	return user, nil
}

// parseExactly is like dems.ParseUserID, but rejects the invisible characters that ParseUserID tolerates in typed
// input. At an identity provider, a name with such a character is another person's account.
func parseExactly(text string) (dems.UserID, bool) {
	user, ok := dems.ParseUserID(text)
	return user, ok && strings.EqualFold(text, user.String())
}
