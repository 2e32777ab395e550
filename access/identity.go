package access

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"dems"
)

// Role is a role that a token gives its bearer. The zero Role is nobody.
type Role uint8

// The roles. Each has its own set of permissions, and none inherits those of another.
const (
	Nobody Role = iota
	Customer
	Manager
	Auditor  // reads everything
	Operator // reads everything and changes the cluster
	Shop     // books for any customer
	Door     // checks tickets in
	Monitor  // reads metrics and the cluster status, but nothing that contains a customer or a key
)

// Callers with one of userRoles are identified by a user ID, and those with one of namedRoles by a name.
var (
	userRoles  = []Role{Customer, Manager, Shop, Door}
	namedRoles = []Role{Auditor, Operator, Monitor}
)

// String returns the name of the role, as it appears in tokens and responses.
func (r Role) String() string {
	return [...]string{"nobody", "customer", "manager", "auditor", "operator", "shop", "door", "monitor"}[r]
}

// Identity says who a caller is.
type Identity struct {
	Role    Role
	User    dems.UserID // of customers, managers, shops and doors
	Name    string      // of auditors, operators and monitors
	TokenID string      // tells tokens of one subject apart in the audit trail; not secret
	Issued  time.Time   // precise to a millisecond; decides whether a revocation applies
	Expires time.Time
	// Account is set if the token is from AccountIssuer. Such a token is valid only while Account matches the customer's
	// contact, which a Verifier can't check.
	Account string
	// Mailbox is equal for accounts whose addresses reach the same person. The check of Account sets it. It reveals no
	// address, and is valid only in this process.
	Mailbox string
}

// UserIdentity returns the identity of a valid user ID, without a token.
func UserIdentity(user dems.UserID) Identity {
	switch {
	case user.IsManager():
		return Identity{Role: Manager, User: user}
	case user.IsShop():
		return Identity{Role: Shop, User: user}
	case user.IsDoor():
		return Identity{Role: Door, User: user}
	}
	return Identity{Role: Customer, User: user}
}

// Subject returns the name under which everything that was issued to the identity is revoked:
// MTLC0001, TORC:48213, operator/alice.
func (i Identity) Subject() string {
	if slices.Contains(userRoles, i.Role) {
		return i.User.String()
	}
	return i.Role.String() + "/" + i.Name
}

// namedSubject matches subjects other than user IDs. Names may be email addresses, and appear in
// logs unchanged.
var namedSubject = regexp.MustCompile(`^(operator|auditor|monitor|frontend|node)/[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$`)

// ParseSubject returns the canonical form of a subject: a user ID, or operator/alice,
// auditor/backup, monitor/prometheus, frontend/fe1, node/n1.
func ParseSubject(text string) (string, bool) {
	if user, ok := dems.ParseUserID(text); ok {
		return user.String(), true
	}

	// The names of servers are in lower case. Those of people stay as they are written, as in their tokens.
	text = strings.TrimSpace(text)
	kind, name, _ := strings.Cut(text, "/")
	kind = strings.ToLower(kind)
	switch kind {
	case "frontend", "node":
		text = strings.ToLower(text)
	case "operator", "auditor", "monitor":
		text = kind + "/" + name
	}
	return text, namedSubject.MatchString(text)
}

// foldSubject normalizes subject, so that revocations match in any letter case. It uses uppercase, so that
// short user IDs need no copy. The name in a custom ID is case-sensitive, and stays unchanged. It follows a
// colon, which no other subject has.
func foldSubject(subject string) string {
	prefix, name, own := strings.Cut(subject, ":")
	if own {
		return strings.ToUpper(prefix) + ":" + name
	}
	return strings.ToUpper(subject)
}

// IsVoid reports whether a credential that subject received at the time issued has been revoked. revocations maps each
// subject to the time before which its credentials are revoked.
func IsVoid(revocations map[string]time.Time, subject string, issued time.Time) bool {
	before, revoked := revocations[subject]
	return revoked && issued.Before(before)
}

type bearerKey struct{}

// bearer is a token in a context. Its type keeps it out of logs: a context prints only values of
// type string.
type bearer string

// WithBearer returns a context whose calls to nodes carry token, which identifies the original caller.
func WithBearer(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, bearerKey{}, bearer(token))
}

// Bearer returns the token of a context, "" if it has none.
func Bearer(ctx context.Context) string {
	token, _ := ctx.Value(bearerKey{}).(bearer)
	return string(token)
}
