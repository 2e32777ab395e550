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
	// programRoles are the roles that only programs have. No person sees that their tokens expire.
	programRoles = []access.Role{access.Shop, access.Monitor}
	// staffRoles are those of people, and of programs that declare themselves unattended, such as the webhook relay.
	staffRoles = []access.Role{access.Manager, access.Auditor, access.Operator}
)

const (
	// A token is announced in its last tokenNotice, while it has been used within tokenInUse. One that was issued for
	// at most shortTokenLife is taken to be renewed by a program.
	tokenNotice    = 14 * 24 * time.Hour
	tokenInUse     = 24 * time.Hour
	shortTokenLife = 30 * 24 * time.Hour

	// maxEndingTokens is how many are remembered, and maxNamedTokens how many the status names. A problem has 1 KiB.
	maxEndingTokens = 1000
	maxNamedTokens  = 6
)

// endingTokens notes the long-lived tokens that programs use shortly before they expire, or afterwards. It is safe for
// concurrent use.
type endingTokens struct {
	check func(token string, at time.Time) (access.Identity, error) // as access.Verifier.VerifyAt

	// noted has the tokens that are not ending, and that note has recorded since the last call of inUse. Further requests with
	// them need no lock. The front end calls inUse every few seconds, for its bulletin.
	noted sync.Map

	mu     sync.Mutex
	used   map[string]tokenUse // by token
	newest map[string]tokenUse // by subject: the accepted token that was issued last, whenever it expires
}

// tokenUse is what this front end has seen of one token.
type tokenUse struct {
	subject         string
	issued, expires time.Time
	first, last     time.Time // requests with the token, accepted or not
	accepted        time.Time // the last one that was accepted; zero if there was none
}

// with returns u after one more request by who.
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

// verify checks a token, and notes its use if its role is that of a program.
func (e *endingTokens) verify(token string) (access.Identity, error) {
	now := time.Now()
	who, err := e.check(token, now)
	if slices.Contains(programRoles, who.Role) {
		e.note(token, who, err == nil, now)
	}
	return who, err
}

// verifyUnattended is verify for a request that says it comes from a program.
func (e *endingTokens) verifyUnattended(token string) (access.Identity, error) {
	who, err := e.verify(token)
	if slices.Contains(staffRoles, who.Role) {
		e.note(token, who, err == nil, time.Now())
	}
	return who, err
}

// note records a request with a correctly signed token. Any other token has no role.
func (e *endingTokens) note(token string, who access.Identity, isAccepted bool, now time.Time) {
	if !isAccepted && now.Before(who.Expires) { // it was rejected for another reason
		return
	}

	// The record begins a day early, so that a token that is used daily is announced from the start of its notice.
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
		e.used[strings.Clone(token)] = use.with(who, now) // it is part of a header
	}
}

// inUse returns the uses to announce, the earliest expiry first. It forgets tokens that are no longer used or were revoked.
func (e *endingTokens) inUse(now time.Time) (uses []tokenUse) {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.noted.Clear()
	maps.DeleteFunc(e.newest, func(_ string, use tokenUse) bool { return now.Sub(use.last) > tokenInUse })
	maps.DeleteFunc(e.used, func(token string, use tokenUse) bool {
		// In the token's last valid moment, only a revocation or a removed key can be the reason for an error.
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

// isReplacedLocked reports whether the user of old has changed to a newer token.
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
	return now.Before(newer.expires)
}

// problems returns TokenEnding, which raises the alarm, for the tokens that were accepted within a day. Other tokens get
// TokenExpired, which does not. Otherwise anybody who finds an old token could raise the alarm.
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
