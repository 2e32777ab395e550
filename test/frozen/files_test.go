package frozen

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/access"
	"dems/cluster"
	"dems/test/internal/release"
	"dems/transport"
)

func eachRelease(t *testing.T, test func(t *testing.T, r release.Release)) {
	for _, r := range release.All {
		t.Run(r.Version, func(t *testing.T) { test(t, r) })
	}
}

// TestBackup reads the released backups. TestStoredBackups in test/release also runs clusters on them.
func TestBackup(t *testing.T) { eachRelease(t, readBackup) }

func readBackup(t *testing.T, r release.Release) {
	var saved struct {
		Sequence uint64
		Digest   cluster.Digest
	}
	check(t, json.Unmarshal(fixture(t, r, "backup.json"), &saved))

	machine := machineOf(t, fixture(t, r, "cluster.backup"))
	if machine.Index() != saved.Sequence || machine.Recompute() != saved.Digest {
		t.Errorf("digest %s at index %d, want %+v", machine.Recompute(), machine.Index(), saved)
	}
	if int(machine.Level()) != r.Level {
		t.Errorf("the backup has level %d, want %d", machine.Level(), r.Level)
	}
}

// withKeys runs test with a copy of each release's keys, certificates and tokens. It advances the virtual clock to just
// after they were written, so they never expire.
func withKeys(t *testing.T, test func(t *testing.T, dir string)) {
	eachRelease(t, func(t *testing.T, r release.Release) { withKeysOf(t, r, test) })
}

func withKeysOf(t *testing.T, r release.Release, test func(t *testing.T, dir string)) {
	dir, archive := t.TempDir(), filepath.Join("testdata", r.Commit, "pki.tar.gz")
	check(t, release.Unpack(archive, dir))
	written, err := time.Parse(time.RFC3339+"\n", string(fixture(t, r, "written")))
	check(t, err)

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(written) + time.Second)
		test(t, dir)
	})
}

func TestCertificates(t *testing.T) {
	withKeys(t, func(t *testing.T, dir string) {
		// The released CA must still be able to issue a certificate. n1 and fe1 are from the release.
		check(t, transport.Issue(dir, dir, transport.RoleNode, "new"))

		for name, role := range map[string]transport.Role{
			"n1": transport.RoleNode, "fe1": transport.RoleFrontEnd, "new": transport.RoleNode,
		} {
			_, err := transport.LoadCredentials(dir, role, name)
			check(t, err)
		}
	})
}

func TestTokens(t *testing.T) {
	withKeys(t, func(t *testing.T, dir string) {
		verifier, err := access.NewVerifier(access.VerifierConfig{Dir: dir})
		check(t, err)
		signer, err := access.LoadSigner(filepath.Join(dir, "tokens.key"))
		check(t, err)

		// regenerate.sh has issued these tokens.
		for role, subject := range map[string]string{
			"manager": "TORM0001", "customer": "MTLC0005", "operator": "operator/Alice", "auditor": "auditor/backup",
		} {
			token, err := os.ReadFile(filepath.Join(dir, role+".token"))
			check(t, err)
			identity, err := verifier.Verify(strings.TrimSpace(string(token)))
			check(t, err)
			if identity.Role.String() != role || identity.Subject() != subject {
				t.Errorf("the token of %s %s gives %+v", role, subject, identity)
			}

			renewed, err := signer.Sign(identity, time.Hour)
			check(t, err)
			_, err = verifier.Verify(renewed)
			check(t, err)
		}
	})
}
