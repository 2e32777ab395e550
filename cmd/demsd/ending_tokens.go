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

// unattendedRoles are those of programs. No person sees that their tokens end.
var unattendedRoles = []access.Role{access.Shop, access.Monitor}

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

// endingTokens notes the long-lived tokens that programs use shortly before their end. It is safe for concurrent use.
type endingTokens struct {
	check func(token string) (access.Identity, error)

	mu   sync.Mutex
	used map[string]tokenUse // by token
}

type tokenUse struct {
	subject  string
	ends, at time.Time
}

func newEndingTokens(check func(token string) (access.Identity, error)) *endingTokens {
	return &endingTokens{check: check, used: map[string]tokenUse{}}
}

// verify is check that notes the use.
func (e *endingTokens) verify(token string) (access.Identity, error) {
	who, err := e.check(token)
	if err != nil || !slices.Contains(unattendedRoles, who.Role) {
		return who, err
	}

	now := time.Now()
	if who.Expires.Sub(who.Issued) > shortTokenLife && who.Expires.Sub(now) < tokenNotice+tokenInUse {
		e.mu.Lock()
		defer e.mu.Unlock()
		if _, isKnown := e.used[token]; isKnown || len(e.used) < maxEndingTokens {
			e.used[strings.Clone(token)] = tokenUse{who.Subject(), who.Expires, now} // it is part of a header
		}
	}
	return who, nil
}

// inUse returns the uses to announce, the soonest end first. It forgets tokens that are no longer used or were revoked.
// One that has ended stays for the rest of its day: it is why the sale has stopped.
func (e *endingTokens) inUse() []tokenUse {
	e.mu.Lock()
	defer e.mu.Unlock()

	now := time.Now()
	maps.DeleteFunc(e.used, func(token string, use tokenUse) bool {
		_, err := e.check(token)
		isRevoked := err != nil && now.Before(use.ends)
		return isRevoked || now.Sub(use.at) > tokenInUse
	})

	uses := slices.SortedFunc(maps.Values(e.used), func(a, b tokenUse) int {
		return cmp.Or(a.ends.Compare(b.ends), cmp.Compare(a.subject, b.subject))
	})
	return slices.DeleteFunc(uses, func(use tokenUse) bool { return use.ends.Sub(now) > tokenNotice })
}

func (e *endingTokens) problems() []cluster.Problem {
	var names []string
	for _, use := range e.inUse() {
		names = append(names, fmt.Sprintf("%s at %s", use.subject, use.ends.UTC().Format(time.RFC3339)))
	}
	if names = slices.Compact(names); len(names) == 0 {
		return nil
	}

	if more := len(names) - maxNamedTokens; more > 0 {
		names = append(names[:maxNamedTokens], fmt.Sprintf("those of %d more", more))
	}
	return []cluster.Problem{cluster.Problemf(cluster.TokenEnding, "A token that is in use ends: that of %s. Give the program "+
		"a new one, from demsctl token or demsd pki token. This warning ends a day after the old one was last used.",
		strings.Join(names, ", "))}
}
