//go:build linux

package test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
)

// TestDemsctlNamesTheProxyOfTheEnvironment uses a proxy that forwards nothing. It needs a process, because net/http
// reads the variables only once.
func TestDemsctlNamesTheProxyOfTheEnvironment(t *testing.T) {
	t.Parallel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "denied", http.StatusForbidden)
	}))
	defer proxy.Close()

	for variable, endpoint := range map[string]string{"HTTP_PROXY": "http://dems.test", "HTTPS_PROXY": "https://dems.test"} {
		got := runCommand(t, func(ctx context.Context) *exec.Cmd {
			command := exec.CommandContext(ctx, demsctl(), "registry", "--endpoint", endpoint)
			command.Env = []string{variable + "=http://alice:sesame@" + proxy.Listener.Addr().String()}
			return command
		})

		isNamed := strings.Contains(got.stderr, "through the proxy "+proxy.URL)
		if got.status != 3 || !isNamed || strings.Contains(got.stderr, "sesame") {
			t.Errorf("%s: %v", variable, got)
		}
	}
}
