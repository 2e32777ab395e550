package transport

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"dems/internal/stored/keyfile"

	"github.com/quic-go/quic-go"
)

// Credentials are a server's certificate and private key, and the certificate authorities (CAs) that it trusts to
// certify its peers. They are safe for concurrent use.
type Credentials struct {
	dir     string
	role    Role
	name    string
	current atomic.Pointer[loadedCredentials]
	changed atomic.Pointer[func()] // called after Reload has loaded new files; may be nil
}

// loadedCredentials is the result of loading the credential files once. It is immutable.
type loadedCredentials struct {
	files       []byte // the concatenated files, with which Reload detects a change
	certificate tls.Certificate
	authorities *x509.CertPool
	// authorityExpires is the latest expiry among the trusted CAs that have signed certificate.
	authorityExpires time.Time
}

// LoadCredentials reads dir/ca.crt, dir/<name>.crt and dir/<name>.key. It checks that the key belongs to the
// certificate, and that only its owner and group can read it. The certificate must be valid now, signed by one of the
// CAs, and issued for role and name.
func LoadCredentials(dir string, role Role, name string) (*Credentials, error) {
	c := &Credentials{dir: dir, role: role, name: name}
	_, err := c.Reload()
	return c, err
}

// Reload reads the files again, and reports whether they have changed. New connections use the new credentials. An
// existing connection is closed if the CA that certified its peer is no longer trusted. If the files are invalid,
// Reload returns an error and keeps the previous credentials. It is cheap if the files have not changed.
func (c *Credentials) Reload() (changed bool, err error) {
	if err := checkIdentity(c.role, c.name); err != nil {
		return false, err
	}
	path := filepath.Join(c.dir, c.name)
	var files []byte
	for _, file := range []string{filepath.Join(c.dir, authorityName+".crt"), path + ".crt", path + ".key"} {
		data, _ := os.ReadFile(file) // the checks below report a missing file
		files = append(files, data...)
	}
	if before := c.current.Load(); before != nil && bytes.Equal(before.files, files) {
		return false, nil
	}
	authorities, err := readAuthorities(c.dir)
	if err != nil {
		return false, err
	}
	if err := c.checkKey(path + ".key"); err != nil {
		return false, err
	}
	next := &loadedCredentials{files: files, authorities: x509.NewCertPool()}
	for _, authority := range authorities {
		next.authorities.AddCert(authority)
	}
	next.certificate, err = readKeyPair(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, c.missing(err)
	}
	if err != nil {
		return false, fmt.Errorf("%s.crt with %s.key: %w", path, path, err)
	}
	if err := c.verify(next, time.Now()); err != nil {
		return false, fmt.Errorf("%s.crt: %w", path, err)
	}
	next.authorityExpires = lastExpiry(authorities, next.certificate.Leaf)
	c.current.Store(next)
	if changed := c.changed.Load(); changed != nil {
		(*changed)()
	}
	return true, nil
}

// readKeyPair reads <path>.crt and <path>.key.
func readKeyPair(path string) (tls.Certificate, error) {
	certificate, err := keyfile.ReadPEM(path + ".crt")
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := keyfile.ReadPEM(path + ".key")
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}

// trusts returns an error unless one of the trusted CAs has signed certificate. It accepts an expired certificate,
// because it is used to check open connections, which may outlive their certificates.
func (c *Credentials) trusts(certificate *x509.Certificate) error {
	at := time.Now()
	if at.After(certificate.NotAfter) {
		at = certificate.NotAfter
	}
	_, err := certificate.Verify(x509.VerifyOptions{
		Roots: c.current.Load().authorities, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err
}

// missing wraps err, the error for a missing certificate or key file, with advice on how to create them.
func (c *Credentials) missing(err error) error {
	return fmt.Errorf("the certificate of %s %s is missing: create it with `demsd pki issue --dir %s --role "+
		"%s --id %s`: %w", c.role, c.name, c.dir, c.role, c.name, err)
}

// resetKey returns the key for QUIC stateless resets, with which a restarted server tells its peers immediately that
// their old connections are dead. It must stay the same across restarts, so it is derived from the certificate's
// private key. If that key is replaced, peers notice the restart only after their idle timeout.
func (c *Credentials) resetKey() *quic.StatelessResetKey {
	key, _ := x509.MarshalPKCS8PrivateKey(c.current.Load().certificate.PrivateKey) // cannot fail for a key that was parsed
	secret := sha256.Sum256(append(key, "stateless reset"...))
	return (*quic.StatelessResetKey)(&secret)
}

// checkKey checks that the private key file at path exists, and that other users cannot access it. Its group may read
// it, because container orchestrators mount secrets that way.
func (c *Credentials) checkKey(path string) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return c.missing(err)
	}
	if err != nil {
		return err
	}
	if mode := info.Mode().Perm(); mode&0o027 != 0 {
		return fmt.Errorf("the key %s is accessible to other users (mode %04o): protect it with `chmod 600 %s`, or "+
			"create a new one if it may have been read", path, mode, path)
	}
	return nil
}

// verify checks that the certificate in read is valid at now, is for this server, and is signed by one of the CAs in
// read.
func (c *Credentials) verify(read *loadedCredentials, now time.Time) error {
	leaf := read.certificate.Leaf
	again := fmt.Sprintf("remove it and its key, then run `demsd pki issue --role %s --id %s` on the machine "+
		"that has ca.key",
		c.role, c.name)
	if now.After(leaf.NotAfter) {
		return fmt.Errorf("expired on %s: run `demsd pki renew` on the machine that has ca.key",
			leaf.NotAfter.Format(time.DateOnly))
	}
	if now.Before(leaf.NotBefore) {
		return fmt.Errorf("valid only from %s: check this machine's clock", leaf.NotBefore.Format(time.RFC3339))
	}
	if names := dnsNames(c.role, c.name); !slices.Equal(leaf.DNSNames, names) {
		return fmt.Errorf("it is for %q, not for the %s %s (%q): %s", leaf.DNSNames, c.role, c.name, names, again)
	}
	_, err := leaf.Verify(x509.VerifyOptions{
		Roots: read.authorities, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return fmt.Errorf("not signed by this cluster's CA (%s.crt next to it): %s: %w", authorityName,
			again, err)
	}
	return nil
}
