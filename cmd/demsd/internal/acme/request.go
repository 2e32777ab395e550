package acme

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3"
	"golang.org/x/net/idna"
)

// ParseDomain converts typed to the form that certificates use: lowercase ASCII, without a final dot. It also accepts a
// URL without a path, as copied from a browser's address bar.
func ParseDomain(typed string) (string, error) {
	name := strings.ToLower(strings.TrimSpace(typed))
	name = strings.TrimPrefix(strings.TrimPrefix(name, "https://"), "http://")
	name, err := idna.New(idna.MapForLookup(), idna.VerifyDNSLength(true)).ToASCII(strings.TrimRight(name, "./"))
	if err != nil || net.ParseIP(name) != nil {
		return "", fmt.Errorf("%q is not a domain: specify one name, such as tickets.example.org", typed)
	}
	return name, nil
}

// ParseDomains is like ParseDomain for a comma-separated list. It keeps the order, and drops duplicates.
func ParseDomains(typed string) (domains []string, err error) {
	for each := range strings.SplitSeq(typed, ",") {
		domain, err := ParseDomain(each)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(domains, domain) {
			domains = append(domains, domain)
		}
	}
	return domains, nil
}

func newKey() (*ecdsa.PrivateKey, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	encoded, err := x509.MarshalECPrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: encoded}), err
}

// newRequest generates a private key, and returns a certificate signing request for domains, and the key as PEM.
func newRequest(domains []string) (*x509.CertificateRequest, []byte, error) {
	key, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	encoded, err := encodeKey(key)
	if err != nil {
		return nil, nil, err
	}
	request, err := acmez.NewCSR(key, domains)
	return request, encoded, err
}

// selfSigned returns a self-signed certificate for domains that expires immediately, for use as Manager.placeholder.
func selfSigned(domains []string) (*tls.Certificate, error) {
	key, err := newKey()
	if err != nil {
		return nil, err
	}
	now := time.Now()
	template := &x509.Certificate{
		Subject:  pkix.Name{CommonName: "DEMS has no certificate yet"},
		DNSNames: domains, NotBefore: now, NotAfter: now,
	}
	encoded, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(encoded)
	return &tls.Certificate{Certificate: [][]byte{encoded}, PrivateKey: key, Leaf: leaf}, err
}
