package acme

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"dems/test/pebble"
	"dems/test/testport"
)

// renews reports whether one call of maintain, with newly fetched advice, obtains a new certificate.
func renews(t *testing.T, m *Manager) bool {
	t.Helper()
	before := m.shown()
	m.advice.askAt = time.Time{}
	must(t, m.maintain(t.Context()))
	return m.shown() != before
}

func TestThreeFrontEndsUnderOneName(t *testing.T) {
	names, plain := pebble.StartNames(t, testport.Address(t)), testport.Address(t)
	authority := pebble.Start(t, pebble.Config{HTTP: plain, HTTPS: testport.Address(t), Lifetime: time.Hour, Names: names})

	hosts := []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}
	var all []*Manager
	for _, host := range hosts {
		config := configFor(t, authority)
		config.HasHTTP = true
		if all != nil {
			must(t, os.CopyFS(config.Dir, os.DirFS(all[0].config.Dir)))
		}
		m := open(t, config)
		_, err := m.register(t.Context())
		must(t, err)
		serve(t, strings.Replace(plain, "127.0.0.1", host, 1), m.Challenges(http.NotFoundHandler()), nil)
		all = append(all, m)
	}

	names.Set(domain, "127.0.0.4") // a dead server
	_ = wantFailure(t, all[0], "points to a running server")

	for _, inDNS := range [][]string{hosts[:1], hosts, hosts[1:]} {
		names.Set(domain, inDNS...)
		authority.Orders.Store(0)
		var together errgroup.Group
		for _, m := range all {
			together.Go(func() error { return m.renew(t.Context()) })
		}
		if err := together.Wait(); err != nil || authority.Orders.Load() != 3 {
			t.Fatalf("with %v in DNS: %v, after %d orders", inDNS, err, authority.Orders.Load())
		}
	}
}

func TestOnlyWellFormedTokensAreEchoed(t *testing.T) {
	m, _ := newManager(t, func(*Config) {})
	good := strings.Repeat("a-_Z9", 8)
	for _, token := range []string{good, "", "short", good + "%3Cb%3E", good + "%0A", good + "/a", strings.Repeat(good, 4)} {
		answer := httptest.NewRecorder()
		m.Challenges(nil).ServeHTTP(answer, httptest.NewRequest(http.MethodGet, challengePath+token, nil))
		want := "404 page not found\n"
		if token == good {
			want = good + "." + m.Thumbprint()
		}
		if answer.Body.String() != want {
			t.Errorf("%q: %q", token, answer.Body)
		}
	}
}

func TestReasonsForAnEarlyRenewal(t *testing.T) {
	m, authority := newManager(t, func(c *Config) { c.HasHTTP = true }) // HasHTTP is set, but nothing listens on port 80
	if !renews(t, m) {
		t.Fatal("no first certificate")
	}
	if renews(t, m) {
		t.Error("renewed without a reason")
	}

	for _, want := range []bool{true, false} { // a CA that keeps asking for a renewal gets only one
		authority.AskForRenewal(t, m.shown().Leaf)
		if got := renews(t, m); got != want {
			t.Errorf("on the authority's advice: %v, want %v", got, want)
		}
	}

	must(t, os.WriteFile(filepath.Join(m.config.Dir, renewFile), nil, 0o600))
	m.sleep(t.Context(), time.Minute)
	for _, want := range []bool{true, false} {
		if got := renews(t, m); got != want {
			t.Errorf("on an operator's request: %v, want %v", got, want)
		}
	}

	m.config.Domains, m.noOrderBefore = []string{domain, "www." + domain}, time.Time{} // as after a restart
	if !renews(t, m) || len(m.shown().Leaf.DNSNames) != 2 {
		t.Errorf("with another name: %v", m.shown().Leaf.DNSNames)
	}
}

func TestEmptyAccountKey(t *testing.T) {
	m, authority := newManager(t, func(*Config) {})
	first, file := m.Thumbprint(), filepath.Join(m.config.Dir, AccountFile)
	must(t, os.Truncate(file, 0))
	if !renews(t, m) || open(t, m.config).Thumbprint() != first {
		t.Error("a running front end has not stored its key again")
	}

	must(t, os.Truncate(file, 0))
	m.account.Store(nil) // as after a restart
	authority.AskForRenewal(t, m.shown().Leaf)
	if !renews(t, m) || m.Thumbprint() == first {
		t.Error("no new account has renewed the certificate")
	}
}

func TestFolderOfAnEarlierVersion(t *testing.T) {
	m, authority := newManager(t, func(*Config) {})
	must(t, m.maintain(t.Context()))

	config := configFor(t, authority)
	config.Directory = "https://acme-v02.example.test:8443/acme/directory" // New does not contact this URL
	const name = "acme-v02.example.test-8443-acme-directory"
	users := filepath.Join(config.Dir, "acme", name, "users", "default")
	must(t, os.MkdirAll(users, 0o700))
	must(t, os.Rename(filepath.Join(m.config.Dir, AccountFile), filepath.Join(users, "default.key")))
	must(t, os.Rename(m.file, filepath.Join(config.Dir, domain+"_"+name+".pem")))

	if upgraded := open(t, config); upgraded.Problem() != nil || upgraded.Thumbprint() != m.Thumbprint() {
		t.Errorf("%v, with the account %s", upgraded.Problem(), upgraded.Thumbprint())
	}
}
