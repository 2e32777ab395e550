package signin

import (
	"bytes"
	"encoding/hex"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
)

func (s *site) read(dir string) []byte {
	content, err := os.ReadFile(filepath.Join(dir, KeyFile))
	s.must(err)
	return content
}

// awaitReload waits until a running verifier has read the files.
func awaitReload() { time.Sleep(1100 * time.Millisecond) }

// Front ends of different versions must agree, so the derivation can never change. The value is from OpenSSL's HKDF.
func TestDerivationIsStable(t *testing.T) {
	const want = "e42845082b791387e93d7ef5270f080036f556fa751ae05b2c89c257b1e7a787"
	if got := hex.EncodeToString(derive(make([]byte, 32), keyPurpose)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestServersDeriveTheSameKey(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		other := t.TempDir()
		s.must(access.CreateKey(s.dir, other, "tokens"))
		s.must(WriteKey(s.dir, other))
		if !bytes.Equal(s.read(s.dir), s.read(other)) {
			t.Error("the files differ")
		}
	})
}

func TestReplacingTheTokenKeyEndsAccountTokens(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		go f.verifier.Run(s.t.Context())
		path := filepath.Join(s.dir, KeyFile)
		_, old := s.register(f, "ann@example.org")
		s.must(os.Chmod(path, 0o640))

		s.must(access.CreateKey(s.dir, s.dir, "tokens-2"))
		s.must(os.Rename(filepath.Join(s.dir, "tokens-2.key"), filepath.Join(s.dir, "tokens.key")))
		s.must(WriteKey(s.dir, s.dir))
		awaitReload()
		s.must(f.verify(old))
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o640 {
			t.Errorf("the file has lost its mode: %v, %v", info, err)
		}

		s.must(os.Remove(filepath.Join(s.dir, "tokens.pub")))
		awaitReload()
		s.expect("the old token", f.verify(old), dems.Unauthenticated)
		_, token := s.register(f, "ann@example.org")
		s.must(f.verify(token))
		s.expectProblems(f)
	})
}

func TestStaleKeyIsReported(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		go f.verifier.Run(s.t.Context())
		_, token := s.register(f, "ann@example.org")
		s.must(access.CreateKey(s.dir, s.dir, "tokens-2"))
		s.must(os.Remove(filepath.Join(s.dir, "tokens.pub")))
		awaitReload()

		s.expectProblems(f, cluster.AccountKeyStale)
		s.expect("the token", f.verify(token), dems.Unauthenticated)
		s.expect("signing in", s.ask(f, "ann@example.org", home), dems.Unavailable)

		s.must(WriteKey(s.dir, s.dir))
		awaitReload()
		s.expectProblems(f)
	})
}

func TestDamagedFileSignsNobodyOut(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		go f.verifier.Run(s.t.Context())
		_, token := s.register(f, "ann@example.org")
		s.must(os.Truncate(filepath.Join(s.dir, KeyFile), 50))
		awaitReload()
		s.must(f.verify(token))
		s.expectProblems(f, cluster.AccountKeyStale)
	})
}

func TestKeyOfServerCalledAccountsIsKept(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		for _, name := range []string{"accounts.crt", KeyFile} {
			s.must(os.WriteFile(filepath.Join(s.dir, name), []byte("TLS"), 0o600))
		}
		s.must(WriteKey(s.dir, s.dir))
		if string(s.read(s.dir)) != "TLS" {
			t.Error("the server's private key was overwritten")
		}
	})
}
