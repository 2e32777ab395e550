//go:build linux

package smoke

import (
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// TestRevokedTokensStayRevoked revokes a user's tokens through one front end: the other one refuses
// them within a second. After all processes were killed, the tokens are refused from the first
// answer on, also while no majority of the nodes answers.
func TestRevokedTokensStayRevoked(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 3)
	other := c.StartFrontEnd("fe2")
	revoked, customer := c.NewUserClient("MTLC0001", 1), c.NewUserClient("MTLC0002", 1)
	ask := func(p *harness.UserClient, at string) int {
		return p.Ask(t.Context(), http.MethodGet, at+"/v1/identity", "")
	}
	waitStatus := func(p *harness.UserClient, at string, want int, until ...int) {
		t.Helper()
		harness.Eventually(t, harness.ReadyDeadline, fmt.Sprint("the answer is ", want), func() error {
			got := ask(p, at)
			if got != want && got != 0 && !slices.Contains(until, got) {
				t.Fatalf("%d, want %d", got, want)
			}
			if got != want {
				return fmt.Errorf("it is %d", got)
			}
			return nil
		})
	}
	waitStatus(revoked, other.URL, http.StatusOK)
	c.MustSend(http.MethodPost, "/v1/revocations", map[string]string{"subject": "MTLC0001"})
	begin := time.Now()
	waitStatus(revoked, other.URL, http.StatusUnauthorized, http.StatusOK)
	harness.ExpectWithin(t, "the other front end", time.Since(begin), time.Second)

	c.Signal("fe2", syscall.SIGKILL)
	for _, name := range c.Processes() {
		c.Kill(name)
	}
	c.Start("n1")
	c.Start("fe1")
	waitStatus(revoked, c.URL, http.StatusServiceUnavailable)
	if _, err := c.ClusterStatus(); err != nil {
		t.Errorf("an operator without a majority: %v", err)
	}
	if got := ask(revoked, c.URL); got != http.StatusServiceUnavailable {
		t.Errorf("without a majority: %d", got)
	}
	c.Start("n2")
	c.Start("n3")
	waitStatus(revoked, c.URL, http.StatusUnauthorized, http.StatusServiceUnavailable)
	waitStatus(customer, c.URL, http.StatusOK)
}
