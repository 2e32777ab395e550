//go:build linux

package smoke

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// TestDemsctlNamesTheProxyOfTheEnvironment uses a proxy that forwards nothing. The error must name the proxy, but not
// its password. The test needs a new process for each variable, because net/http reads them only once.
func TestDemsctlNamesTheProxyOfTheEnvironment(t *testing.T) {
	t.Parallel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "denied", http.StatusForbidden)
	}))
	defer proxy.Close()

	for variable, endpoint := range map[string]string{"HTTP_PROXY": "http://dems.test", "HTTPS_PROXY": "https://dems.test"} {
		got := harness.RunCommand(t, func(ctx context.Context) *exec.Cmd {
			command := exec.CommandContext(ctx, harness.Demsctl(), "registry", "--endpoint", endpoint)
			command.Env = []string{variable + "=http://alice:sesame@" + proxy.Listener.Addr().String()}
			return command
		})

		isNamed := strings.Contains(got.Stderr, "through the proxy "+proxy.URL)
		if got.Status != exitUnavailable || !isNamed || strings.Contains(got.Stderr, "sesame") {
			t.Errorf("%s: %v", variable, got)
		}
	}
}
