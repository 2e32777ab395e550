package main

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems/frontend"
	"dems/transport"
)

// plannedCertificate is a fake certificate whose Reload and NotAfter return preset results.
type plannedCertificate struct {
	changed bool
	err     error
	expires time.Time
}

func (p *plannedCertificate) Reload() (bool, error) { return p.changed, p.err }
func (p *plannedCertificate) NotAfter() time.Time   { return p.expires }

// TestCertificateLog shows that a certificate's changes and problems are logged immediately, and that problems are
// logged again once a day.
func TestCertificateLog(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	day := 24 * time.Hour
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == "time" || a.Key == "expires" {
			return slog.Attr{}
		}
		return a
	}}))
	certificate := &plannedCertificate{expires: start.Add(100 * day)}
	f := &watchedCertificate{certificate: certificate, logger: logger}
	for _, step := range []struct {
		at      time.Duration
		changed bool
		err     error
		said    string
	}{
		{0, false, nil, ""},
		{39 * day, false, nil, ""},
		{41 * day, false, nil, "WARN the certificate expires soon"},
		{41*day + time.Hour, false, nil, ""},
		{42 * day, false, nil, "WARN the certificate expires soon"},
		{42*day + 1, false, errors.New("no key"), `ERROR the certificate cannot be reloaded, so the previous one stays in use" error="no key`},
		{42*day + 2, false, errors.New("no key"), ""},
		{42*day + 3, false, errors.New("half a key"), "half a key"},
		{43*day + 3, false, errors.New("half a key"), "half a key"},
		{43*day + 4, true, nil, "INFO certificates have changed"},
		{44 * day, false, nil, ""},
		{700*day - 1, false, nil, "WARN the certificate expires soon"},
		{700*day + 1, false, nil, "ERROR the certificate has expired"},
		{700*day + 2, false, nil, ""},
		{701*day + 1, false, nil, "ERROR the certificate has expired"},
	} {
		log.Reset()
		certificate.changed, certificate.err = step.changed, step.err
		if step.changed {
			certificate.expires = start.Add(700 * day)
		}
		f.check(start.Add(step.at))
		said := strings.NewReplacer("level=", "", `msg="`, "").Replace(log.String())
		if !strings.Contains(said, step.said) || (said == "") != (step.said == "") {
			t.Errorf("after %v: said %q, want %q", step.at, said, step.said)
		}
	}
}

func TestChecksSayThatACertificateHasExpired(t *testing.T) {
	end := time.Date(2030, 5, 1, 0, 0, 0, 0, time.UTC)
	certificates := newCertificates(slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	certificates.add("servers", &plannedCertificate{expires: end})
	certificates.add("clients", &plannedCertificate{expires: end.AddDate(0, 0, 1)})

	want := []frontend.Check{
		{Name: "certificate", Warning: "it has expired (2030-05-01T00:00:00Z), so no new connection succeeds"},
		{Name: "certificate for clients until 2030-05-02"},
	}
	if got := certificates.checks(end.Add(time.Second)); !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestMetricOfCertificates(t *testing.T) {
	registry := prometheus.NewRegistry()
	certificates := newCertificates(slog.New(slog.DiscardHandler), registry)
	certificates.add("servers", &plannedCertificate{expires: time.Unix(1800000000, 0)})
	certificates.add("clients", &plannedCertificate{expires: time.Unix(1900000000, 0)})
	families, err := registry.Gather()
	if err != nil || len(families) != 1 || families[0].GetName() != "dems_certificate_expiry_timestamp_seconds" {
		t.Fatalf("got %v, %v", families, err)
	}
	got := map[string]float64{}
	for _, metric := range families[0].GetMetric() {
		got[metric.GetLabel()[0].GetValue()] = metric.GetGauge().GetValue()
	}
	if len(got) != 2 || got["servers"] != 1.8e9 || got["clients"] != 1.9e9 {
		t.Errorf("got %v", got)
	}
}

// TestCertificateForClients shows that the certificate is reloaded when its files change, and that the previous one
// stays in use while the certificate and the key do not match.
func TestCertificateForClients(t *testing.T) {
	_, dir := pkiFolders(t)
	for _, id := range []string{"n1", "n2"} { // any pair of certificate and key will do
		if err := errors.Join(os.MkdirAll(dir, 0o700), makeCertificate(dir, id)); err != nil {
			t.Fatal(err)
		}
	}
	shown := &webCertificate{certFile: filepath.Join(dir, "web.crt"), keyFile: filepath.Join(dir, "web.key")}
	copyOf := func(from, to string) {
		data, err := os.ReadFile(filepath.Join(dir, from))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, to), data, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := shown.Reload(); err == nil {
		t.Error("there is no file and no error")
	}
	for _, step := range []struct {
		from, to string
		changed  bool
		err      string
		shows    string
	}{
		{"n1.key", "web.key", false, "web.crt", ""},
		{"n1.crt", "web.crt", true, "", "n1"},
		{"n1.crt", "web.crt", false, "", "n1"},
		{"n2.crt", "web.crt", false, "private key does not match", "n1"},
		{"n2.key", "web.key", true, "", "n2"},
	} {
		copyOf(step.from, step.to)
		changed, err := shown.Reload()
		if changed != step.changed || (err == nil) != (step.err == "") || err != nil && !strings.Contains(err.Error(), step.err) {
			t.Errorf("%s as %s: changed %t, %v", step.from, step.to, changed, err)
		}
		if step.shows == "" {
			continue
		}
		server := &http.Server{}
		server.TLSConfig = shown.tlsConfig()
		got, err := server.TLSConfig.GetCertificate(&tls.ClientHelloInfo{})
		if err != nil || got.Leaf.Subject.CommonName != step.shows {
			t.Errorf("%s as %s: shows %s, %v", step.from, step.to, got.Leaf.Subject, err)
		}
	}
}

func makeCertificate(dir, id string) error {
	return certificateStore{authorityDir: dir, dir: dir}.complete(io.Discard, []identity{{transport.RoleNode, id}})
}

// TestRenew shows that renewed certificates are for the same keys.
func TestRenew(t *testing.T) {
	authority, dir := pkiFolders(t)
	makeAll(t, authority, dir)
	before := content(t, dir)
	status, stdout, stderr := runDemsd(t, "pki", "renew", "--authority-dir", authority, "--dir", dir)
	if status != statusDone || len(regexp.MustCompile(`(?m)^made a certificate for (node n[123]|frontend fe1) in `).FindAllString(stdout, -1)) != 4 {
		t.Errorf("status %d, said %q and %q", status, stdout, stderr)
	}
	expectLoadable(t, dir)
	for name, data := range content(t, dir) {
		if renewed := strings.HasSuffix(name, ".crt") && name != "ca.crt"; (data != before[name]) != renewed {
			t.Errorf("%s changed: %t", name, data != before[name])
		}
	}
	if status, _, stderr := runDemsd(t, "pki", "renew", "--dir", t.TempDir()); status != statusFailed || !strings.Contains(stderr, "no server certificate") {
		t.Errorf("an empty folder: status %d, said %q", status, stderr)
	}
}

func TestRenewOnlyWhatIsDue(t *testing.T) {
	authority, dir := pkiFolders(t)
	synctest.Test(t, func(t *testing.T) {
		makeAll(t, authority, dir)
		for _, want := range []int{0, 4, 0} {
			time.Sleep(350 * 24 * time.Hour)
			status, stdout, stderr := runDemsd(t, "pki", "renew", "--due", "--authority-dir", authority, "--dir", dir)
			if status != statusDone || strings.Count(stdout, "made a certificate") != want {
				t.Errorf("want %d renewals: status %d, said %q and %q", want, status, stdout, stderr)
			}
		}
		expectLoadable(t, dir)
	})
}
