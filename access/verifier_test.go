package access

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
)

// TestCachedTokenExpires shows that the cache does not extend the lifetime of a token.
func TestCachedTokenExpires(t *testing.T) {
	now := time.Now()
	a := newAuthority(t, func(c *VerifierConfig) { c.Now = func() time.Time { return now } })
	token := sign(t, a.signer, user(t, "MTLC0001"), time.Hour)
	if _, err := a.verifier.Verify(token); err != nil {
		t.Fatal(err)
	}
	now = now.Add(time.Hour + time.Second)
	wantRefused(t, a.verifier, token, "expired at")
	if identity, _ := a.verifier.Verify(token); identity.Subject() != "MTLC0001" {
		t.Errorf("the identity for the audit trail is %+v", identity)
	}
}

func TestRevocations(t *testing.T) {
	now := time.Now()
	a := newAuthority(t, func(c *VerifierConfig) { c.Now = func() time.Time { return now } })
	operator := Identity{Role: Operator, Name: "alice"}
	old, others := sign(t, a.signer, operator, time.Hour), sign(t, a.signer, Identity{Role: Operator, Name: "bob"}, time.Hour)
	identity, err := a.verifier.Verify(old)
	if err != nil {
		t.Fatal(err)
	}
	a.verifier.SetRevocations(map[string]time.Time{"operator/alice": identity.Issued})
	if _, err := a.verifier.Verify(old); err != nil {
		t.Error("a token that was made at that moment is void", err)
	}
	a.verifier.SetRevocations(map[string]time.Time{"operator/alice": identity.Issued.Add(time.Millisecond)})
	wantRefused(t, a.verifier, old, "Everything issued to operator/alice before "+identity.Issued.UTC().Format(time.RFC3339))
	if _, err := a.verifier.Verify(others); err != nil {
		t.Error("somebody else's token is void", err)
	}
	a.verifier.SetRevocations(nil)
	if identity, err := a.verifier.Verify(others); dems.CodeOf(err) != dems.Unavailable || identity.Name != "bob" {
		t.Errorf("with unknown revocations: %+v, %v", identity, err)
	}
}

func TestUserOfAnUnknownCity(t *testing.T) {
	var cities dems.Cities
	a := newAuthority(t, func(c *VerifierConfig) { c.Cities = func() (dems.Cities, bool) { return cities, cities != nil } })
	token, operator := sign(t, a.signer, user(t, "QUEC0001"), time.Hour), sign(t, a.signer, Identity{Role: Operator, Name: "alice"}, time.Hour)
	if _, err := a.verifier.Verify(token); err != nil {
		t.Error("refused before the cities are known", err)
	}
	cities = dems.DefaultCities()
	wantRefused(t, a.verifier, token, "no such city")
	if _, err := a.verifier.Verify(operator); err != nil {
		t.Error(err)
	}
}

// runVerifier runs a new Verifier until the test ends, and returns its log. The network leads to
// identity providers.
func runVerifier(t *testing.T, a *authority, network http.RoundTripper, issuersFile string) *bytes.Buffer {
	t.Helper()
	var log bytes.Buffer
	var err error
	a.verifier, err = NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: issuersFile, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	a.verifier.client = &http.Client{Transport: network}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { a.verifier.Run(ctx) })
	t.Cleanup(func() { cancel(); running.Wait() })
	return &log
}

func waitForReload() {
	time.Sleep(reloadInterval + 1)
	synctest.Wait()
}

// TestKeyRotation replaces a key as docs/operating/access.md says, while tokens are cached.
func TestKeyRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAuthority(t, nil)
		runVerifier(t, a, nil, "")
		old := sign(t, a.signer, user(t, "TORM2345"), time.Hour)
		second := a.addKey(t, "tokens-2")
		fresh := sign(t, second, user(t, "TORM2345"), time.Hour)
		wantRefused(t, a.verifier, fresh, "not valid for this cluster")
		waitForReload()
		for _, token := range []string{old, fresh} {
			if _, err := a.verifier.Verify(token); err != nil {
				t.Error(err)
			}
		}
		if err := os.Remove(filepath.Join(a.dir, "tokens.pub")); err != nil {
			t.Fatal(err)
		}
		waitForReload()
		wantRefused(t, a.verifier, old, "not valid for this cluster")
		if _, err := a.verifier.Verify(fresh); err != nil {
			t.Error(err)
		}
	})
}

// TestUnreadableKeyFiles shows that a running server keeps its keys and logs the error once.
func TestUnreadableKeyFiles(t *testing.T) {
	for name, spoil := range map[string]func(dir string) error{
		"gone":  func(dir string) error { return os.Remove(filepath.Join(dir, "tokens.pub")) },
		"empty": func(dir string) error { return os.Truncate(filepath.Join(dir, "tokens.pub"), 0) },
		"another key": func(dir string) error {
			return os.Rename(filepath.Join(dir, "tokens.key"), filepath.Join(dir, "tokens.pub"))
		},
		"without folder": os.RemoveAll,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newAuthority(t, nil)
				log := runVerifier(t, a, nil, "")
				token := sign(t, a.signer, user(t, "TORM2345"), time.Hour)
				if err := spoil(a.dir); err != nil {
					t.Fatal(err)
				}
				for range 10 {
					waitForReload()
				}
				if _, err := a.verifier.Verify(token); err != nil {
					t.Error(err)
				}
				if strings.Count(log.String(), "level=ERROR") != 1 {
					t.Errorf("the log says %q", log)
				}
				if _, err := NewVerifier(VerifierConfig{Dir: a.dir}); err == nil {
					t.Error("a server starts without a key")
				}
			})
		})
	}
}

// A problem with the files is logged as soon as it is new, and then once in each reminderInterval.
func TestProblemsAreLoggedWhenNewAndAsReminders(t *testing.T) {
	var log bytes.Buffer
	now := time.Now()
	a := newAuthority(t, func(c *VerifierConfig) {
		c.Now, c.Logger = func() time.Time { return now }, slog.New(slog.NewTextHandler(&log, nil))
	})

	for i, step := range []struct {
		after    time.Duration
		problem  error
		isLogged bool
	}{
		{0, os.ErrNotExist, true}, {0, os.ErrNotExist, false}, {0, os.ErrPermission, true},
		{reminderInterval - 1, os.ErrPermission, false}, {1, os.ErrPermission, true},
		{0, nil, false}, {0, os.ErrPermission, true},
	} {
		log.Reset()
		now = now.Add(step.after)
		a.verifier.report(step.problem)
		if got := strings.Contains(log.String(), "level=ERROR"); got != step.isLogged {
			t.Errorf("step %d: got the log %q, want an error: %t", i, &log, step.isLogged)
		}
	}
}

func TestOnlyAFailedFetchIsAWarning(t *testing.T) {
	l := newProviderTransport(t)
	for _, isCut := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			a := newAuthority(t, nil)
			l.cut.Store(isCut)
			log := runVerifier(t, a, l, a.writeIssuers(t, oneProvider))
			synctest.Wait()
			if got := strings.Contains(log.String(), "level=WARN"); got != isCut {
				t.Errorf("got the log %q, want a warning: %t", log, isCut)
			}
		})
	}
}

// TestCreateKeyKeepsAnExistingKey shows that a run that was killed can be repeated.
func TestCreateKeyKeepsAnExistingKey(t *testing.T) {
	a := newAuthority(t, nil)
	token := sign(t, a.signer, user(t, "TORM2345"), time.Hour)
	dir := t.TempDir()
	if err := CreateKey(a.dir, dir, "tokens"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"other", "tokens/../x"} {
		if err := CreateKey(a.dir, dir, name); err == nil {
			t.Errorf("%s was made", name)
		}
	}
	v, err := NewVerifier(VerifierConfig{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.Verify(token); err != nil {
		t.Error(err)
	}
	if info, err := os.Stat(filepath.Join(a.dir, "tokens.key")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
		t.Errorf("%v, %v next to the public key", files, err)
	}
	if _, err := LoadSigner(filepath.Join(a.dir, "tokens.pub")); err == nil {
		t.Error("a public key signs")
	}
}

// TestCacheIsBounded shows that a token in use stays in the cache, however many others are added.
func TestCacheIsBounded(t *testing.T) {
	var c cache
	used := &verified{subject: "used"}
	c.put("used", used)
	const most = 2 * generationBytes / entryBytes
	for i := range 3 * most {
		c.put(fmt.Sprint(i), &verified{})
		if i%1000 == 0 && c.get("used") != used {
			t.Fatal("the token in use is forgotten after", i)
		}
	}
	if size := len(c.young) + len(c.old); size > most {
		t.Errorf("%d entries, at most %d", size, most)
	}
}

func BenchmarkVerifyKnown(b *testing.B) {
	a := newAuthority(b, func(c *VerifierConfig) {
		c.Cities = func() (dems.Cities, bool) { return dems.DefaultCities(), true }
	})
	token := sign(b, a.signer, user(b, "TORM2345"), time.Hour)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := a.verifier.Verify(token); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkVerifyNew(b *testing.B) {
	a := newAuthority(b, nil)
	token := sign(b, a.signer, user(b, "TORM2345"), time.Hour)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := verify(token, a.verifier.trust.Load().issuers, time.Now()); err != nil {
			b.Fatal(err)
		}
	}
}
