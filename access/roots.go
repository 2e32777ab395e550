package access

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"

	"dems/internal/stored/keyfile"
)

// maxRedirects bounds the requests for one document of an identity provider.
const maxRedirects = 10

// checkRedirect allows a redirect only to an address that checkAddress accepts.
func checkRedirect(next *http.Request, before []*http.Request) error {
	if len(before) >= maxRedirects {
		return fmt.Errorf("stopped after %d redirects", maxRedirects)
	}
	return checkAddress(next.URL.String())
}

// loadRoots makes later fetches trust the certificates in IssuersCAFile and those of the system. If the file cannot be
// read, its last content stays in force.
func (v *Verifier) loadRoots() error {
	if v.config.IssuersCAFile == "" {
		return nil
	}

	roots, err := keyfile.ReadCertificates(v.config.IssuersCAFile)
	if err != nil {
		return fmt.Errorf("the CA file for identity providers: %w", err)
	}
	if slices.EqualFunc(roots, v.roots, (*x509.Certificate).Equal) {
		return nil
	}

	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool() // the file may be all that is needed
	}
	for _, root := range roots {
		pool.AddCert(root)
	}

	v.roots = roots
	v.client = &http.Client{CheckRedirect: checkRedirect, Transport: &http.Transport{
		Proxy:             http.ProxyFromEnvironment,
		TLSClientConfig:   &tls.Config{RootCAs: pool},
		DisableKeepAlives: true, // fetches are rare, and a replaced client leaves nothing open
	}}
	return nil
}
