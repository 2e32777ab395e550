//go:build linux

package test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/access"
	"dems/internal/durable"
	"dems/test/conformance"
	"dems/transport"
)

// TestKeyRotationUnderLoad replaces the authority, every certificate and the key of tokens while
// clients book: no request fails, no process restarts, and in the end nothing that the former keys
// signed is accepted.
func TestKeyRotationUnderLoad(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3)
	tr := newTraffic(t, trafficWriters, c.rest())
	tr.start()
	tr.waitFor(200)
	before := map[string]int{}
	for _, name := range c.processes() {
		before[name] = c.pid(name)
	}
	former, next := filepath.Join(t.TempDir(), "former"), t.TempDir()
	if err := os.CopyFS(former, os.DirFS(c.pki())); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Join(former, "fe1.key"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := transport.CreateAuthority(next); err != nil {
		t.Fatal(err)
	}
	read := func(path string) []byte {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	old, replacement := read(filepath.Join(former, "ca.crt")), read(filepath.Join(next, "ca.crt"))
	for number, step := range []func() error{
		func() error { return c.trust(append(replacement, old...)) },
		func() error {
			for _, name := range c.processes() {
				role := transport.RoleNode
				if name == "fe1" {
					role = transport.RoleFrontEnd
				}
				if err := transport.Issue(next, c.pki(), role, name); err != nil {
					return err
				}
			}
			return nil
		},
		func() error { return c.trust(replacement) },
	} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
		c.waitLogged("certificates have changed", number+1)
		tr.waitFor(200)
	}
	if err := os.Rename(filepath.Join(next, "ca.key"), filepath.Join(c.pki(), "ca.key")); err != nil {
		t.Fatal(err)
	}
	c.startFrontEnd("fe2") // on new connections to every node
	if err := askWith(t, former, c.nodeAddresses()[0]); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("a node answers what the former authority signed: %v", err)
	}
	customer := c.newUserClient("TORC0001", 1)
	if err := access.CreateKey(c.pki(), c.pki(), "tokens-2"); err != nil {
		t.Fatal(err)
	}
	c.waitLogged(keysHaveChanged, 1)
	others := newSigningClient(t, filepath.Join(c.pki(), "tokens-2.key"))
	later := newTrafficFrom(t, trafficWriters, trafficWriters, conformance.REST{BaseURL: c.url, Client: others})
	later.start()
	later.waitFor(200)
	tr.finish()
	tr.verify()
	tr.expectClean()
	if err := os.Remove(filepath.Join(c.pki(), "tokens.pub")); err != nil {
		t.Fatal(err)
	}
	c.waitLogged(keysHaveChanged, 2)
	later.waitFor(400)
	later.finish()
	later.verify()
	later.expectClean()
	if status := customer.ask(t.Context(), http.MethodGet, c.url+"/v1/identity", ""); status != http.StatusUnauthorized {
		t.Errorf("a token of the former key gets %d", status)
	}
	for name, pid := range before {
		if now := c.pid(name); now != pid {
			t.Errorf("%s was process %d and is %d", name, pid, now)
		}
	}
}

// trust writes the authorities that every server trusts.
func (c *members) trust(authorities []byte) error {
	return durable.Write(filepath.Join(c.pki(), "ca.crt"), 0o644, authorities)
}

const keysHaveChanged = "the keys or issuers of tokens have changed"

// waitLogged waits until every server has logged a text a number of times.
func (c *members) waitLogged(text string, times int) {
	c.t.Helper()
	eventually(c.t, 20*time.Second, fmt.Sprintf("every server says %q", text), func() error {
		for _, name := range c.processes() {
			log, err := os.ReadFile(filepath.Join(c.dataDir, name, "log"))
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
