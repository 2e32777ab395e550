package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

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

// endingTokens tracks the long-lived tokens that applications still use shortly before or after their expiry, so that
// the cluster status can warn about them. Such a token is called ending, as in the problem code token_ending. The type
// is safe for concurrent use.
type endingTokens struct {
	check func(token string, at time.Time) (access.Identity, error) // access.Verifier.VerifyAt, except in tests

	// noted is the set of tokens that are not ending, and that note has recorded since the last call of inUse. It lets
	// further requests with those tokens skip mu. The front end calls inUse every few seconds for its bulletin, so
	// their records in newest stay up to date.
	noted sync.Map

	mu     sync.Mutex
	used   map[string]tokenUse // the ending tokens, by their text
	newest map[string]tokenUse // by subject: the most recently issued token that was accepted, ending or not
}

// tokenUse is what this front end has seen of one token.
type tokenUse struct {
	subject         string
	issued, expires time.Time
	first, last     time.Time // the first and last request with the token, accepted or not
	accepted        time.Time // the last accepted request; zero if there was none
}

// with returns u updated for a request at the time now, with the token of who. If u describes a token that was issued
// at a different time, the record starts afresh.
func (u tokenUse) with(who access.Identity, now time.Time) tokenUse {
	if !u.issued.Equal(who.Issued) {
		u = tokenUse{subject: who.Subject(), issued: who.Issued, expires: who.Expires, first: now}
	}
	u.last = now
	if now.Before(u.expires) {
		u.accepted = now
	}
	return u
}

func newEndingTokens(check func(token string, at time.Time) (access.Identity, error)) *endingTokens {
	return &endingTokens{check: check, used: map[string]tokenUse{}, newest: map[string]tokenUse{}}
}

// verify verifies token, and records its use if it has one of programRoles.
func (e *endingTokens) verify(token string) (access.Identity, error) {
	now := time.Now()
	who, err := e.check(token, now)
	if slices.Contains(programRoles, who.Role) {
		e.note(token, who, err == nil, now)
	}
	return who, err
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

	subject := who.Subject()
	newest, isKnown := e.newest[subject]
	if isAccepted && !who.Issued.Before(newest.issued) && (isKnown || len(e.newest) < maxEndingTokens) {
		e.newest[subject] = newest.with(who, now)
	}

	if !isEnding {
		e.noted.Store(strings.Clone(token), nil)
		return
	}
	if use, isKnown := e.used[token]; isKnown || len(e.used) < maxEndingTokens {
		e.used[strings.Clone(token)] = use.with(who, now) // cloned, because token points into the request's header
	}
}

// inUse returns the tokens to report, ordered by expiry. It also forgets the tokens that are no longer used or were
// revoked.
func (e *endingTokens) inUse(now time.Time) (uses []tokenUse) {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.noted.Clear()
	maps.DeleteFunc(e.newest, func(_ string, use tokenUse) bool { return now.Sub(use.last) > tokenInUse })
	maps.DeleteFunc(e.used, func(token string, use tokenUse) bool {
		// Verify the token as of just before its expiry. An error then means that it was revoked, or that its signing
		// key was removed. At a later time, the expiry would hide both.
		_, err := e.check(token, use.expires.Add(-time.Millisecond))
		return err != nil || now.Sub(use.last) > tokenInUse
	})

	for _, use := range e.used {
		if use.expires.Sub(now) <= tokenNotice && !e.isReplacedLocked(use, now) {
			uses = append(uses, use)
		}
	}
	slices.SortFunc(uses, func(a, b tokenUse) int {
		return cmp.Or(a.expires.Compare(b.expires), cmp.Compare(a.subject, b.subject))
	})
	return uses
}

// isReplacedLocked reports whether the application that used old has switched to a newer token for the same subject.
func (e *endingTokens) isReplacedLocked(old tokenUse, now time.Time) bool {
	newer := e.newest[old.subject]
	switch {
	case !newer.issued.After(old.issued):
		return false
	case old.last.Before(newer.first):
		return true
	case now.Before(old.expires):
		return false // both are in use, so one instance of the program still depends on the old one
	}
	// old has expired, but is still being sent. It is not reported while a valid newer token is in use.
	return now.Before(newer.expires)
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
			"An application depends on a token that expires soon or has just expired: %s. %s", listTokens(working), advice))
	}
	if len(dead) > 0 {
		problems = append(problems, cluster.Problemf(cluster.TokenExpired,
			"Requests are rejected because an application's token has expired: %s. %s", listTokens(dead), advice))
	}
	return problems
}

func listTokens(uses []tokenUse) string {
	var names []string
	for _, use := range uses {
		names = append(names, fmt.Sprintf("that of %s at %s", use.subject, use.expires.UTC().Format(time.RFC3339)))
	}
	names = slices.Compact(names)

	if more := len(names) - maxNamedTokens; more > 0 {
		names = append(names[:maxNamedTokens], fmt.Sprintf("those of %d more", more))
	}
	return strings.Join(names, ", ")
}
