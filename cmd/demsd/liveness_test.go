package main

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"dems/client"
	"dems/node/storage"
	"dems/test/testport"
)

func TestLivenessWithoutPeers(t *testing.T) {
	eachRole(t, func(t *testing.T, _ string, s *lonelyServer) {
		expect := func(when string, want int, flags ...string) {
			t.Helper()
			if status, stdout, stderr := runDemsd(t, append(s.health, flags...)...); status != want {
				t.Errorf("%s, %v: status %d, said %q and %q", when, flags, status, stdout, stderr)
			}
		}
		signal := func(signal os.Signal) {
			t.Helper()
			if err := s.Process.Signal(signal); err != nil {
				t.Fatal(err)
			}
		}

		expect("waiting", statusDone, "--live", "--wait", "1m")
		expect("waiting", statusFailed)

		signal(syscall.SIGSTOP)
		var stopped syscall.WaitStatus
		if _, err := syscall.Wait4(s.Process.Pid, &stopped, syscall.WUNTRACED, nil); err != nil {
			t.Fatal(err)
		}
		expect("hung", statusFailed, "--live")

		signal(syscall.SIGCONT)
		expect("continued", statusDone, "--live", "--wait", "1m")

		signal(syscall.SIGKILL)
		_ = s.Wait()
		expect("dead", statusFailed, "--live")
	})
}

// TestLivenessDuringAReplacement pauses a real node while its data directory is being emptied.
func TestLivenessDuringAReplacement(t *testing.T) {
	folder, failpoints, listen := t.TempDir(), t.TempDir(), testport.Address(t)
	step := filepath.Join(failpoints, "empty-marker")
	if err := os.WriteFile(step, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	t.Setenv(failpointsVariable, failpoints)
	startDev(t, "--data-dir", folder, "--nodes", "3", "--listen", listen)
	defer os.Remove(step)

	api, err := client.New(client.Config{Endpoints: []string{"http://" + listen}})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()

	topology, err := storage.StoredTopology(filepath.Join(folder, "n3"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := api.ReplaceNode(t.Context(), "n3"); err != nil {
		t.Fatal(err)
	}
	await(t, "n3 is being emptied", func() bool {
		_, err := os.Stat(step + ".reached-n3")
		return err == nil
	})

	status, stdout, stderr := runDemsd(t, "health", "node", "--live", "--wait", "5s", "--id", "n3",
		"--listen", topology.Site("n3").Address, "--pki-dir", filepath.Join(folder, "pki"))
	if status != statusDone {
		t.Errorf("status %d, said %q and %q", status, stdout, stderr)
	}
}
