package main

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

	"dems"
	"dems/node/storage"
	"dems/test/testport"
	"dems/transport"
)

func newTestDev(t *testing.T) *dev {
	t.Helper()
	d := &dev{listen: "127.0.0.1:0", dataDir: t.TempDir(), nodes: 3, frontEnds: 2, initialLevel: 2,
		cities: dems.DefaultCities().String(), cityLogs: cityLogFlags{maxSize: 1 << 20}}
	if err := d.check(); err != nil {
		t.Fatal(err)
	}
	return d
}

func planLayout(t *testing.T, d *dev) *layout {
	t.Helper()
	l, err := d.planLayout(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func prepare(t *testing.T, d *dev) {
	t.Helper()
	lock, err := d.prepare(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	for role, id := range map[transport.Role]string{transport.RoleNode: "n3", transport.RoleFrontEnd: "fe2"} {
		if _, err := transport.LoadCredentials(d.pkiDir(), role, id); err != nil {
			t.Error(err)
		}
	}
}

// TestKilledFirstStart shows that dev starts even if an earlier run was killed while it prepared the data directory.
func TestKilledFirstStart(t *testing.T) {
	for name, leave := range map[string]func(d *dev) error{
		"half of the marker": func(d *dev) error {
			return os.WriteFile(filepath.Join(d.dataDir, "dev.json.tmp"), []byte(`{"ver`), 0o644)
		},
		"the authority's key alone": func(d *dev) error {
			return errors.Join(transport.CreateAuthority(d.pkiDir()), os.Remove(filepath.Join(d.pkiDir(), "ca.crt")))
		},
		"a node's key alone": func(d *dev) error {
			if err := transport.CreateAuthority(d.pkiDir()); err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(d.pkiDir(), "n2.key"), []byte("x"), 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newTestDev(t)
			if err := leave(d); err != nil {
				t.Fatal(err)
			}
			prepare(t, d)
		})
	}
}

// TestSecondStartKeepsCertificates shows that a second start keeps the CA, and recreates a certificate that was
// deleted.
func TestSecondStartKeepsCertificates(t *testing.T) {
	d := newTestDev(t)
	prepare(t, d)
	authority := filepath.Join(d.pkiDir(), "ca.crt")
	before, err := os.ReadFile(authority)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"n3.crt", "n3.key"} {
		if err := os.Remove(filepath.Join(d.pkiDir(), name)); err != nil {
			t.Fatal(err)
		}
	}
	prepare(t, d)
	if after, err := os.ReadFile(authority); err != nil || string(after) != string(before) {
		t.Errorf("the authority changed: %v", err)
	}
}

// TestFolderInUse shows that two clusters never share a data directory, and that the directory can be used again as
// soon as its lock is released.
func TestFolderInUse(t *testing.T) {
	d := newTestDev(t)
	lock, err := d.prepare(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := storage.Lock(t.Context(), d.dataDir); !errors.Is(err, storage.ErrInUse) {
		t.Errorf("a folder was taken twice: %v", err)
	}
	taken := make(chan error)
	go func() {
		second, err := storage.Lock(t.Context(), d.dataDir)
		if err == nil {
			err = second.Close()
		}
		taken <- err
	}()
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-taken; err != nil {
		t.Error(err)
	}
}

// TestFolderHeldByAChild shows that a data directory stays locked while a child that inherited the lock is running, and
// that the next start waits for that child to exit.
func TestFolderHeldByAChild(t *testing.T) {
	d := newTestDev(t)
	lock, err := d.prepare(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	child := exec.Command("sh", "-c", "read -r line || true") // exits when its standard input is closed
	child.ExtraFiles = []*os.File{lock}
	input, err := child.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(child.Start(), lock.Close()); err != nil {
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := storage.Lock(ended, d.dataDir); !errors.Is(err, storage.ErrInUse) {
		t.Errorf("taken while a child holds it: %v", err)
	}
	if err := errors.Join(input.Close(), child.Wait()); err != nil {
		t.Fatal(err)
	}
	prepare(t, d)
}

// TestPortInUse shows that a port that stays in use is an error, and one that becomes free is not.
func TestPortInUse(t *testing.T) {
	address := testport.Address(t)
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := freeAddresses(ended, address, 1); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("%s is in use: %v", address, err)
	}
	if err := listener.Close(); err != nil {
		t.Fatal(err)
	}
	if got, err := freeAddresses(t.Context(), address, 1); err != nil || got[0] != address {
		t.Errorf("%s is free: %s %v", address, got, err)
	}
	if got, err := freeAddresses(t.Context(), "127.0.0.1:0", 9); err != nil || len(slices.Compact(slices.Sorted(slices.Values(got)))) != 9 {
		t.Errorf("nine free ports: %s %v", got, err)
	}
}

func TestFaultsAreEnabledInDevelopmentOnly(t *testing.T) {
	d := newTestDev(t)
	l := planLayout(t, d)
	for _, p := range []process{d.nodeProcess("n1", l), d.frontEndProcess(1, "127.0.0.1:2", l)} {
		if !slices.Contains(p.args(), "--enable-faults") {
			t.Errorf("%s is started without --enable-faults: %v", p.name, p.args())
		}
	}
	for _, command := range []*cobra.Command{newNodeCommand(), newFrontEndCommand()} {
		if flag := command.Flags().Lookup("enable-faults"); flag == nil || flag.DefValue != "false" {
			t.Errorf("%s: --enable-faults is %+v", command.Name(), flag)
		}
	}
}

func TestTooFewRestoredFolders(t *testing.T) {
	enterLegacyFixtures(t)
	for id, want := range map[string]string{"n1": ": start with --nodes 1, or", "n2": ": run demsd restore"} {
		d := newTestDev(t)
		if _, err := restoreFolder(t.Context(), restoreFlags{from: "saved/backup", dataDir: filepath.Join(d.dataDir, id)}); err != nil {
			t.Fatal(err)
		}
		before := fingerprintTree(t, d.dataDir)

		if _, err := d.prepare(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("only %s: %v", id, err)
		}
		if fingerprintTree(t, d.dataDir) != before {
			t.Errorf("only %s: the folder was changed", id)
		}

		if id == "n1" {
			d.nodes = 1
		} else if _, err := restoreFolder(t.Context(), restoreFlags{from: "saved/backup", dataDir: d.nodeDir("n3")}); err != nil {
			t.Fatal(err)
		}
		if err := d.checkMarker(); err != nil {
			t.Errorf("with a majority: %v", err)
		}
	}
}

func TestMismatchNamesOnlyWhatDiffers(t *testing.T) {
	d := newTestDev(t)
	prepare(t, d)
	check := func(flag, command, absent string) {
		t.Helper()
		err := d.checkMarker()
		if err == nil || !strings.Contains(err.Error(), flag) || !strings.Contains(err.Error(), command) ||
			strings.Contains(err.Error(), absent) {
			t.Errorf("want %s alone: %v", flag, err)
		}
	}

	d.nodes = 5
	check("--nodes 3", "demsctl cluster add", "cities")
	d.nodes, d.cities, d.citiesGiven = 3, "VAN=Vancouver", true
	check("--cities", "demsctl city add", "nodes")
}

func TestFrontEndsOfDevAdmitWhomItsFlagsName(t *testing.T) {
	d := newTestDev(t)
	d.admission.issuers, d.admission.serving.PublicEvents = "issuers.json", true
	d.admission.serving.SiteName, d.admission.serving.HowToBuy = "Harbour Hall", "Call us."
	d.admission.serving.Languages = []string{"fr", "en"}
	d.admission.accounts = accountFlags{noPaidHolds: false, noLimits: true}
	d.admission.serving.Origins = []string{"http://localhost:3000/", "https://shop.example.org"}
	if err := d.check(); err != nil {
		t.Fatal(err)
	}

	args := d.frontEndProcess(0, defaultListen, new(layout)).args()
	command := newFrontEndCommand()
	if err := command.ParseFlags(args[slices.Index(args, "--enable-faults"):]); err != nil {
		t.Fatal(err)
	}
	for flag, want := range map[string]string{
		"issuers": "issuers.json", "public-events": "true", "no-authentication": "false",
		"site-name": "Harbour Hall", "how-to-buy": "Call us.", "no-paid-holds": "false", "no-account-limits": "true",
		"cors-origins": "[http://localhost:3000,https://shop.example.org]", "languages": "[fr,en]",
	} {
		if got := command.Flag(flag).Value.String(); got != want {
			t.Errorf("--%s is %s, want %s", flag, got, want)
		}
	}

	d.admission.serving.Origins = []string{"shop.example.org/cart"}
	if err := d.check(); err == nil || !strings.Contains(err.Error(), "--cors-origins") {
		t.Errorf("a malformed origin: %v", err)
	}
}
