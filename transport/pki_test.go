package transport

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

// members creates a CA and certificates for n1 and fe1, in a directory that the test may modify.
func members(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "pki")
	for _, err := range []error{CreateAuthority(dir), Issue(dir, dir, RoleNode, "n1"), Issue(dir, dir, RoleFrontEnd, "fe1")} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func mentions(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil {
		t.Fatal("no error")
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%q does not mention %q", err, part)
		}
	}
}

func readCertificate(t *testing.T, path string) *x509.Certificate {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(data)
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return certificate
}

func TestIssuedFiles(t *testing.T) {
	dir := members(t)
	for name, mode := range map[string]fs.FileMode{
		"ca.crt": 0o644, "ca.key": 0o600, "n1.crt": 0o644, "n1.key": 0o600, "fe1.crt": 0o644, "fe1.key": 0o600,
	} {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil || info.Mode().Perm()&^mode != 0 {
			t.Errorf("%s: mode %v, %v; want at most %v", name, info.Mode(), err, mode)
		}
	}
	ca := readCertificate(t, filepath.Join(dir, "ca.crt"))
	if !ca.IsCA || !ca.MaxPathLenZero || !slices.Equal(ca.PermittedDNSDomains, []string{"dems.internal"}) {
		t.Errorf("authority: %+v", ca)
	}
	for name, want := range map[string]struct {
		names  []string
		usages []x509.ExtKeyUsage
	}{
		"n1":  {[]string{"n1.node.dems.internal", "node.dems.internal"}, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth}},
		"fe1": {[]string{"fe1.frontend.dems.internal", "frontend.dems.internal"}, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}},
	} {
		leaf := readCertificate(t, filepath.Join(dir, name+".crt"))
		key, ok := leaf.PublicKey.(*ecdsa.PublicKey)
		if !slices.Equal(leaf.DNSNames, want.names) || !slices.Equal(leaf.ExtKeyUsage, want.usages) || leaf.IsCA ||
			!ok || key.Curve != elliptic.P256() || leaf.CheckSignatureFrom(ca) != nil {
			t.Errorf("%s: names %q, usages %v, key %T", name, leaf.DNSNames, leaf.ExtKeyUsage, leaf.PublicKey)
		}
		if left := time.Until(leaf.NotAfter); left > leafLifetime || left < leafLifetime-time.Hour {
			t.Errorf("%s: valid for %v", name, left)
		}
	}
}

func TestExistingCertificatesAreKept(t *testing.T) {
	dir := members(t)
	before, _ := os.ReadFile(filepath.Join(dir, "n1.crt"))
	mentions(t, CreateAuthority(dir), "ca.crt", "exists")
	mentions(t, Issue(dir, dir, RoleFrontEnd, "n1"), "n1.crt", "not for the frontend n1")
	if after, _ := os.ReadFile(filepath.Join(dir, "n1.crt")); !slices.Equal(before, after) {
		t.Error("the certificate changed")
	}
	// The CA's private key is never replaced, so the certificates that it has signed stay valid.
	key, _ := os.ReadFile(filepath.Join(dir, "ca.key"))
	os.Remove(filepath.Join(dir, "ca.crt"))
	if err := CreateAuthority(dir); err != nil {
		t.Fatal(err)
	}
	if after, _ := os.ReadFile(filepath.Join(dir, "ca.key")); !slices.Equal(key, after) {
		t.Error("the authority's key changed")
	}
	if _, err := LoadCredentials(dir, RoleNode, "n1"); err != nil {
		t.Errorf("with the authority's new certificate: %v", err)
	}
	// A crash between writing the two files leaves a key without a certificate.
	os.Remove(filepath.Join(dir, "n1.crt"))
	if err := Issue(dir, dir, RoleNode, "n1"); err != nil {
		t.Errorf("after the removal: %v", err)
	}
	if _, err := LoadCredentials(dir, RoleNode, "n1"); err != nil {
		t.Error(err)
	}
}

func TestIssueFromAnotherFolder(t *testing.T) {
	authority, dir := members(t), t.TempDir()
	if err := Issue(authority, dir, RoleNode, "n2"); err != nil {
		t.Fatal(err)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 3 {
		t.Errorf("%v, %v; want a certificate, its key and the authority's certificate", entries, err)
	}
	if _, err := LoadCredentials(dir, RoleNode, "n2"); err != nil {
		t.Error(err)
	}
	mentions(t, Issue(dir, dir, RoleNode, "n3"), "CA's private key")
	mentions(t, Issue(t.TempDir(), dir, RoleNode, "n3"), "CA is missing")
	mentions(t, Issue(members(t), dir, RoleNode, "n2"), "not listed in", "add it there")
}

func TestIssueRefuses(t *testing.T) {
	dir := members(t)
	for _, name := range []string{"", "ca", "N1", "1n", "-n", "n_1", "n.1", "tokens", "tokens-2", "../n1", strings.Repeat("n", 33)} {
		mentions(t, Issue(dir, dir, RoleNode, name), "ID")
	}
	mentions(t, Issue(dir, dir, "admin", "a1"), "role", "node", "frontend")
	mentions(t, Issue(filepath.Join(dir, "absent"), filepath.Join(dir, "absent"), RoleNode, "n1"), "CA is missing", "demsd pki init --dir")
	os.Remove(filepath.Join(dir, "ca.key"))
	mentions(t, Issue(dir, dir, RoleNode, "n2"), "CA's private key", "ca.key")
	other := members(t)
	key, _ := os.ReadFile(filepath.Join(other, "ca.key"))
	os.WriteFile(filepath.Join(dir, "ca.key"), key, 0o600)
	mentions(t, Issue(dir, dir, RoleNode, "n2"), "not the key of")
	for _, content := range []string{"", "junk", "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"} {
		os.WriteFile(filepath.Join(dir, "ca.key"), []byte(content), 0o600)
		mentions(t, Issue(dir, dir, RoleNode, "n2"), "ca.key")
	}
	if _, err := os.Stat(filepath.Join(dir, "n2.key")); err == nil {
		t.Error("a refused Issue left a key")
	}
}

func TestLoadCredentials(t *testing.T) {
	dir := members(t)
	loaded, err := LoadCredentials(dir, RoleNode, "n1")
	if err != nil || loaded.role != RoleNode || loaded.name != "n1" || time.Until(loaded.NotAfter()) < 365*24*time.Hour {
		t.Fatalf("got %+v, %v", loaded, err)
	}
	os.Remove(filepath.Join(dir, "ca.key")) // servers do not need the CA's private key
	if _, err := LoadCredentials(dir, RoleFrontEnd, "fe1"); err != nil {
		t.Error(err)
	}
}

func TestLoadCredentialsErrors(t *testing.T) {
	move := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	foreign := members(t)
	for name, test := range map[string]struct {
		damage   func(dir string)
		role     Role
		id       string
		mentions []string
	}{
		"no authority": {func(dir string) { os.Remove(dir + "/ca.crt") }, RoleNode, "n1",
			[]string{"CA is missing", "demsd pki init --dir"}},
		"authority is junk": {func(dir string) { os.WriteFile(dir+"/ca.crt", []byte("junk"), 0o644) }, RoleNode, "n1",
			[]string{"ca.crt", "PEM"}},
		"authority is a leaf": {func(dir string) { move(dir+"/fe1.crt", dir+"/ca.crt") }, RoleNode, "n1",
			[]string{"ca.crt", "not a CA certificate"}},
		"no certificate": {func(string) {}, RoleNode, "n7",
			[]string{"missing", "demsd pki issue --dir", "--role node --id n7"}},
		"no key": {func(dir string) { os.Remove(dir + "/fe1.key") }, RoleFrontEnd, "fe1",
			[]string{"missing", "--role frontend --id fe1"}},
		"key of another": {func(dir string) { move(dir+"/fe1.key", dir+"/n1.key") }, RoleNode, "n1",
			[]string{"n1.crt", "n1.key"}},
		"key is junk": {func(dir string) { os.WriteFile(dir+"/n1.key", []byte("junk"), 0o600) }, RoleNode, "n1",
			[]string{"n1.key"}},
		"world can read the key": {func(dir string) { os.Chmod(dir+"/n1.key", 0o604) }, RoleNode, "n1",
			[]string{"accessible to other users", "0604", "chmod 600"}},
		"group can write the key": {func(dir string) { os.Chmod(dir+"/n1.key", 0o620) }, RoleNode, "n1",
			[]string{"accessible to other users", "0620"}},
		"another authority": {func(dir string) { move(foreign+"/ca.crt", dir+"/ca.crt") }, RoleNode, "n1",
			[]string{"not signed by this cluster's CA", "demsd pki issue"}},
		"another role": {func(string) {}, RoleFrontEnd, "n1", []string{"not for the frontend n1"}},
		"another name": {func(dir string) { move(dir+"/n1.crt", dir+"/n2.crt"); move(dir+"/n1.key", dir+"/n2.key") },
			RoleNode, "n2", []string{"not for the node n2"}},
		"bad name": {func(string) {}, RoleNode, "../n1", []string{"ID"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := members(t)
			test.damage(dir)
			_, err := LoadCredentials(dir, test.role, test.id)
			mentions(t, err, test.mentions...)
		})
	}
	t.Run("readable by the group", func(t *testing.T) {
		dir := members(t)
		os.Chmod(dir+"/n1.key", 0o640)
		if _, err := LoadCredentials(dir, RoleNode, "n1"); err != nil {
			t.Error(err)
		}
	})
}

func TestCertificatesExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // with a clock that can be put forward
		dir := members(t)
		time.Sleep(leafLifetime - time.Second)
		if _, err := LoadCredentials(dir, RoleNode, "n1"); err != nil {
			t.Errorf("a second before the end: %v", err)
		}
		time.Sleep(2 * time.Second)
		_, err := LoadCredentials(dir, RoleNode, "n1")
		mentions(t, err, "expired on 2001-12-3", "demsd pki renew")
		time.Sleep(authorityLifetime - leafLifetime - time.Hour)
		if err := Issue(dir, dir, RoleNode, "n2"); err != nil {
			t.Fatal(err)
		}
		ca, leaf := readCertificate(t, dir+"/ca.crt"), readCertificate(t, dir+"/n2.crt")
		if !leaf.NotAfter.Equal(ca.NotAfter) {
			t.Errorf("a certificate outlives its authority: %v, %v", leaf.NotAfter, ca.NotAfter)
		}
		credentials, err := LoadCredentials(dir, RoleNode, "n2")
		if err != nil {
			t.Fatal(err)
		}
		mentions(t, credentials.verify(credentials.current.Load(), time.Now().Add(-2*clockSkew)), "clock")
		time.Sleep(2 * time.Hour)
		_, err = LoadCredentials(dir, RoleNode, "n2")
		mentions(t, err, "ca.crt", "CA expired")
		mentions(t, Issue(dir, dir, RoleNode, "n3"), "ca.crt", "CA expired")
	})
}

func TestIdentity(t *testing.T) {
	for _, names := range [][]string{
		nil, {"node.dems.internal"}, {"n1.node.dems.internal"}, {"node.dems.internal", "n1.node.dems.internal"},
		{"n1.node.dems.internal", "frontend.dems.internal"}, {"n.1.node.dems.internal", "node.dems.internal"},
		{".node.dems.internal", "node.dems.internal"}, {"n1.node.dems.internal", "node.dems.internal", "x.dems.internal"},
		{"N1.node.dems.internal", "node.dems.internal"},
	} {
		if role, name, err := identity(&x509.Certificate{DNSNames: names}); err == nil {
			t.Errorf("%q is the %s %s", names, role, name)
		}
	}
	for _, role := range []Role{RoleNode, RoleFrontEnd} {
		gotRole, name, err := identity(&x509.Certificate{DNSNames: dnsNames(role, "x-1")})
		if gotRole != role || name != "x-1" || err != nil {
			t.Errorf("got %s, %s, %v", gotRole, name, err)
		}
	}
}

// TestMomentOfIssue reads a certificate's time of issue, which is more precise than the whole seconds of its validity
// period.
func TestMomentOfIssue(t *testing.T) {
	before := time.Now().Truncate(time.Millisecond)
	dir := members(t)
	certificate := readCertificate(t, dir+"/n1.crt")
	if moment := issued(certificate); moment.Before(before) || moment.After(time.Now()) {
		t.Errorf("issued at %v, not after %v", moment, before)
	}
	for _, foreign := range []*big.Int{new(big.Int), big.NewInt(7), new(big.Int).Lsh(big.NewInt(1), 127)} {
		certificate.SerialNumber = foreign
		if moment := issued(certificate); !moment.Equal(certificate.NotBefore) {
			t.Errorf("with serial number %x: issued at %v", foreign, moment)
		}
	}
}

func TestIssueRenews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // with a clock that can be put forward
		dir := members(t)
		credentials, err := LoadCredentials(dir, RoleNode, "n1")
		if err != nil {
			t.Fatal(err)
		}
		before := credentials.NotAfter()
		key, _ := os.ReadFile(dir + "/n1.key")
		time.Sleep(leafLifetime / 2)
		os.Remove(dir + "/n1.key") // renewing does not need the server's private key
		if err := Issue(dir, dir, RoleNode, "n1"); err != nil {
			t.Fatal(err)
		}
		_, err = credentials.Reload()
		mentions(t, err, "missing")
		if !credentials.NotAfter().Equal(before) {
			t.Error("a failed reload changed something")
		}
		os.WriteFile(dir+"/n1.key", key, 0o600)
		if changed, err := credentials.Reload(); !changed || err != nil || !credentials.NotAfter().After(before) {
			t.Errorf("valid until %v, then until %v: %v", before, credentials.NotAfter(), err)
		}
		mentions(t, Issue(dir, dir, RoleNode, "fe1"), "not for the node fe1")
	})
}

// TestChangeOfAuthority replaces the authority as docs/operating/certificates.md says, while two servers run.
// They can connect to each other after every step.
func TestChangeOfAuthority(t *testing.T) {
	next := members(t)
	authorities := func(dirs ...string) (text []byte) {
		for _, dir := range dirs {
			data, err := os.ReadFile(dir + "/ca.crt")
			if err != nil {
				t.Fatal(err)
			}
			text = append(text, data...)
		}
		return text
	}
	// Each server has its own directory.
	n1, fe1 := members(t), t.TempDir()
	for _, name := range []string{"ca.crt", "fe1.crt", "fe1.key"} {
		if err := os.Rename(n1+"/"+name, fe1+"/"+name); err != nil {
			t.Fatal(err)
		}
	}
	old := authorities(fe1)
	os.WriteFile(n1+"/ca.crt", old, 0o644)
	both := append(authorities(next), old...)
	node := start(t, "n1", Config{Credentials: credentials(t, n1, "n1")})
	node.Serve(&stub{propose: echo})
	frontEnd := start(t, "fe1", Config{Credentials: credentials(t, fe1, "fe1")})
	former := start(t, "fe1", Config{Credentials: credentials(t, fe1, "fe1")}) // does not read its files again
	existing := former.Replica(node.Addr().String())
	if _, err := existing.Propose(t.Context(), []byte("x")); err != nil {
		t.Fatal(err)
	}
	call := func(from *Endpoint) error {
		replica := from.Replica(node.Addr().String()) // on a connection of its own
		defer replica.Close()
		_, err := replica.Propose(t.Context(), []byte("x"))
		return err
	}
	write := func(dir string, data []byte) func() error {
		return func() error { return os.WriteFile(dir+"/ca.crt", data, 0o644) }
	}
	for _, step := range []struct {
		name string
		do   func() error
	}{
		{"the node trusts both", write(n1, both)},
		{"the front end trusts both", write(fe1, both)},
		{"the node has a new certificate", func() error { return Issue(next, n1, RoleNode, "n1") }},
		{"the front end has a new certificate", func() error { return Issue(next, fe1, RoleFrontEnd, "fe1") }},
		{"the node trusts the new one only", write(n1, authorities(next))},
		{"the front end trusts the new one only", write(fe1, authorities(next))},
	} {
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
		for _, want := range []int{1, 0} { // the second reload finds no change
			changes := 0
			for _, each := range []*Endpoint{node, frontEnd} {
				changed, err := each.config.Credentials.Reload()
				if err != nil {
					t.Errorf("%s: %v", step.name, err)
				}
				if changed {
					changes++
				}
			}
			if changes != want {
				t.Errorf("%s: %d changes, want %d", step.name, changes, want)
			}
		}
		if err := call(frontEnd); err != nil {
			t.Errorf("%s: %v", step.name, err)
		}
	}
	kind(t, call(former), cluster.NotApplied)
	ended(t, existing)
	_, err := existing.Propose(t.Context(), []byte("x"))
	kind(t, err, cluster.NotApplied)
}

// ended waits until a client's connection has ended.
func ended(t *testing.T, replica *Replica) {
	t.Helper()
	select {
	case <-replica.connector.current.quic.Context().Done():
	case <-time.After(5 * time.Second):
		t.Error("the connection stays open")
	}
}

// TestRevokedNodeIsDisconnected revokes a node's certificate. The front end closes its connection,
// and opens no other until the node has a new certificate.
func TestRevokedNodeIsDisconnected(t *testing.T) {
	dir := members(t)
	shown := credentials(t, dir, "n1")
	node := start(t, "n1", Config{Credentials: shown})
	node.Serve(&stub{propose: echo})
	frontEnd := start(t, "fe1", Config{Credentials: credentials(t, dir, "fe1")})
	replica := frontEnd.Replica(node.Addr().String())
	propose := func() error {
		_, err := replica.Propose(t.Context(), []byte("x"))
		return err
	}
	if err := propose(); err != nil {
		t.Fatal(err)
	}
	before := issued(shown.current.Load().certificate.Leaf).Add(time.Millisecond)
	frontEnd.Revoke(map[string]time.Time{"node/n1": before})
	ended(t, replica)
	if got := kind(t, propose(), cluster.NotApplied); !strings.Contains(got.Error(), "new certificate for node/n1: the current one has been revoked") {
		t.Error(got)
	}
	for issued(readCertificate(t, dir+"/n1.crt")).Before(before) {
		if err := Issue(dir, dir, RoleNode, "n1"); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := shown.Reload(); err != nil {
		t.Fatal(err)
	}
	if err := propose(); err != nil {
		t.Error(err)
	}
}

// TestNewCertificateIsUsedAtOnce makes a node reject all certificates that have been issued so far. After the front end
// has loaded a new certificate, at most one more call fails.
func TestNewCertificateIsUsedAtOnce(t *testing.T) {
	dir := members(t)
	var before atomic.Int64 // certificates issued up to this time, in Unix milliseconds, are revoked
	node := start(t, "n1", Config{Credentials: credentials(t, dir, "n1")})
	node.Serve(&stub{propose: func(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
		if callerIssued(ctx).UnixMilli() <= before.Load() {
			return cluster.BatchReply{}, &cluster.ReplicaError{Kind: cluster.BadRequest, Err: errEnough}
		}
		return echo(ctx, entry)
	}})
	shown := credentials(t, dir, "fe1")
	replica := start(t, "fe1", Config{Credentials: shown}).Replica(node.Addr().String())
	propose := func() error {
		_, err := replica.Propose(t.Context(), []byte("x"))
		return err
	}
	if err := propose(); err != nil {
		t.Fatal(err)
	}
	before.Store(issued(shown.current.Load().certificate.Leaf).UnixMilli())
	for range 3 {
		kind(t, propose(), cluster.BadRequest)
	}
	for issued(readCertificate(t, dir+"/fe1.crt")).UnixMilli() <= before.Load() {
		if err := Issue(dir, dir, RoleFrontEnd, "fe1"); err != nil {
			t.Fatal(err)
		}
	}
	if changed, err := shown.Reload(); !changed || err != nil {
		t.Fatal(changed, err)
	}
	kind(t, propose(), cluster.BadRequest) // on the old connection
	if err := propose(); err != nil {
		t.Error(err)
	}
}
