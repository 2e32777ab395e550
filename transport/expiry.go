package transport

import (
	"crypto/x509"
	"time"

	"dems/cluster"
)

const (
	// authorityNotice is how long before the CA expires that the cluster status starts to report it. Operators are
	// promised at least 90 days of notice.
	authorityNotice = 100 * 24 * time.Hour
	// certificateNotice is the same for a server's certificate. It is much shorter than RenewalPeriod, so a certificate
	// is reported only if its renewal is overdue.
	certificateNotice = 21 * 24 * time.Hour

	certificatesPage = "docs/operating/certificates.md"
)

// lastExpiry returns the latest expiry time of any CA in authorities that has signed leaf.
func lastExpiry(authorities []*x509.Certificate, leaf *x509.Certificate) (last time.Time) {
	for _, authority := range authorities {
		if leaf.CheckSignatureFrom(authority) == nil && authority.NotAfter.After(last) {
			last = authority.NotAfter
		}
	}
	return last
}

// NotAfter returns when the certificate expires, or its CA if that is earlier. From then on no new connection succeeds.
func (c *Credentials) NotAfter() time.Time {
	current := c.current.Load()
	// Issue never lets a certificate outlive its CA. But if the CA was renewed, this server may still have the old
	// ca.crt.
	if current.authorityExpires.Before(current.certificate.Leaf.NotAfter) {
		return current.authorityExpires
	}
	return current.certificate.Leaf.NotAfter
}

// Problems returns at most one problem: the certificate or its CA has expired, or expires soon.
func (c *Credentials) Problems() []cluster.Problem {
	expires := c.NotAfter()
	authorityExpires := c.current.Load().authorityExpires

	// Renewing only the certificate would gain little or nothing if the CA is about to expire.
	advice := "Run demsd pki renew where ca.key is; on a server set up with demsd setup, see journalctl -u dems-renew"
	isAuthorityDue := time.Until(authorityExpires) < authorityNotice
	if isAuthorityDue {
		advice = "The cluster's certificate authority (CA) is valid until " + authorityExpires.UTC().Format(time.RFC3339) +
			". Renew it with demsd pki renew-ca; see " + certificatesPage
	}

	var problem cluster.Problem
	switch at := expires.UTC().Format(time.RFC3339); {
	case time.Now().After(expires):
		problem = cluster.Problemf(cluster.CertificateExpired,
			"Its certificate for servers expired at %s, so no new connection succeeds. %s.", at, advice)
	case time.Until(expires) < certificateNotice:
		problem = cluster.Problemf(cluster.CertificateEnding, "Its certificate for servers expires at %s. %s.", at, advice)
	case isAuthorityDue:
		problem = cluster.Problemf(cluster.CAExpiring, "%s.", advice)
	default:
		return nil
	}
	return []cluster.Problem{problem}
}
