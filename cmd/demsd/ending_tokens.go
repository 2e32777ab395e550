package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
)

var (
	// programRoles are the roles that only applications use. Nobody notices when their tokens are about to expire, so
	// the cluster status reports it.
	programRoles = []access.Role{access.Shop, access.Monitor}
	// staffRoles are roles that people normally use. Their tokens are tracked only for requests with the header
	// Dems-Unattended, which applications such as the webhook relay send.
	staffRoles = []access.Role{access.Manager, access.Auditor, access.Operator}
)

const (
	// A token is reported if it expires within tokenNotice or has expired, and was used within the last tokenInUse.
	// Tokens with a lifetime of at most shortTokenLife are never reported, on the assumption that the application
	// renews them automatically.
	tokenNotice    = 14 * 24 * time.Hour
	tokenInUse     = 24 * time.Hour
	shortTokenLife = 30 * 24 * time.Hour

	// maxEndingTokens limits the size of the maps used and newest in endingTokens. maxNamedTokens limits how many
	// tokens one problem lists, because its text must fit into 1 KiB.
	maxEndingTokens = 1000
	maxNamedTokens  = 6
)

// endingTokens tracks the tokens that applications use, so that the cluster status can warn about two kinds: a long-lived
// token shortly before or after its expiry, and a token that was accepted here until its signing key was removed. Both are
// called ending, as in the problem code token_ending. The type is safe for concurrent use.
type endingTokens struct {
	check func(token string, at time.Time) (access.Identity, error) // access.Verifier.VerifyAt, except in tests

	// noted is the set of tokens that do not expire soon, and that note has recorded since the last call of inUse. It lets
	// further requests with those tokens skip mu. The front end calls inUse every few seconds for its bulletin, so
	// their records stay up to date.
	noted sync.Map

	mu          sync.Mutex
	used        map[string]tokenUse  // by their text: the long-lived tokens, and the short-lived ones that are in newest
	newest      map[string]tokenUse  // by subject: the most recently issued token that was accepted
	revocations map[string]time.Time // by subject
}

// tokenUse is what this front end has seen of one token.
type tokenUse struct {
	token, subject  string
	issued, expires time.Time
	first, last     time.Time // the first and last request with the token, accepted or not
	accepted        time.Time // the last accepted request; zero if there was none
	hasLostKey      bool      // the last request was rejected because the token's signature can no longer be verified
}

func (u tokenUse) isLongLived() bool { return u.expires.Sub(u.issued) > shortTokenLife }

// with returns u updated for a request at the time now with token, whose signature is valid and whose identity is who.
// If u describes a token that was issued at a different time, the record starts afresh.
func (u tokenUse) with(token string, who access.Identity, now time.Time) tokenUse {
	if !u.issued.Equal(who.Issued) {
		u = tokenUse{subject: who.Subject(), issued: who.Issued, expires: who.Expires, first: now}
	}
	u.token = token
	u.last = now
	u.hasLostKey = false
	if now.Before(u.expires) {
		u.accepted = now
	}
	return u
}

func newEndingTokens(check func(token string, at time.Time) (access.Identity, error)) *endingTokens {
	return &endingTokens{check: check, used: map[string]tokenUse{}, newest: map[string]tokenUse{}}
}

// setRevocations replaces the known revocations. The verifier cannot apply them to a token whose key was removed.
func (e *endingTokens) setRevocations(revocations map[string]time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.revocations = revocations
}

// verify verifies token, and records its use if it has one of programRoles.
func (e *endingTokens) verify(token string) (access.Identity, error) {
	now := time.Now()
	who, err := e.check(token, now)
	switch {
	case slices.Contains(programRoles, who.Role):
		e.note(token, who, err == nil, now)
	case isUnverifiable(who, err):
		e.noteUnverifiable(token, now)
	}
	return who, err
}

// isUnverifiable reports whether who and err, the results of a check, mean that no known key has signed the token.
func isUnverifiable(who access.Identity, err error) bool {
	return who.Expires.IsZero() && dems.CodeOf(err) == dems.Unauthenticated
}

// noteUnverifiable records a request with a token that no known key has signed. It counts only if exactly this token was
// verified earlier, so nothing is taken from its claims, and a forged token has no effect.
func (e *endingTokens) noteUnverifiable(token string, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()

	if use, isKnown := e.used[token]; isKnown {
		use.last = now
		use.hasLostKey = true
		e.used[use.token] = use
	}
}

// verifyUnattended is like verify, but also records tokens with one of staffRoles. It is for requests with the header
// Dems-Unattended.
func (e *endingTokens) verifyUnattended(token string) (access.Identity, error) {
	who, err := e.verify(token)
	if slices.Contains(staffRoles, who.Role) {
		e.note(token, who, err == nil, time.Now())
	}
	return who, err
}

// note records a request with token, whose identity is who. The signature is known to be valid: for a forged token,
// check returns no role, so the callers do not get here.
func (e *endingTokens) note(token string, who access.Identity, isAccepted bool, now time.Time) {
	if !isAccepted && now.Before(who.Expires) { // rejected, but not because it has expired
		return
	}

	// Recording starts tokenInUse before the notice period. A token that is used only once a day is then reported from
	// the beginning of that period.
	isEnding := who.Expires.Sub(who.Issued) > shortTokenLife && who.Expires.Sub(now) < tokenNotice+tokenInUse
	if _, isNoted := e.noted.Load(token); isNoted && !isEnding {
		return
	}

	e.mu.Lock()
	defer e.mu.Unlock()

	token = strings.Clone(token) // it points into the request's header
	use := e.used[token].with(token, who, now)
	newest, isKnown := e.newest[use.subject]
	isNewest := isAccepted && !who.Issued.Before(newest.issued) && (isKnown || len(e.newest) < maxEndingTokens)
	if isNewest {
		e.newest[use.subject] = newest.with(token, who, now)
		if !newest.isLongLived() { // an application may create a short-lived token for each request
			delete(e.used, newest.token)
		}
	}

	if isNewest || use.isLongLived() {
		e.keepLocked(use)
	}
	if !isEnding {
		e.noted.Store(token, nil)
	}
}

// keepLocked puts use into used. If that is full, it drops the token that has gone unused for longest.
func (e *endingTokens) keepLocked(use tokenUse) {
	e.used[use.token] = use
	if len(e.used) <= maxEndingTokens {
		return
	}

	idlest := use
	for _, other := range e.used {
		if other.last.Before(idlest.last) {
			idlest = other
		}
	}
	delete(e.used, idlest.token)
}

// inUse returns the tokens to report, ordered by expiry. It also forgets the tokens that cannot be reported again.
func (e *endingTokens) inUse(now time.Time) (uses []tokenUse) {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.noted.Clear()
	maps.DeleteFunc(e.newest, func(_ string, use tokenUse) bool { return now.Sub(use.last) > tokenInUse })
	// An unused token is kept until it expires, because its key may be removed during a quiet week.
	maps.DeleteFunc(e.used, func(_ string, use tokenUse) bool { return now.Sub(use.last) > tokenInUse && now.After(use.expires) })

	for _, use := range e.used {
		if now.Sub(use.last) <= tokenInUse && e.isEndingLocked(use, now) && !e.isReplacedLocked(use, now) {
			uses = append(uses, use)
		}
	}
	slices.SortFunc(uses, func(a, b tokenUse) int {
		return cmp.Or(a.expires.Compare(b.expires), cmp.Compare(a.subject, b.subject))
	})
	return uses
}

// isEndingLocked reports whether the token of use has lost its key, or is long-lived and within tokenNotice of its expiry.
// A revoked token is not ending: the operator wants it to be rejected.
func (e *endingTokens) isEndingLocked(use tokenUse, now time.Time) bool {
	expiresSoon := use.isLongLived() && use.expires.Sub(now) <= tokenNotice
	if !expiresSoon && !use.hasLostKey {
		return false
	}

	// Verify the token as of just before its expiry. An error then means that it was revoked, or that its signing key was
	// removed. At a later time, the expiry would hide both.
	who, err := e.check(use.token, use.expires.Add(-time.Millisecond))
	if use.hasLostKey { // the key may be back by now
		return isUnverifiable(who, err) && !access.IsVoid(e.revocations, use.subject, use.issued)
	}
	return err == nil
}

// isReplacedLocked reports whether the application that used old has switched to a newer token for the same subject.
func (e *endingTokens) isReplacedLocked(old tokenUse, now time.Time) bool {
	newer := e.newest[old.subject]
	switch {
	case !newer.issued.After(old.issued):
		return false
	case old.last.Before(newer.first):
		return true
	case now.Before(old.expires) && !old.hasLostKey:
		return false // both are in use, so one instance of the program still depends on the old one
	}
	// old is rejected, but is still being sent. It is not reported while a valid newer token is in use.
	_, err := e.check(newer.token, now)
	return err == nil
}

// problems returns the problems for the cluster status. Tokens that were accepted within the last day are reported as
// TokenEnding, which raises the alarm. The others are reported as TokenExpired, which does not, because otherwise
// anybody who found an old token could raise the alarm.
func (e *endingTokens) problems() (problems []cluster.Problem) {
	now := time.Now()
	var working, dead []tokenUse
	for _, use := range e.inUse(now) {
		if now.Sub(use.accepted) <= tokenInUse {
			working = append(working, use)
		} else {
			dead = append(dead, use)
		}
	}

	const advice = "Give the application a new token, from demsctl token or demsd pki token. This clears when the new " +
		"token is used, or a day after the old one was last used."
	if len(working) > 0 {
		problems = append(problems, cluster.Problemf(cluster.TokenEnding,
			"An application depends on a token that expires soon or has just stopped working: %s. %s", listTokens(working), advice))
	}
	if len(dead) > 0 {
		problems = append(problems, cluster.Problemf(cluster.TokenExpired,
			"Requests are rejected because an application's token no longer works: %s. %s", listTokens(dead), advice))
	}
	return problems
}

func listTokens(uses []tokenUse) string {
	var names []string
	for _, use := range uses {
		name := fmt.Sprintf("that of %s at %s", use.subject, use.expires.UTC().Format(time.RFC3339))
		if use.hasLostKey {
			name = fmt.Sprintf("that of %s (its signing key was removed)", use.subject)
		}
		names = append(names, name)
	}
	names = slices.Compact(names)

	if more := len(names) - maxNamedTokens; more > 0 {
		names = append(names[:maxNamedTokens], fmt.Sprintf("those of %d more", more))
	}
	return strings.Join(names, ", ")
}
