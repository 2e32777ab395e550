package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
)

const oneDay = 24 * time.Hour

// issuedTokens is a fake verifier. A token is a user ID, optionally followed by a space and any text.
type issuedTokens map[string]access.Identity

func (all issuedTokens) issue(token string, life, left time.Duration) {
	id, _ := dems.ParseUserID(strings.Fields(token)[0])
	who := access.UserIdentity(id)
	who.Expires = time.Now().Add(left)
	who.Issued = who.Expires.Add(-life)
	all[token] = who
}

func (all issuedTokens) check(token string, at time.Time) (access.Identity, error) {
	if who := all[token]; at.Before(who.Expires) {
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
		{"TORS:web", 90 * oneDay, -time.Hour, "token_expired"},
		{"TORS:web", 90 * oneDay, -200 * oneDay, "token_expired"},
		{"TORS:web", 30 * oneDay, -time.Hour, ""},
		{"TORM:maria", 90 * oneDay, time.Hour, ""},
		{"TORM:maria", 90 * oneDay, -time.Hour, ""},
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
			{true, 2 * time.Hour, "token_ending"}, // the token has just expired
			{true, 21 * time.Hour, "token_ending"},
			{true, 2 * time.Hour, "token_expired"}, // it was last accepted over a day ago
			{false, 23 * time.Hour, ""},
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

func TestTokensOfUnattendedPrograms(t *testing.T) {
	for user, want := range map[string]string{"TORM:relay": "token_ending", "TORS:web": "token_ending", "TORC:ann": "", "TORD:gate": ""} {
		all, w := watchTokens()
		all.issue(user, 90*oneDay, oneDay)
		_, _ = w.tokens.verifyUnattended(user)
		wantProblem(t, w, want)
	}
}

func TestANewerTokenClearsTheProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, w := watchTokens()
		all.issue("TORS:web old", 90*oneDay, time.Hour)
		all.issue("TORS:web new", 90*oneDay, 90*oneDay)
		all.issue("TORS:other", 90*oneDay, 90*oneDay)
		for _, step := range []struct {
			token string
			pause time.Duration
			want  string
		}{
			{"TORS:web old", time.Minute, "token_ending"},
			{"TORS:other", time.Minute, "token_ending"},
			{"TORS:web new", time.Minute, ""},
			{"TORS:web old", time.Minute, "token_ending"}, // a second instance still needs it
			{"TORS:web new", time.Minute, "token_ending"},
			{"TORS:web new", time.Hour, ""}, // the old one has expired
			{"TORS:web old", 22 * time.Hour, ""},
			{"TORS:web old", 2 * time.Hour, "token_expired"}, // the new one is no longer in use
		} {
			_, _ = w.tokens.verify(step.token)
			time.Sleep(step.pause)
			wantProblem(t, w, step.want)
		}
	})
}

// A verifier gives the same error for an expired token whether or not it is also revoked.
func TestExpiredTokensWithARealVerifier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sign := func(dir string) string {
			_, token, _ := runDemsd(t, "pki", "token", "--dir", dir, "--monitor", "prometheus")
			return strings.TrimSpace(token)
		}
		own, foreign := t.TempDir(), t.TempDir()
		makeAll(t, own, own)
		makeAll(t, foreign, foreign)
		token, forged := sign(own), sign(foreign)
		verifier, err := access.NewVerifier(access.VerifierConfig{Dir: own})
		if err != nil {
			t.Fatal(err)
		}
		w := &serverWatch{certificates: &certificates{}, tokens: newEndingTokens(verifier.VerifyAt)}
		time.Sleep(120 * oneDay)

		_, _ = w.tokens.verify(forged)
		wantProblem(t, w, "")
		if _, err := w.tokens.verify(token); dems.CodeOf(err) != dems.Unauthenticated {
			t.Errorf("the expired token gets %v", err)
		}
		wantProblem(t, w, "token_expired")

		verifier.SetRevocations(map[string]time.Time{"monitor/prometheus": time.Now()})
		_, _ = w.tokens.verify(token)
		wantProblem(t, w, "")
	})
}

func TestManyEndingTokensMakeOneShortProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, w := watchTokens()
		for i := range maxEndingTokens + 1 {
			user := fmt.Sprint("TORS:shop-", i)
			all.issue(user, 90*oneDay, oneDay+time.Duration(i)*time.Minute)
			_, _ = w.tokens.verify(user)
			time.Sleep(time.Second) // so that the first token is the one that is dropped
		}

		got := w.bulletin().Problems
		if len(got) != 1 || !strings.Contains(got[0].Detail, "that of TORS:shop-1 at 20") ||
			!strings.Contains(got[0].Detail, "those of 994 more") {
			t.Error(got)
		}
	})
}

func TestATokenThatIsNotEndingTakesTheLockOnce(t *testing.T) {
	all, w := watchTokens()
	all.issue("TORS:web", 90*oneDay, 80*oneDay)
	_, _ = w.tokens.verify("TORS:web")

	w.tokens.mu.Lock()
	defer w.tokens.mu.Unlock()
	verified := make(chan struct{})
	go func() {
		defer close(verified)
		_, _ = w.tokens.verify("TORS:web")
	}()
	select {
	case <-verified:
	case <-time.After(time.Minute):
		t.Error("the second request waits for the lock")
	}
}

func TestTokenWhoseKeyWasRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		sign := func(key, user string, life time.Duration) string {
			time.Sleep(time.Second) // so that each token is newer than the last
			signer, err := access.LoadSigner(filepath.Join(dir, key+".key"))
			must(err)
			id, _ := dems.ParseUserID(user)
			token, err := signer.Sign(access.UserIdentity(id), life)
			must(err)
			return token
		}

		must(errors.Join(access.CreateKey(dir, dir, "tokens"), access.CreateKey(dir, dir, "tokens-2")))
		verifier, err := access.NewVerifier(access.VerifierConfig{Dir: dir, Logger: slog.New(slog.DiscardHandler)})
		must(err)
		// The verifier runs only after a move, because checking its files through days of virtual time is slow.
		move := func(from, to string) {
			must(os.Rename(filepath.Join(dir, from), filepath.Join(dir, to)))
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			verifier.Run(ctx)
		}
		w := &serverWatch{certificates: &certificates{}, tokens: newEndingTokens(verifier.VerifyAt)}
		send := func(token, want string) {
			t.Helper()
			_, _ = w.tokens.verify(token)
			wantProblem(t, w, want)
		}

		shop, quiet := sign("tokens", "TORS:web", 90*oneDay), sign("tokens", "TORS:quiet", 90*oneDay)
		send(quiet, "")
		time.Sleep(3 * oneDay)
		wantProblem(t, w, "")
		short, person := sign("tokens", "TORS:short", time.Hour), sign("tokens", "TORM:maria", 90*oneDay)
		neverSeen := sign("tokens", "TORS:web", 90*oneDay)
		for _, token := range []string{shop, short, person} {
			send(token, "")
		}

		move("tokens.pub", "removed")
		send(person, "")
		send(neverSeen, "")
		send(shop, "token_ending")
		if got := w.bulletin().Problems[0].Detail; !strings.Contains(got, "TORS:web") {
			t.Errorf("the problem does not name the shop: %s", got)
		}

		move("removed", "tokens.pub")
		wantProblem(t, w, "")
		move("tokens.pub", "removed")
		send(shop, "token_ending")
		send(sign("tokens-2", "TORS:web", 90*oneDay), "")
		send(shop, "") // whoever still has the old token cannot raise the alarm

		send(short, "token_ending")
		w.tokens.setRevocations(map[string]time.Time{"TORS:short": time.Now()})
		send(short, "")

		send(quiet, "token_expired") // it was last accepted three days ago
		time.Sleep(oneDay + time.Second)
		wantProblem(t, w, "")
	})
}

func TestShortLivedTokensDoNotAccumulate(t *testing.T) {
	all, w := watchTokens()
	for i := range 10 {
		token := fmt.Sprint("TORS:web ", i)
		all.issue(token, time.Hour, time.Hour)
		_, _ = w.tokens.verify(token)
	}
	if len(w.tokens.used) != 1 {
		t.Errorf("%d tokens are tracked, want only the newest", len(w.tokens.used))
	}
}
