package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
)

const oneDay = 24 * time.Hour

// issuedTokens stands in for a verifier. A token is its user's ID.
type issuedTokens map[string]access.Identity

func (all issuedTokens) issue(user string, life, left time.Duration) {
	id, _ := dems.ParseUserID(user)
	who := access.UserIdentity(id)
	who.Expires = time.Now().Add(left)
	who.Issued = who.Expires.Add(-life)
	all[user] = who
}

func (all issuedTokens) check(token string) (access.Identity, error) {
	if who := all[token]; time.Now().Before(who.Expires) {
		return who, nil
	}
	return all[token], errors.New("refused")
}

func watchTokens() (issuedTokens, *serverWatch) {
	all := issuedTokens{}
	return all, &serverWatch{certificates: &certificates{}, tokens: newEndingTokens(all.check)}
}

func TestWhichTokensAreAnnounced(t *testing.T) {
	for _, test := range []struct {
		user       string
		life, left time.Duration
		want       string
	}{
		{"TORS:web", 90 * oneDay, 13 * oneDay, "token_ending"},
		{"TORS:web", 31 * oneDay, time.Hour, "token_ending"},
		{"TORS:web", 90 * oneDay, 14*oneDay + time.Hour, ""},
		{"TORS:web", 30 * oneDay, time.Hour, ""},
		{"TORS:web", 90 * oneDay, -time.Hour, ""},
		{"TORM:maria", 90 * oneDay, time.Hour, ""},
	} {
		all, w := watchTokens()
		all.issue(test.user, test.life, test.left)
		wantProblem(t, w, "")
		_, _ = w.tokens.verify(test.user)
		wantProblem(t, w, test.want)
	}
}

func TestATokenIsAnnouncedWhileItIsInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, w := watchTokens()
		all.issue("TORS:web", 90*oneDay, 14*oneDay+time.Hour)
		for _, step := range []struct {
			isUsed bool
			pause  time.Duration
			want   string
		}{
			{true, 2 * time.Hour, "token_ending"},
			{false, 23 * time.Hour, ""},
			{false, 13*oneDay - time.Hour, ""},
			{true, 2 * time.Hour, "token_ending"}, // it has just ended
			{true, oneDay, ""},
		} {
			if step.isUsed {
				_, _ = w.tokens.verify("TORS:web")
			}
			time.Sleep(step.pause)
			wantProblem(t, w, step.want)
		}

		all.issue("TORS:web", 90*oneDay, oneDay)
		_, _ = w.tokens.verify("TORS:web")
		delete(all, "TORS:web") // revoked
		wantProblem(t, w, "")
	})
}

func TestManyEndingTokensMakeOneShortProblem(t *testing.T) {
	all, w := watchTokens()
	for i := range maxEndingTokens + 1 {
		user := fmt.Sprint("TORS:shop-", i)
		all.issue(user, 90*oneDay, oneDay+time.Duration(i)*time.Minute)
		_, _ = w.tokens.verify(user)
	}

	got := w.bulletin().Problems
	if len(got) != 1 || !strings.Contains(got[0].Detail, "that of TORS:shop-0 at 20") ||
		!strings.Contains(got[0].Detail, "those of 994 more") {
		t.Error(got)
	}
}
