package health_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"dems/frontend/rest"
	"dems/test/internal/story"
	"dems/transport"
)

// TestCAIsRenewedInTheTenthYear moves the clock ten years ahead, renews the CA server by server, and sells past the day on
// which the old CA certificate expires.
func TestCAIsRenewedInTheTenthYear(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		h, created := &harness{t: t}, t.TempDir()
		h.must(transport.CreateAuthority(created))
		expires, err := transport.AuthorityExpires(created)
		h.must(err)
		time.Sleep(time.Until(expires) - time.Minute)

		// Replace the test cluster's new CA with the one that expires in a minute. Certificates are issued on first
		// use.
		h.Cluster = story.New(t, 3)
		pki := filepath.Join(filepath.Dir(h.Dir("n1")), "pki")
		for _, name := range []string{"ca.crt", "ca.key"} {
			h.must(os.Rename(filepath.Join(created, name), filepath.Join(pki, name)))
		}
		h.core = h.Core("fe2") // fe1 has a certificate from the CA that was just replaced
		h.handler = rest.NewHandler(h.core, rest.Config{})
		restartFrontEnd := func() {
			h.core = h.RestartCore("fe2")
			h.handler = rest.NewHandler(h.core, rest.Config{})
		}
		for _, id := range h.IDs() {
			h.StartNode(id)
		}
		h.awaitStates("healthy certificate_ending, healthy certificate_ending, healthy certificate_ending")

		// These servers read their files only when they start, so old and new certificates meet in new connections.
		h.must(transport.RenewAuthority(pki))
		for i, id := range h.IDs() {
			h.must(transport.Issue(pki, pki, transport.RoleNode, string(id)))
			h.StopNode(id)
			h.StartNode(id)
			h.awaitStates([]string{
				"healthy, healthy certificate_ending, healthy certificate_ending",
				"healthy, healthy, healthy certificate_ending",
				allHealthy,
			}[i])
			h.write(1)
		}
		h.must(transport.Issue(pki, pki, transport.RoleFrontEnd, "fe2"))
		restartFrontEnd()
		if time.Now().After(expires) {
			t.Fatal("the old CA has expired before the procedure was complete")
		}

		time.Sleep(time.Until(expires) + time.Second)
		restartFrontEnd()
		for _, id := range h.IDs() {
			h.StopNode(id)
			h.StartNode(id)
			h.awaitStates(allHealthy)
			h.write(1)
		}
	})
}
