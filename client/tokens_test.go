package client_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/client"
)

// tokenKey makes a key in a new folder, and a verifier of the tokens that it signs.
func tokenKey(t *testing.T) (key string, verifier *access.Verifier) {
	t.Helper()
	dir := t.TempDir()
	if err := access.CreateKey(dir, dir, "tokens"); err != nil {
		t.Fatal(err)
	}
	verifier, err := access.NewVerifier(access.VerifierConfig{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "tokens.key"), verifier
}

// environment is a getenv of pairs of names and values.
func environment(pairs ...string) func(string) string {
	return func(name string) string {
		for i := 0; i < len(pairs); i += 2 {
			if pairs[i] == name {
				return pairs[i+1]
			}
		}
		return ""
	}
}

func TestTokensFromEnvironment(t *testing.T) {
	key, verifier := tokenKey(t)
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(" from.a.file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		environment []string
		want        string // the token, or the subject of one that a key signed
		wrong       string
	}{
		{nil, "", ""},
		{[]string{"DEMS_TOKEN", "a.b.c"}, "a.b.c", ""},
		{[]string{"DEMS_TOKEN_FILE", file}, "from.a.file", ""},
		{[]string{"DEMS_KEY", key, "USER", "alice"}, "operator/alice", ""},
		{[]string{"DEMS_KEY", key, "USER", "a b"}, "operator/demsctl", ""},
		{[]string{"DEMS_KEY", file}, "", "token-signing key"},
		{[]string{"DEMS_TOKEN", "a.b.c", "DEMS_KEY", key}, "", "contradict"},
	} {
		tokens, err := client.TokensFromEnvironment(environment(test.environment...))
		if (err == nil) != (test.wrong == "") || err != nil && !strings.Contains(err.Error(), test.wrong) {
			t.Errorf("%v: %v, want %q", test.environment, err, test.wrong)
		}
		if (tokens == nil) != (test.want == "") {
			t.Fatalf("%v: tokens %t", test.environment, tokens != nil)
		}
		if tokens == nil {
			continue
		}
		got, err := tokens(dems.UserID{})
		if identity, wrong := verifier.Verify(got); wrong == nil {
			got = identity.Subject()
		}
		if err != nil || got != test.want {
			t.Errorf("%v: %q, %v, want %q", test.environment, got, err, test.want)
		}
	}
}

// TestSignedTokens shows that each user gets one token for half an hour.
func TestSignedTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, verifier := tokenKey(t)
		tokens, err := client.SignedTokens(key, "alice")
		if err != nil {
			t.Fatal(err)
		}
		before := map[string]string{}
		for minutes := 0; minutes < 100; minutes += 20 {
			for _, user := range []string{"TORM0001", "MTLC0001"} {
				token, err := tokens(userID(t, user))
				if err != nil {
					t.Fatal(err)
				}
				if identity, err := verifier.Verify(token); err != nil || identity.Subject() != user {
					t.Errorf("after %d minutes: %+v, %v", minutes, identity, err)
				}
				if renewed := token != before[user]; renewed != (minutes%40 == 0) {
					t.Errorf("after %d minutes: renewed %t", minutes, renewed)
				}
				before[user] = token
			}
			time.Sleep(20 * time.Minute)
		}
	})
}

// TestTokensAreSent shows that each request has its user's token instead of a header with the user
// ID, and that no user log contains a token.
func TestTokensAreSent(t *testing.T) {
	folder := t.TempDir()
	s := start(t, "TORM0001", 1, func(c *client.Config) {
		withLog(t, folder)(c)
		c.Token = func(user dems.UserID) (string, error) { return "secret-of-" + user.String(), nil }
	})
	_, err := s.ListEventAvailability(t.Context(), dems.Seminar)
	wantError(t, err, dems.Unauthenticated) // this front end knows no tokens
	if _, err := s.ClusterStatus(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"Bearer secret-of-TORM0001", "Bearer secret-of-"} {
		if request := s.frontEnds[0].Requests()[i]; request.Token != want || request.User != "" {
			t.Errorf("sent token %q and user %q, want %q", request.Token, request.User, want)
		}
	}
	if log, err := os.ReadFile(filepath.Join(folder, "TORM0001.log")); err != nil || strings.Contains(string(log), "secret") {
		t.Errorf("the log says %s, %v", log, err)
	}
}

func TestInvalidTokensAreNotSent(t *testing.T) {
	for _, token := range []string{"", "a\nb"} {
		s := start(t, "TORM0001", 1, func(c *client.Config) {
			c.Token = func(dems.UserID) (string, error) { return token, nil }
		})
		_, err := s.ListEventAvailability(t.Context(), dems.Seminar)
		if failed := wantError(t, err, dems.Unauthenticated); failed.Status != 0 || len(s.frontEnds[0].Requests()) != 0 {
			t.Errorf("%q was sent: %v", token, err)
		}
	}
}

func TestTokensAsPeopleSaveThem(t *testing.T) {
	file := filepath.Join(t.TempDir(), "alice.token")
	read := func(variables ...string) (string, error) {
		tokens, err := client.TokensFromEnvironment(environment(variables...))
		if err != nil {
			return "", err
		}
		return tokens(dems.UserID{})
	}

	for saved, refusal := range map[string]string{
		"\ufeffa.b\r\n":                       "",
		"\xff\xfea\x00.\x00b\x00\r\x00\n\x00": "",
		"\"Bearer a.b\"\n":                    "",
		"Authorization: bearer 'a.b'":         "",
		"Bearer \n":                           " is empty",
		"a.b\na.b\n":                          " must contain one token",
		`{"access_token":"a.b"}`:              " must contain one token",
		"a\x00.\x00b\x00":                     " contains NUL bytes",
		"-----BEGIN PRIVATE KEY-----\na.b":    " contains a key",
	} {
		if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}

		got, err := read("DEMS_TOKEN_FILE", file+"\r", "DEMS_KEY", "\r")
		switch {
		case refusal == "" && (err != nil || got != "a.b"):
			t.Errorf("%q: %q, %v", saved, got, err)
		case refusal != "" && (err == nil || !strings.Contains(err.Error(), file+refusal)):
			t.Errorf("%q: %v, want %q", saved, err, file+refusal)
		case err != nil && strings.Contains(err.Error(), "a.b"):
			t.Errorf("the error shows the token: %v", err)
		}
	}

	if got, err := read("DEMS_TOKEN", "'Bearer a.b'\r"); err != nil || got != "a.b" {
		t.Errorf("DEMS_TOKEN: %q, %v", got, err)
	}
}
