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
	RoleNode     Role = "node"     // a node, which accepts calls and Raft streams
	RoleFrontEnd Role = "frontend" // a front end, which only makes calls
)

const (
	domain            = "dems.internal"
	authorityName     = "ca"
	authorityLifetime = 10 * 365 * 24 * time.Hour
	leafLifetime      = cluster.MaxCertificateLifetime
	// clockSkew is how far a new certificate is backdated, so that a peer whose clock is behind accepts it.
	clockSkew = time.Hour
)

// Issue creates a server's certificate dir/<name>.crt and its private key dir/<name>.key (mode 0600). If the
// certificate exists, Issue renews it for the same key, and does not need the key file. The certificate is valid for
// two years, or until the CA expires if that is earlier.
//
// authorityDir must contain the CA's certificate and private key. Issue also copies the CA's certificate to dir/ca.crt
// if that file is missing, or has the version from before a renewal.
func Issue(authorityDir, dir string, role Role, name string) error {
	if err := checkIdentity(role, name); err != nil {
		return err
	}
	authority, err := loadAuthority(authorityDir)
	if err != nil {
		return err
	}
	if err := installAuthority(authority.Leaf, authorityDir, dir); err != nil {
		return err
	}
	key, _, err := readIssued(dir, role, name)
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

// RenewalPeriod is how long before its expiry a certificate should be renewed.
const RenewalPeriod = 60 * 24 * time.Hour

// Expires returns the expiry time of the certificate dir/<name>.crt, or the zero time if it does not exist. It fails if
// the certificate is not for role and name.
func Expires(dir string, role Role, name string) (time.Time, error) {
	_, notAfter, err := readIssued(dir, role, name)
	return notAfter, err
}

// readIssued returns the public key and the expiry time of the certificate dir/<name>.crt, or zero values if it does
// not exist. It fails if the certificate is not for role and name.
func readIssued(dir string, role Role, name string) (key crypto.PublicKey, notAfter time.Time, err error) {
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

// dnsNames returns the two DNS names in a server's certificate, such as n1.node.dems.internal and node.dems.internal. A
// client verifies the first if it wants that particular node, and the second if any node will do.
func dnsNames(role Role, name string) []string {
	return []string{name + "." + roleDomain(role), roleDomain(role)}
}

func roleDomain(role Role) string { return string(role) + "." + domain }

// identity returns the role and name of the server that certificate was issued to. The certificate must have been
// verified.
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

// newKey generates a private key and writes it to path, replacing any existing file. A server's key can exist without a
// certificate if an earlier Issue was killed between writing the two.
func newKey(path string) (*ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	return key, keyfile.Write(path, 0o600, "PRIVATE KEY", x509.MarshalPKCS8PrivateKey, key)
}

// certify calls sign, and writes the new certificate to path.
func certify(
	path string, template *x509.Certificate, key crypto.PublicKey, parent *x509.Certificate, by crypto.PrivateKey,
) error {
	certificate, err := sign(template, key, parent, by)
	if err != nil {
		return fmt.Errorf("sign %s: %w", path, err)
	}
	return writeCertificates(path, certificate)
}

// sign returns a new certificate for key, signed by a CA. parent is that CA's certificate, and by is its private key.
//
// The upper half of the serial number is the time of issue in Unix milliseconds, and the lower half is random.
// Revocations need that time, and NotBefore is backdated and has only whole seconds.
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
	// Servers often run as a different user than the one who renews their certificates. With a strict umask, they could
	// not read the new file, and would fail at their next start.
	return os.Chmod(path, 0o644)
}

// issued returns when certificate was issued, which sign has stored in its serial number.
func issued(certificate *x509.Certificate) time.Time {
	moment := time.UnixMilli(new(big.Int).Rsh(certificate.SerialNumber, 64).Int64())
	if moment.Before(certificate.NotBefore) || moment.After(certificate.NotAfter) {
		return certificate.NotBefore // another tool issued it, so the serial number holds no time
	}
	return moment
}
