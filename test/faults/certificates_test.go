//go:build linux

package faults

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/access"
	"dems/internal/stored/durable"
	"dems/test/conformance"
	"dems/test/internal/harness"
	"dems/transport"
)

// TestKeyRotationUnderLoad replaces the CA, every certificate and the token-signing key while clients book: no request
// fails, no process restarts, and in the end nothing that the old keys signed is accepted.
func TestKeyRotationUnderLoad(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 3)
	tr := harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	tr.Start()
	tr.WaitFor(200)
	pidsBefore := map[string]int{}
	for _, name := range c.Processes() {
		pidsBefore[name] = c.PID(name)
	}

	// Keep a copy of the old certificates, to try them afterwards.
	oldPKI, newPKI := filepath.Join(t.TempDir(), "former"), t.TempDir()
	if err := os.CopyFS(oldPKI, os.DirFS(c.PKI())); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Join(oldPKI, "fe1.key"), 0o600); err != nil { // CopyFS does not keep permissions
		t.Fatal(err)
	}
	if err := transport.CreateAuthority(newPKI); err != nil {
		t.Fatal(err)
	}
	read := func(path string) []byte {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	oldCA, newCA := read(filepath.Join(oldPKI, "ca.crt")), read(filepath.Join(newPKI, "ca.crt"))

	// Trust both CAs, issue all certificates from the new one, and then trust only that. The servers log each reload.
	for number, step := range []func() error{
		func() error { return trust(&c.Cluster, append(newCA, oldCA...)) },
		func() error {
			for _, name := range c.Processes() {
				role := transport.RoleNode
				if name == "fe1" {
					role = transport.RoleFrontEnd
				}
				if err := transport.Issue(newPKI, c.PKI(), role, name); err != nil {
					return err
				}
			}
			return nil
		},
		func() error { return trust(&c.Cluster, newCA) },
	} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
		waitLogged(&c.Cluster, "certificates have changed", number+1)
		tr.WaitFor(200)
	}
	if err := os.Rename(filepath.Join(newPKI, "ca.key"), filepath.Join(c.PKI(), "ca.key")); err != nil {
		t.Fatal(err)
	}
	c.StartFrontEnd("fe2") // on new connections to every node
	if err := askWith(t, oldPKI, c.NodeAddresses()[0]); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("a node answers what the former authority signed: %v", err)
	}

	// Add a second token-signing key. Tokens from both work until the old public key is removed.
	oldKeyCustomer := c.NewUserClient("TORC0001", 1)
	if err := access.CreateKey(c.PKI(), c.PKI(), "tokens-2"); err != nil {
		t.Fatal(err)
	}
	waitLogged(&c.Cluster, keysHaveChanged, 1)
	newKeyClient := harness.NewSigningClient(t, filepath.Join(c.PKI(), "tokens-2.key"))
	const firstWriter = harness.TrafficWriters // the lower numbers are in use
	newKeyTraffic := harness.NewTrafficFrom(t, firstWriter, harness.TrafficWriters, conformance.REST{BaseURL: c.URL, Client: newKeyClient})
	newKeyTraffic.Start()
	newKeyTraffic.WaitFor(200)
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	if err := os.Remove(filepath.Join(c.PKI(), "tokens.pub")); err != nil {
		t.Fatal(err)
	}
	waitLogged(&c.Cluster, keysHaveChanged, 2)
	newKeyTraffic.WaitFor(400)
	newKeyTraffic.Finish()
	newKeyTraffic.Verify()
	newKeyTraffic.ExpectClean()
	if status := oldKeyCustomer.Ask(t.Context(), http.MethodGet, c.URL+"/v1/identity", ""); status != http.StatusUnauthorized {
		t.Errorf("a token of the former key gets %d", status)
	}
	for name, pid := range pidsBefore {
		if now := c.PID(name); now != pid {
			t.Errorf("%s was process %d and is %d", name, pid, now)
		}
	}
}

// trust replaces the CA certificates that every server trusts.
func trust(c *harness.Cluster, authorities []byte) error {
	return durable.Write(filepath.Join(c.PKI(), "ca.crt"), 0o644, authorities)
}

const keysHaveChanged = "the keys or issuers of tokens have changed"

// waitLogged waits until every server has logged a text a number of times.
func waitLogged(c *harness.Cluster, text string, times int) {
	c.T.Helper()
	harness.Eventually(c.T, 20*time.Second, fmt.Sprintf("every server says %q", text), func() error {
		for _, name := range c.Processes() {
			log, err := os.ReadFile(filepath.Join(c.DataDir, name, "log"))
			if err != nil {
				return err
			}
			if said := strings.Count(string(log), text); said < times {
				return fmt.Errorf("%s: %d times, want %d", name, said, times)
			}
		}
		return nil
	})
}

// askWith sends a status request to a node as front end fe1, with the certificates of a folder.
func askWith(t *testing.T, pki, address string) error {
	t.Helper()
	endpoint := openFrontEnd(t, pki, "fe1")
	defer endpoint.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	_, err := endpoint.Replica(address).Status(ctx)
	return err
}

// openFrontEnd opens an endpoint with the certificate of a front end. The caller closes it.
func openFrontEnd(t *testing.T, pki, name string) *transport.Endpoint {
	t.Helper()
	credentials, err := transport.LoadCredentials(pki, transport.RoleFrontEnd, name)
	if err != nil {
		t.Fatal(err)
	}
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	endpoint, err := transport.Listen(transport.Config{Credentials: credentials, PacketConn: socket, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return endpoint
}
