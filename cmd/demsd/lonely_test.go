package main

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"dems/internal/wait"
	"dems/test/testport"
)

// mainWithoutDNS runs demsd with a resolver that fails for every name, without sending any DNS query.
func mainWithoutDNS() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("no DNS here")
	}}
	main()
}

// lonelyServer is a real process whose peers have names that do not resolve.
type lonelyServer struct {
	*exec.Cmd
	log    string   // the path of its log file
	health []string // the arguments of demsd that check its health
	http   string   // the address of its HTTP port
	path   string   // a path on that port that needs no token
}

// startLonely starts a node or a frontend with 256 file descriptors, and waits until it serves HTTP.
func startLonely(t *testing.T, role string) *lonelyServer {
	t.Helper()
	authority, pkiDir := pkiFolders(t)
	makeAll(t, authority, pkiDir)

	s := &lonelyServer{log: filepath.Join(t.TempDir(), "log"), http: testport.Address(t), path: "/livez"}
	s.health = []string{"health", role, "--listen", s.http}
	args := []string{role, "--pki-dir", pkiDir, "--listen", s.http}
	if role == "node" {
		s.path = "/metrics"
		s.health = append(s.health, "--id", "n1", "--pki-dir", pkiDir)
		args = append(args, "--id", "n1", "--data-dir", t.TempDir(), "--metrics-listen", s.http,
			"--peers", "n1=n1.invalid:7000,n2=n2.invalid:7000,n3=n3.invalid:7000")
	} else {
		args = append(args, "--nodes", "n1.invalid:7000,n2.invalid:7000,n3.invalid:7000")
	}

	script := `ulimit -n 256; exec demsd-without-dns "$@" 2> "$0"`
	s.Cmd = exec.CommandContext(processContext(t), "sh", append([]string{"-c", script, s.log}, args...)...)
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = s.Process.Kill() // it may have exited already
		_ = s.Wait()
		if t.Failed() {
			t.Logf("%.2000s", readText(s.log))
		}
	})

	await(t, role+" serves", func() bool { return s.get() == nil })
	return s
}

// get requests s.path from the HTTP port, on a new connection.
func (s *lonelyServer) get() error {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	response, err := client.Get("http://" + s.http + s.path)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

// readText returns the content of a file, "" if there is none yet.
func readText(path string) string {
	data, _ := os.ReadFile(path)
	return string(data)
}

func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for ctx := processContext(t); !holds(); {
		if !wait.For(ctx, 10*time.Millisecond) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

// eachRole runs a test with a lonely node and with a lonely front end.
func eachRole(t *testing.T, test func(t *testing.T, role string, s *lonelyServer)) {
	for _, role := range []string{"node", "frontend"} {
		t.Run(role, func(t *testing.T) { test(t, role, startLonely(t, role)) })
	}
}
