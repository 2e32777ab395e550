package transport

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dems/internal/stored/keyfile"
)

// CreateAuthority creates a cluster's certificate authority (CA), which is valid for ten years. It creates dir if
// necessary, and writes two files. Every server needs dir/ca.crt. dir/ca.key (mode 0600) is needed only to issue and
// renew certificates, and is better kept off the servers.
//
// It fails if ca.crt exists. If only ca.key exists, it creates a new certificate for that key, so the servers'
// certificates stay valid.
func CreateAuthority(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create the CA's directory: %w", err)
	}
	path := filepath.Join(dir, authorityName)
	if _, err := os.Lstat(path + ".crt"); err == nil {
		return fmt.Errorf("%s.crt already exists; to create another CA, use another directory", path)
	}
	template := authorityTemplate()
	key, err := keyfile.Read[*ecdsa.PrivateKey](path+".key", x509.ParsePKCS8PrivateKey)
	if errors.Is(err, fs.ErrNotExist) {
		key, err = newKey(path + ".key")
	}
	if err != nil {
		return err
	}
	return certify(path+".crt", template, key.Public(), template, key)
}

func authorityTemplate() *x509.Certificate {
	return &x509.Certificate{
		Subject:                     pkix.Name{CommonName: "DEMS cluster authority"},
		NotAfter:                    time.Now().Add(authorityLifetime),
		KeyUsage:                    x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid:       true,
		IsCA:                        true,
		MaxPathLenZero:              true,
		PermittedDNSDomainsCritical: true,
		PermittedDNSDomains:         []string{domain},
	}
}

// RenewAuthority signs the CA certificate in dir again, so that it is valid for ten years from now. It also works after
// the certificate has expired. The key and the name stay the same, so the old and the new CA certificate accept the same
// server certificates, and servers can switch in any order. Other CAs in dir/ca.crt are kept.
func RenewAuthority(dir string) error {
	all, err := readAllAuthorities(dir)
	if err != nil {
		return err
	}
	current, err := withAuthorityKey(dir, all)
	if err != nil {
		return err
	}

	template := authorityTemplate()
	template.RawSubject = current.Leaf.RawSubject
	template.SubjectKeyId = current.Leaf.SubjectKeyId
	// Keep the original start of validity. Credentials.trusts verifies an expired server certificate as of its expiry,
	// and the CA must be valid at that past time.
	template.NotBefore = current.Leaf.NotBefore
	if template.NotAfter.Before(current.Leaf.NotAfter) || time.Now().Before(template.NotBefore) {
		return fmt.Errorf("the CA in %s is valid from %s to %s, so renewing it now would not extend it: check this machine's clock",
			dir, current.Leaf.NotBefore.Format(time.DateOnly), current.Leaf.NotAfter.Format(time.DateOnly))
	}

	renewed, err := sign(template, current.Leaf.PublicKey, template, current.PrivateKey)
	if err != nil {
		return err
	}
	return replaceAuthority(dir, all, renewed)
}

// AuthorityExpires returns the expiry time of the CA whose private key is in dir. No certificate that Issue creates is
// valid beyond that time.
func AuthorityExpires(dir string) (time.Time, error) {
	authority, err := loadAuthority(dir)
	if err != nil {
		return time.Time{}, err
	}
	return authority.Leaf.NotAfter, nil
}

// installAuthority makes sure that dir/ca.crt lists the current version of authority, the CA in authorityDir. If the
// file does not exist, installAuthority copies it from authorityDir. If it has a version of authority that expires
// earlier, installAuthority replaces that version. If it lists only other CAs, installAuthority fails, because adding a
// CA would change whom the servers trust.
func installAuthority(authority *x509.Certificate, authorityDir, dir string) error {
	trusted, err := readAllAuthorities(dir)
	if errors.Is(err, fs.ErrNotExist) {
		all, err := readAllAuthorities(authorityDir)
		if err == nil {
			err = os.MkdirAll(dir, 0o700)
		}
		if err != nil {
			return err
		}
		return writeCertificates(authorityFile(dir), all...)
	}
	if err != nil {
		return err
	}

	i := slices.IndexFunc(trusted, isVersionOf(authority))
	switch {
	case i < 0:
		return fmt.Errorf("the CA in %s is not listed in %s: first add it there, and on every server",
			authorityDir, authorityFile(dir))
	case trusted[i].NotAfter.Before(authority.NotAfter):
		return replaceAuthority(dir, trusted, authority)
	}
	return nil
}

// isVersionOf returns a function that reports whether a certificate has the same key and name as authority, as the
// certificates before and after a renewal do.
func isVersionOf(authority *x509.Certificate) func(*x509.Certificate) bool {
	return func(other *x509.Certificate) bool {
		return bytes.Equal(other.RawSubjectPublicKeyInfo, authority.RawSubjectPublicKeyInfo) &&
			bytes.Equal(other.RawSubject, authority.RawSubject)
	}
}

// replaceAuthority writes all to dir/ca.crt, with renewed in place of its earlier versions.
func replaceAuthority(dir string, all []*x509.Certificate, renewed *x509.Certificate) error {
	others := slices.DeleteFunc(slices.Clone(all), isVersionOf(renewed))
	return writeCertificates(authorityFile(dir), slices.Insert(others, 0, renewed)...)
}

func authorityFile(dir string) string { return filepath.Join(dir, authorityName+".crt") }

// loadAuthority returns the CA that signs certificates, with its private key. dir/ca.crt may list several CAs, and this
// is the one that dir/ca.key belongs to.
func loadAuthority(dir string) (tls.Certificate, error) {
	valid, err := readAuthorities(dir)
	if err != nil {
		return tls.Certificate{}, err
	}
	return withAuthorityKey(dir, valid)
}

// withAuthorityKey returns the first of candidates that dir/ca.key belongs to, with that key.
func withAuthorityKey(dir string, candidates []*x509.Certificate) (authority tls.Certificate, err error) {
	path := filepath.Join(dir, authorityName+".key")
	key, err := keyfile.ReadPEM(path)
	if err != nil {
		return authority, fmt.Errorf("the CA's private key is needed to issue certificates: %w", err)
	}
	for _, certificate := range candidates {
		if authority, err = tls.X509KeyPair(encode("CERTIFICATE", certificate.Raw), key); err == nil {
			return authority, nil
		}
	}
	return authority, fmt.Errorf("%s is not the key of %s.crt next to it: %w", path, authorityName, err)
}

// readAuthorities returns the CAs in dir/ca.crt that have not expired. It fails if there are none.
func readAuthorities(dir string) ([]*x509.Certificate, error) {
	all, err := readAllAuthorities(dir)
	if err != nil {
		return nil, err
	}
	if last := all[0].NotAfter; !time.Now().Before(last) {
		return nil, fmt.Errorf("%s: the cluster CA expired on %s: run `demsd pki renew-ca` on the machine that has "+
			"ca.key; see %s",
			authorityFile(dir), last.Format(time.DateOnly), certificatesPage)
	}
	return slices.DeleteFunc(all, func(each *x509.Certificate) bool { return !time.Now().Before(each.NotAfter) }), nil
}

// readAllAuthorities returns all CAs in dir/ca.crt, beginning with the one that expires last. It fails if there are
// none.
func readAllAuthorities(dir string) ([]*x509.Certificate, error) {
	all, err := keyfile.ReadCertificates(authorityFile(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("the cluster CA is missing: create it with `demsd pki init --dir %s`, or copy "+
			"%s.crt there: %w", dir, authorityName, err)
	}
	if err != nil {
		return nil, fmt.Errorf("the cluster CA: %w", err)
	}
	for _, certificate := range all {
		if !certificate.IsCA {
			return nil, fmt.Errorf("%s is not a CA certificate", authorityFile(dir))
		}
	}
	slices.SortStableFunc(all, func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	return all, nil
}
