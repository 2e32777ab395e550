package transport

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/internal/stored/keyfile"
)

// Role says what a certificate is for.
type Role string

// The roles.
const (
	RoleNode     Role = "node"     // answers RPC and Raft
	RoleFrontEnd Role = "frontend" // asks by RPC, answers nothing
)

const (
	domain            = "dems.internal"
	authorityName     = "ca"
	authorityLifetime = 10 * 365 * 24 * time.Hour
	leafLifetime      = cluster.MaxCertificateLifetime
	// clockSkew is how far behind the clock of a peer may be for a certificate made just now.
	clockSkew = time.Hour
)

// Issue makes dir/<name>.crt, which is valid for two years, and dir/<name>.key (mode 0600). If
// there is a certificate, it renews that for the same key, which need not be there. It needs the
// authority's key in authorityDir, and puts a copy of its ca.crt into dir if there is none, or only
// an earlier version. The certificate does not outlive the authority.
func Issue(authorityDir, dir string, role Role, name string) error {
	if err := checkIdentity(role, name); err != nil {
		return err
	}
	authority, err := loadAuthority(authorityDir)
	if err != nil {
		return err
	}
	if err := publish(authority.Leaf, authorityDir, dir); err != nil {
		return err
	}
	key, _, err := find(dir, role, name)
	if err != nil {
		return err
	}
	if key == nil {
		made, err := newKey(filepath.Join(dir, name+".key"))
		if err != nil {
			return err
		}
		key = made.Public()
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: name, OrganizationalUnit: []string{string(role)}},
		NotAfter:    time.Now().Add(leafLifetime),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		DNSNames:    dnsNames(role, name),
	}
	if template.NotAfter.After(authority.Leaf.NotAfter) {
		template.NotAfter = authority.Leaf.NotAfter
	}
	if role == RoleNode {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	return certify(filepath.Join(dir, name+".crt"), template, key, authority.Leaf, authority.PrivateKey)
}

// RenewalPeriod is how long before its end a certificate should be renewed.
const RenewalPeriod = 60 * 24 * time.Hour

// Expires returns when the certificate of a server in dir ends, or the zero time if there is none.
func Expires(dir string, role Role, name string) (time.Time, error) {
	_, notAfter, err := find(dir, role, name)
	return notAfter, err
}

func find(dir string, role Role, name string) (key crypto.PublicKey, notAfter time.Time, err error) {
	path := filepath.Join(dir, name+".crt")
	found, err := keyfile.ReadCertificates(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, notAfter, nil
	}
	if err != nil {
		return nil, notAfter, err
	}
	if !slices.Equal(found[0].DNSNames, dnsNames(role, name)) {
		return nil, notAfter, fmt.Errorf("%s is for %q, not for the %s %s: remove it and its key to create new ones",
			path, found[0].DNSNames, role, name)
	}
	return found[0].PublicKey, found[0].NotAfter, nil
}

// dnsNames are the names that a certificate carries: the server's own and its role's.
func dnsNames(role Role, name string) []string {
	return []string{name + "." + roleDomain(role), roleDomain(role)}
}

func roleDomain(role Role) string { return string(role) + "." + domain }

// identity returns who a verified certificate names.
func identity(certificate *x509.Certificate) (Role, string, error) {
	if len(certificate.DNSNames) == 2 {
		for _, role := range []Role{RoleNode, RoleFrontEnd} {
			name, ok := strings.CutSuffix(certificate.DNSNames[0], "."+roleDomain(role))
			if ok && certificate.DNSNames[1] == roleDomain(role) && cluster.ValidName(name) {
				return role, name, nil
			}
		}
	}
	return "", "", fmt.Errorf("the certificate for %q is not for a node or a front end of a DEMS cluster",
		certificate.DNSNames)
}

func checkIdentity(role Role, name string) error {
	if role != RoleNode && role != RoleFrontEnd {
		return fmt.Errorf("role %q: use %s or %s", role, RoleNode, RoleFrontEnd)
	}
	if !cluster.ValidName(name) || name == authorityName || strings.HasPrefix(name, "tokens") {
		return fmt.Errorf("ID %q: use 1 to 32 characters from a-z, 0-9 and hyphen, beginning with a letter; %s and "+
			"tokens… are reserved for other files", name, authorityName)
	}
	return nil
}

func encode(kind string, data []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data})
}

// newKey makes a file with a new key. A server's key without a certificate was left by somebody who
// was killed, and is replaced.
func newKey(path string) (*ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	return key, keyfile.Write(path, 0o600, "PRIVATE KEY", x509.MarshalPKCS8PrivateKey, key)
}

// certify writes a file with a new certificate for a key.
func certify(
	path string, template *x509.Certificate, key crypto.PublicKey, parent *x509.Certificate, by crypto.PrivateKey,
) error {
	certificate, err := sign(template, key, parent, by)
	if err != nil {
		return fmt.Errorf("sign %s: %w", path, err)
	}
	return writeCertificates(path, certificate)
}

// sign returns a new certificate for a key. The upper half of the serial number is the moment of
// issue in Unix milliseconds, the lower half is random.
func sign(
	template *x509.Certificate, key crypto.PublicKey, parent *x509.Certificate, by crypto.PrivateKey,
) (*x509.Certificate, error) {
	now, serial := time.Now(), make([]byte, 16)
	rand.Read(serial) // never fails
	binary.BigEndian.PutUint64(serial, uint64(now.UnixMilli()))
	template.SerialNumber = new(big.Int).SetBytes(serial)
	if template.NotBefore.IsZero() {
		template.NotBefore = now.Add(-clockSkew)
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, parent, key, by)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(signed)
}

func writeCertificates(path string, certificates ...*x509.Certificate) error {
	var data []byte
	for _, certificate := range certificates {
		data = append(data, encode("CERTIFICATE", certificate.Raw)...)
	}
	if err := durable.Write(path, 0o644, data); err != nil {
		return err
	}
	// Servers often run as another user. With a strict umask, a renewal would keep them from starting again.
	return os.Chmod(path, 0o644)
}

// issued returns when a certificate was issued, in milliseconds.
func issued(certificate *x509.Certificate) time.Time {
	moment := time.UnixMilli(new(big.Int).Rsh(certificate.SerialNumber, 64).Int64())
	if moment.Before(certificate.NotBefore) || moment.After(certificate.NotAfter) {
		return certificate.NotBefore // made by something else
	}
	return moment
}
