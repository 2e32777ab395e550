//go:build unix

package target

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dems/cluster"
)

// fakeEngine is a folder with the containers of testdata/docker.
type fakeEngine struct {
	t      *testing.T
	folder string
}

// startEngine puts testdata/docker first in PATH. It has the containers of project p, which are
// certificates, three nodes and a front end, and n1 of another project.
func startEngine(t *testing.T) *fakeEngine {
	t.Helper()
	script, err := filepath.Abs("testdata")
	if err != nil {
		t.Fatal(err)
	}
	e := &fakeEngine{t: t, folder: t.TempDir()}
	t.Setenv("PATH", script+string(os.PathListSeparator)+os.Getenv("PATH"))
	t.Setenv("STATE", e.folder)
	e.write("failures", "")
	e.write("commands", "")
	e.add("aaa0", "p", "pki", "/demsd pki all --nodes n1,n2,n3", "")
	for number := 1; number <= 3; number++ {
		e.add(fmt.Sprintf("aaa%d", number), "p", fmt.Sprintf("n%d", number), "/demsd node", "")
	}
	e.add("aaa4", "p", "fe1", "/demsd frontend", "127.0.0.1:18080->8080/tcp")
	e.add("bbb1", "q", "n1", "/demsd node", "")
	return e
}

func (e *fakeEngine) write(name, text string) {
	e.t.Helper()
	if err := os.WriteFile(filepath.Join(e.folder, name), []byte(text), 0o600); err != nil {
		e.t.Fatal(err)
	}
}

func (e *fakeEngine) read(name string) string {
	e.t.Helper()
	data, err := os.ReadFile(filepath.Join(e.folder, name))
	if err != nil {
		e.t.Fatal(err)
	}
	return strings.TrimSpace(string(data))
}

// add adds a running container.
func (e *fakeEngine) add(id, project, service, command, ports string) {
	e.t.Helper()
	folder := project + "." + id
	if err := os.Mkdir(filepath.Join(e.folder, folder), 0o700); err != nil {
		e.t.Fatal(err)
	}
	e.write(folder+"/shown", fmt.Sprintf("%s|%s|%q|%s\n", id, service, command, ports))
	e.write(folder+"/status", "running")
}

// commands returns the commands since the last call.
func (e *fakeEngine) commands() []string {
	e.t.Helper()
	text := e.read("commands")
	e.write("commands", "")
	if text == "" {
		return nil
	}
	return strings.Split(text, "\n")
}

func (e *fakeEngine) open() *Compose {
	e.t.Helper()
	c, err := OpenCompose(e.t.Context(), "p")
	if err != nil {
		e.t.Fatal(err)
	}
	e.commands()
	return c
}

func TestComposeFindsNodes(t *testing.T) {
	c := startEngine(t).open()
	want := map[cluster.NodeID]string{"n1": "aaa1", "n2": "aaa2", "n3": "aaa3"}
	if diff := cmp.Diff(want, c.nodes); diff != "" {
		t.Error(diff)
	}
	if nodes := c.Nodes(); !slices.Equal(nodes, []cluster.NodeID{"n1", "n2", "n3"}) ||
		!strings.Contains(c.Description(), "project p") {
		t.Errorf("%v, %s", nodes, c.Description())
	}
}

func TestComposeProjectWithoutNodes(t *testing.T) {
	e := startEngine(t)
	e.add("ccc1", "empty", "web", "nginx", "")
	for _, project := range []string{"nowhere", "empty"} {
		if _, err := OpenCompose(t.Context(), project); err == nil || !strings.Contains(err.Error(), "no container of") {
			t.Errorf("%s: %v", project, err)
		}
	}
}

// TestComposeCommands checks the command of each action.
func TestComposeCommands(t *testing.T) {
	e := startEngine(t)
	c := e.open()
	for _, test := range []struct {
		action          Action
		command, status string
	}{
		{Kill, "kill aaa2", "exited"}, {Start, "start aaa2", "running"}, {Pause, "pause aaa2", "paused"},
		{Resume, "unpause aaa2", "running"}, {Restart, "restart -t 20 aaa2", "running"},
	} {
		check(t, c.Do(t.Context(), test.action, "n2"))
		if commands := e.commands(); !slices.Equal(commands, []string{test.command}) {
			t.Errorf("%s: the commands are %q", test.action, commands)
		}
		if status := e.read("p.aaa2/status"); status != test.status {
			t.Errorf("%s: the container is %s", test.action, status)
		}
		if err := c.Do(t.Context(), test.action, "n9"); err == nil || len(e.commands()) > 0 {
			t.Errorf("%s of an unknown node: %v", test.action, err)
		}
	}
}

// TestComposeHeals shows that Heal repairs what the drill broke and nothing else, and continues
// after an error.
func TestComposeHeals(t *testing.T) {
	e := startEngine(t)
	c, ctx := e.open(), t.Context()
	check(t, c.Do(ctx, Kill, "n1"))
	e.write("failures", "pause\n")
	if err := c.Do(ctx, Pause, "n2"); err == nil || !strings.Contains(err.Error(),
		"docker pause aaa2: exit status 1: Error response from daemon: pause does not work") {
		t.Errorf("pausing: %v", err)
	}
	e.write("p.aaa2/status", "paused")    // paused in spite of the error
	e.write("p.aaa4/status", "exited")    // not by the drill
	e.write("failures", "unpause aaa2\n") // n2 cannot be healed, n1 can
	if err := c.Heal(ctx); err == nil || !strings.Contains(err.Error(), "start aaa2") {
		t.Errorf("healing with a failing engine: %v", err)
	}
	if status := e.read("p.aaa1/status"); status != "running" {
		t.Errorf("n1 is %s", status)
	}
	e.write("failures", "")
	check(t, c.Heal(ctx))
	if status := e.read("p.aaa2/status"); status != "running" {
		t.Errorf("n2 is %s", status)
	}
	if status := e.read("p.aaa4/status"); status != "exited" {
		t.Errorf("a container that the drill did not touch is %s", status)
	}
}

func TestComposeServes(t *testing.T) {
	c := startEngine(t).open()
	for endpoint, serves := range map[string]bool{
		"http://127.0.0.1:18080": true, "http://localhost:18080": true, "http://127.0.0.1:8080": false, "http://[::1]:8080": false,
		"http://dems.example:443": true,
	} {
		if err := c.Serves([]string{endpoint}); (err == nil) != serves {
			t.Errorf("%s: %v", endpoint, err)
		} else if err != nil && !strings.Contains(err.Error(), "18080") {
			t.Errorf("%s: the error does not say where it is: %v", endpoint, err)
		}
	}
}

func TestEngineErrors(t *testing.T) {
	e := startEngine(t)
	c := e.open()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, test := range []struct {
		script string // "": there is none
		ctx    context.Context
		said   string
	}{
		{"", t.Context(), "executable file not found"},
		{"#!/bin/sh\nexit 3\n", t.Context(), "exit status 3"},
		{"#!/bin/sh\nexec sleep 60\n", ended, "did not finish in time"},
	} {
		folder := t.TempDir()
		if test.script != "" {
			check(t, os.WriteFile(filepath.Join(folder, "docker"), []byte(test.script), 0o700))
		}
		t.Setenv("PATH", folder)
		if err := c.Do(test.ctx, Kill, "n1"); err == nil || !strings.Contains(err.Error(), test.said) {
			t.Errorf("%v, want %s", err, test.said)
		}
		if err := c.Heal(test.ctx); err == nil {
			t.Error("healing succeeds without an engine")
		}
	}
}
