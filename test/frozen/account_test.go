package frozen

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems"
	"dems/access"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/signin"
	"dems/node/offline"
	"dems/test/internal/release"
)

// TestAccountTokens checks the tokens that a release has issued to guests against the contacts in its backup, its data
// directories and its log archive. The tokens last for 30 days, so this needs a virtual clock instead of real servers.
func TestAccountTokens(t *testing.T) {
	t.Parallel()
	for _, r := range release.All {
		if !r.HasContacts() {
			continue
		}

		dir := t.TempDir()
		for _, archive := range []string{"folders.tar.gz", "log-archive.tar.gz"} {
			check(t, release.Unpack(filepath.Join("testdata", r.Commit, archive), dir))
		}
		for source, saved := range map[string][]byte{
			"backup":         fixture(t, r, "cluster.backup"),
			"data directory": recoverBackup(t, offline.Request{DataDir: filepath.Join(dir, "n3")}),
			"log archive":    recoverBackup(t, offline.Request{Backups: filepath.Join(dir, "backups"), Log: filepath.Join(dir, "log")}),
		} {
			t.Run(r.Version+"/"+source, func(t *testing.T) {
				accounts := storedAccounts{machineOf(t, saved)}
				withKeysOf(t, r, func(t *testing.T, pki string) { verifyAccountTokens(t, pki, accounts) })
			})
		}
	}
}

func verifyAccountTokens(t *testing.T, pki string, accounts storedAccounts) {
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(pki, name))
		check(t, err)
		return strings.TrimSpace(string(text))
	}

	keys := &signin.Keys{Dir: pki}
	cities := func() (dems.Cities, bool) { return accounts.machine.Cities(), true }
	verifier, err := access.NewVerifier(access.VerifierConfig{Dir: pki, Cities: cities, AccountKey: keys.Reload})
	check(t, err)
	service := signin.New(signin.Config{Keys: keys, Cluster: accounts, Budget: 1, Logger: slog.New(slog.DiscardHandler)})
	go service.Run(t.Context()) // synctest waits for it
	verify := service.Guard(verifier.Verify)

	guest, err := verify(read("account.token"))
	check(t, err)
	found, err := accounts.FindContacts(t.Context(), cluster.ContactSearch{Address: "zoe@example.org"})
	check(t, err)
	if len(found.Contacts) != 1 || found.Contacts[0].Customer != guest.User || guest.Account == "" {
		t.Errorf("the token is that of %+v, want the account %+v", guest, found)
	}

	for _, name := range []string{"readdressed-account.token", "erased-account.token"} {
		_, err := verifier.Verify(read(name)) // its signature is still valid
		check(t, err)
		if _, err := verify(read(name)); !errors.Is(err, dems.Unauthenticated) {
			t.Errorf("%s: got %v, want unauthenticated", name, err)
		}
	}

	// A server that is set up later derives the key again, and must get the same one.
	released := read(signin.KeyFile)
	check(t, os.Remove(filepath.Join(pki, signin.KeyFile)))
	check(t, signin.WriteKey(pki, pki))
	if read(signin.KeyFile) != released {
		t.Errorf("this code derives another %s than the release", signin.KeyFile)
	}
}

func recoverBackup(t *testing.T, request offline.Request) []byte {
	var saved bytes.Buffer
	_, _, err := offline.RecoverFrom(t.Context(), request, &saved)
	check(t, err)
	return saved.Bytes()
}

// machineOf verifies the backup saved, and returns its state.
func machineOf(t *testing.T, saved []byte) *fsm.Machine {
	head, _, err := backup.Verify(bytes.NewReader(saved))
	check(t, err)
	reader, err := backup.NewReader(bytes.NewReader(saved))
	check(t, err)
	machine, err := fsm.Restore(reader.State(), head.Cities)
	check(t, err)
	return machine
}

// storedAccounts is a read-only signin.Cluster.
type storedAccounts struct{ machine *fsm.Machine }

func (s storedAccounts) ClusterID() (cluster.ID, bool) { return s.machine.Topology().Cluster, true }

func (s storedAccounts) FindContacts(_ context.Context, search cluster.ContactSearch) (cluster.FoundContacts, error) {
	answer := s.machine.Query(&cluster.Query{Kind: cluster.ContactQuery, Contacts: &search})
	return cluster.DecodeFoundContacts(answer.Result)
}

func (storedAccounts) Apply(context.Context, dems.Command) error { return errors.ErrUnsupported }
