//go:build linux

package machine

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dems"
	"dems/test/fakecluster"
	"dems/test/internal/harness"
)

// TestGeneratedClients generates clients from openapi.json with oapi-codegen and ogen, compiles
// them, and books a seat with each. A change of one field of an event must change no other.
// It needs the modules of test/clients.
func TestGeneratedClients(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../clients")); err != nil {
		t.Fatal(err)
	}
	run := func(command ...string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), harness.BuildDeadline)
		defer cancel()
		program := exec.CommandContext(ctx, "go", command...)
		program.Dir, program.Env = dir, append(os.Environ(), "GOFLAGS=-trimpath "+os.Getenv("GOFLAGS"))
		output, err := program.CombinedOutput()
		return string(output), err
	}
	if output, err := run("mod", "download"); err != nil {
		t.Skipf("github.com/oapi-codegen/oapi-codegen and github.com/ogen-go/ogen cannot be had: %s", output)
	}
	document, err := os.ReadFile("../../frontend/rest/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "openapi.json"), document, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(dir, "oapi"), 0o700); err != nil {
		t.Fatal(err)
	}
	frontEnd := frontEndWithAnEvent(t)
	for _, command := range []string{
		"tool oapi-codegen -generate types,client -package oapi -o oapi/client.go openapi.json",
		"tool ogen --config ogen.yml --target ogen --package ogen openapi.json",
		"run . " + frontEnd.URL,
	} {
		output, err := run(strings.Fields(command)...)
		if err != nil {
			t.Fatalf("go %s: %v\n%.4000s", command, err, output)
		}
		// The program in test/clients books with each client, and then sets and clears a venue. Finally, it creates another
		// event, changes one field at a time, and prints a line with all the fields that differ after each step.
		want := "booked TORM100519 MTLC0001\nbooked TORM100519 OTWC0002\n" +
			`"Night Sky" in "Hall 2"` + "\n" + `"Night Sky" in ""` + "\n" +
			"\ncapacity=10 \ntitle=Macbeth \ncapacity=11 \nvenue=<nil> \ncloses=<nil> \npaid=<nil> \n"
		if strings.HasPrefix(command, "run") && output != want {
			t.Errorf("%q, want %q", output, want)
		}
	}
}

// frontEndWithAnEvent starts a front end where seminar/TORM100519 can be booked.
func frontEndWithAnEvent(t *testing.T) *fakecluster.FrontEnd {
	_, frontEnd := fakecluster.New(t)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, frontEnd.URL+"/v1/events/seminar/TORM100519",
		strings.NewReader(`{"capacity":2}`))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Dems-User", dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Manager}.String())
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil || response.StatusCode != http.StatusCreated {
		t.Fatal(response, err)
	}
	return frontEnd
}
