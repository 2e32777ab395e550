package main

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/transport"
)

const tenYears = 10 * 365 * oneDay

// wantPKI runs demsd pki, and checks its status and a part of its output.
func wantPKI(t *testing.T, wantStatus int, want string, args ...string) {
	t.Helper()
	status, stdout, stderr := runDemsd(t, append([]string{"pki"}, args...)...)
	if status != wantStatus || !strings.Contains(stdout+stderr, want) {
		t.Fatalf("%v: status %d, want %d and %q in:\n%s%s", args, status, wantStatus, want, stdout, stderr)
	}
}

// wantCertificateProblem checks what n1 reports with the files in dir.
func wantCertificateProblem(t *testing.T, dir string, want cluster.ProblemCode, detail string) {
	t.Helper()
	credentials, err := transport.LoadCredentials(dir, transport.RoleNode, "n1")
	if err != nil {
		t.Fatal(err)
	}
	got := cluster.NewProblems(credentials.Problems()...).String()
	if code, _, _ := strings.Cut(got, ":"); code != string(want) || !strings.Contains(got, detail) {
		t.Errorf("got %q, want %q with %q", got, want, detail)
	}
}

func TestTheTenthYear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, dir := pkiFolders(t)
		makeAll(t, authority, dir)
		dirs := []string{"--authority-dir=" + authority, "--dir=" + dir}

		time.Sleep(tenYears - 101*oneDay)
		wantPKI(t, statusDone, "warning: the certificates are valid only until 2009-12-29", append(dirs, "renew")...)
		wantCertificateProblem(t, dir, "", "")

		time.Sleep(11 * oneDay)
		wantCertificateProblem(t, dir, cluster.CAExpiring, "2009-12-29")
		before := content(t, dir)
		wantPKI(t, statusFailed, "demsd pki renew-ca", append(dirs, "renew")...)
		wantPKI(t, statusDone, "", append(dirs, "renew", "--due")...)

		time.Sleep(70 * oneDay)
		wantCertificateProblem(t, dir, cluster.CertificateEnding, "demsd pki renew-ca")
		wantPKI(t, statusFailed, "nothing was renewed", append(dirs, "renew", "--due")...)
		if !maps.Equal(before, content(t, dir)) {
			t.Error("a renewal that has failed has changed files")
		}

		wantPKI(t, statusDone, "until 2019-12-07", append(dirs, "renew-ca")...)
		wantCertificateProblem(t, dir, "", "")
		time.Sleep(365 * oneDay)
		expectLoadable(t, dir)
	})
}

func TestAnExpiredCACanBeRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		makeAll(t, dir, dir)
		time.Sleep(tenYears + oneDay)
		wantPKI(t, statusFailed, "demsd pki renew-ca", "renew", "--dir", dir)
		wantPKI(t, statusDone, "made a certificate for node n1", "renew-ca", "--dir", dir)
		wantCertificateProblem(t, dir, "", "")
	})
}

// The containers of docker-compose.yml have a directory each, which pki all fills at every start.
func TestRenewedCAReachesOtherDirectories(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, dir := pkiFolders(t)
		makeAll(t, authority, dir, "--apart")
		time.Sleep(tenYears - 90*oneDay)
		makeAll(t, authority, dir, "--apart")
		n1 := filepath.Join(dir, "n1")
		oldCA := content(t, n1)["ca.crt"]

		wantPKI(t, statusDone, "renewed the certificate authority", "renew-ca", "--dir", authority)
		wantCertificateProblem(t, n1, cluster.CAExpiring, "")
		makeAll(t, authority, dir, "--apart")
		wantCertificateProblem(t, n1, "", "")

		// An operator has copied the server's new certificate, but not ca.crt.
		if err := os.WriteFile(filepath.Join(n1, "ca.crt"), []byte(oldCA), 0o600); err != nil {
			t.Fatal(err)
		}
		wantCertificateProblem(t, n1, cluster.CAExpiring, "")
		time.Sleep(80 * oneDay)
		wantCertificateProblem(t, n1, cluster.CertificateEnding, "expires at 2009-12-29")
	})
}

func TestRenewalKeepsOtherCAs(t *testing.T) {
	own, other := t.TempDir(), t.TempDir()
	makeAll(t, own, own)
	makeAll(t, other, other)
	otherCA := content(t, other)["ca.crt"]
	if err := os.WriteFile(filepath.Join(own, "ca.crt"), []byte(otherCA+content(t, own)["ca.crt"]), 0o600); err != nil {
		t.Fatal(err)
	}

	wantPKI(t, statusDone, "renewed", "renew-ca", "--dir", own)
	if got := content(t, own)["ca.crt"]; !strings.Contains(got, otherCA) || strings.Count(got, "BEGIN") != 2 {
		t.Errorf("ca.crt has:\n%s", got)
	}
}
