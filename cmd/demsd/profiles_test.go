package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/internal/program/socket"
)

func TestProfiles(t *testing.T) {
	for _, role := range []string{"node", "frontend"} {
		path := filepath.Join(t.TempDir(), "pprof")
		t.Setenv("DEMSD_PPROF_SOCKET", path)
		server := startLonely(t, role)
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Fatalf("the socket of a %s: %v, %v", role, info, err)
		}

		client := &http.Client{Transport: socket.Transport(path, nil)}
		response, err := client.Get("https://" + server.http + "/debug/pprof/goroutine?debug=1")
		if err != nil {
			t.Fatal(err)
		}
		profile, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		client.CloseIdleConnections()
		if err != nil || !strings.Contains(string(profile), "withProfiles") {
			t.Errorf("the profile of a %s: %.200s, %v", role, profile, err)
		}

		if status, _, _ := ask(t, "http://"+server.http+"/debug/pprof/goroutine", ""); status != http.StatusNotFound {
			t.Errorf("the port of a %s answers %d", role, status)
		}
	}
}
