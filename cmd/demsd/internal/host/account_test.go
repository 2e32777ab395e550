package host

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"dems/cmd/demsd/internal/acme"
	"dems/internal/program/input"
	"dems/transport"
)

func hostWithAccount(t *testing.T) *Host {
	h := &Host{Root: t.TempDir(), Out: io.Discard}
	dir := h.Root + acmeDir
	err := errors.Join(os.MkdirAll(h.Root+configDir, 0o700), os.MkdirAll(dir, 0o700), transport.CreateAuthority(dir),
		transport.Issue(dir, dir, transport.RoleNode, "any"), os.Rename(dir+"/any.key", dir+"/"+acme.AccountFile))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestCloneUnderAnotherDomainSparesTheAccount(t *testing.T) {
	found := &config{frontEnd: "DEMSD_ACME_DOMAIN=a.example,B.example\n"}
	for domain, isSpared := range map[string]bool{"b.example": false, "rehearsal.example": true} {
		s := &setup{Host: hostWithAccount(t), Options: Options{Domains: []string{domain}}, found: found}
		err := s.retireAccount()
		if err != nil || (len(s.retiredAccounts()) == 0) != isSpared || strings.Contains(s.warnings, "stays active") != isSpared {
			t.Errorf("%s: %v, retired %v, %q", domain, err, s.retiredAccounts(), s.warnings)
		}
	}
}

func TestAccountThatStaysActiveIsNamedAndTriedAgain(t *testing.T) {
	var requests atomic.Int64
	authority := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		http.Error(w, "closed\x1b[2J", http.StatusForbidden)
	}))
	defer authority.Close()

	h := hostWithAccount(t)
	found := &config{frontEnd: input.EnvFile("DEMSD_ACME_DIRECTORY=" + authority.URL + "\n")}
	if err := errors.Join((&setup{Host: h, found: found}).retireAccount(), h.setKeysAside(found)); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		s, before := &setup{Host: h, found: found}, requests.Load()
		err := s.deactivateAccounts(t.Context())
		if err != nil || requests.Load() == before || !strings.Contains(s.warnings, "not deactivated") || strings.Contains(s.warnings, "\x1b") {
			t.Errorf("%v, after %d requests: %q", err, requests.Load()-before, s.warnings)
		}
	}
}
