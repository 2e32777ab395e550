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

// Credentials are a server's certificate and key, and the authorities that certify its peers. They
// are safe for concurrent use.
type Credentials struct {
	dir     string
	role    Role
	name    string
	current atomic.Pointer[identification]
	changed atomic.Pointer[func()] // called after a change; may be nil
}

// identification is the content of the files of Credentials at one time.
type identification struct {
	files       []byte // their content
	certificate tls.Certificate
	authorities *x509.CertPool
	// authorityExpires is when the last of the authorities expires that accept the certificate.
	authorityExpires time.Time
}

// LoadCredentials reads dir/ca.crt, dir/<name>.crt and dir/<name>.key. It checks that the key
// belongs to the certificate, that nobody else may read it, and that the certificate is valid now,
// signed by one of the authorities, and for that role and name.
func LoadCredentials(dir string, role Role, name string) (*Credentials, error) {
	c := &Credentials{dir: dir, role: role, name: name}
	_, err := c.Reload()
	return c, err
}

// Reload reads the files again, for connections that are made from now on. Others end if an
// authority is gone that certified the peer. If something is wrong with the files, nothing changes.
// It costs little if they are the same.
func (c *Credentials) Reload() (changed bool, err error) {
	if err := checkIdentity(c.role, c.name); err != nil {
		return false, err
	}
	path := filepath.Join(c.dir, c.name)
	var files []byte
	for _, file := range []string{filepath.Join(c.dir, authorityName+".crt"), path + ".crt", path + ".key"} {
		data, _ := os.ReadFile(file) // readAuthorities and missing report absent files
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
	next := &identification{files: files, authorities: x509.NewCertPool()}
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

// trusts returns an error if none of the authorities has signed a certificate. One that has expired
// still counts: connections may outlive it.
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

func (c *Credentials) missing(err error) error {
	return fmt.Errorf("the certificate of %s %s is missing: create it with `demsd pki issue --dir %s --role "+
		"%s --id %s`: %w", c.role, c.name, c.dir, c.role, c.name, err)
}

// resetKey returns the secret with which this server, after a restart, tells its peers at once that
// their old connections are dead. It comes from the certificate's key: with a new one, peers find
// out by their idle timeout.
func (c *Credentials) resetKey() *quic.StatelessResetKey {
	key, _ := x509.MarshalPKCS8PrivateKey(c.current.Load().certificate.PrivateKey) // it was read from that form
	secret := sha256.Sum256(append(key, "stateless reset"...))
	return (*quic.StatelessResetKey)(&secret)
}

// checkKey checks that a key is there and not open to everybody. Its group may read it, because
// orchestrators mount secrets that way.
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

func (c *Credentials) verify(read *identification, now time.Time) error {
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
