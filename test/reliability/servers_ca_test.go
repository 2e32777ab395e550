//go:build linux

package reliability

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// testExpiringCA follows docs/operating/certificates.md in the last minute of the cluster CA, and sells past its expiry.
func testExpiringCA(t *testing.T, files packages) {
	v := newVenue(t, files.current)
	machines := []*debian{v.first, v.add("second", files.current), v.add("third", files.current)}
	v.follow(joinTwo, "Servers: 3")
	v.pointDomainAt(machines...)

	expires := time.Now().Add(time.Minute)
	for _, d := range machines {
		d.ageCA(expires)
	}
	v.first.await(`test "$(demsctl cluster status | grep -c ': certificate_ending: ')" = 6`) // three nodes and three front ends

	page := scriptsOfPage(t, "../../docs/operating/certificates.md")
	renewOnFirst, renewOnOthers, showStatus := page[0], page[1], page[2]
	v.sale.during("the CA is renewed, and the old one expires", func() {
		v.operator().run(renewOnFirst+renewOnOthers, "renewed the certificate authority", "node n1", "node n2", "node n3")
		v.first.await("demsctl cluster status --check")
		v.operator().run(showStatus, "healthy")

		// Only new connections check the certificates.
		time.Sleep(time.Until(expires))
		for _, d := range machines {
			d.run("systemctl restart dems-node dems-frontend")
			awaitHealthy(machines...)
		}
	})
	v.sale.expectSold(v.sale.sold)
}

// ageCA gives d the certificates that it would have if its CA had been created ten years before expires.
func (d *debian) ageCA(expires time.Time) {
	const authority = "/etc/dems/authority"
	ca, err := tls.LoadX509KeyPair(d.root+authority+"/ca.crt", d.root+authority+"/ca.key")
	harness.MustSucceed(d.t, err)
	ca.Leaf.NotBefore = expires.AddDate(-10, 0, 0)
	ca.Leaf.NotAfter = expires
	aged, err := x509.CreateCertificate(rand.Reader, ca.Leaf, ca.Leaf, ca.Leaf.PublicKey, ca.PrivateKey)
	harness.MustSucceed(d.t, err)

	d.run(fmt.Sprintf("echo '%s' | tee %s/ca.crt /etc/dems/pki/ca.crt",
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: aged}), authority))
	for role, prefix := range map[string]string{"node": "n", "frontend": "fe"} {
		d.run(fmt.Sprintf("demsd pki issue --authority-dir %s --dir /etc/dems/pki --role %s --id %s%d", authority, role, prefix, d.number))
	}
}
