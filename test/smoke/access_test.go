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

// TestRevokedTokensStayRevoked revokes a user's tokens through one front end, and expects another to reject them within
// a second. After all processes were killed, the tokens must never be accepted, not even while the front end can't
// reach a majority to learn of the revocation.
func TestRevokedTokensStayRevoked(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 3)
	other := c.StartFrontEnd("fe2")
	const connections, noResponse = 1, 0
	revoked, customer := c.NewUserClient("MTLC0001", connections), c.NewUserClient("MTLC0002", connections)
	ask := func(p *harness.UserClient, at string) int {
		return p.Ask(t.Context(), http.MethodGet, at+"/v1/identity", "")
	}
	// waitStatus polls until the HTTP status is want. Any other status that isn't in allowedMeanwhile fails the test.
	waitStatus := func(p *harness.UserClient, at string, want int, allowedMeanwhile ...int) {
		t.Helper()
		harness.Eventually(t, harness.ReadyDeadline, fmt.Sprint("the answer is ", want), func() error {
			got := ask(p, at)
			if got != want && got != noResponse && !slices.Contains(allowedMeanwhile, got) {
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
	c.Start("n1") // one node of three is no majority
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
