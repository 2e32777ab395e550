//go:build linux

package test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dems"
	"dems/client"
)

// userClient sends the requests of one user, with one token and on its own connections.
type userClient struct {
	client *http.Client
	token  string
}

// newUserClient signs a token for a user.
func (c *members) newUserClient(user string, connections int) *userClient {
	c.t.Helper()
	id, _ := dems.ParseUserID(user)
	sign, err := client.SignedTokens(c.tokenKey(), "tests")
	if err != nil {
		c.t.Fatal(err)
	}
	token, err := sign(id)
	if err != nil {
		c.t.Fatal(err)
	}
	transport := &http.Transport{MaxIdleConnsPerHost: connections}
	c.t.Cleanup(transport.CloseIdleConnections)
	return &userClient{&http.Client{Transport: transport}, token}
}

// ask sends a request and returns the status of the answer, 0 if there is none.
func (p *userClient) ask(ctx context.Context, method, url, body string) int {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return 0
	}
	request.Header.Set("Authorization", "Bearer "+p.token)
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := p.client.Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body) // only the status counts
	return response.StatusCode
}

// TestOneCustomerOnManyConnections sends requests of one customer all the time on 600 connections:
// no request of another client is refused, and their answers are hardly slower.
func TestOneCustomerOnManyConnections(t *testing.T) {
	const connections = 600
	c := startProcesses(t, 3)
	tr := newTraffic(t, 8, c.rest())
	tr.every = 20 * time.Millisecond
	tr.start()
	quiet := c.during(tr, scale[int64](1000, 10_000))
	greedy := c.newUserClient("OTWC0001", connections)
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	var answers, refused atomic.Int64
	for range connections {
		group.Go(func() {
			for ctx.Err() == nil {
				switch greedy.ask(ctx, http.MethodGet, c.url+"/v1/customers/OTWC0001/bookings", "") {
				case http.StatusOK:
					answers.Add(1)
				case http.StatusTooManyRequests:
					refused.Add(1)
				}
			}
		})
	}
	defer group.Wait()
	defer cancel()
	busy := c.during(tr, scale[int64](1000, 10_000))
	cancel()
	group.Wait()
	tr.finish()
	tr.verify()
	tr.expectClean()
	t.Logf("alone: %v", quiet)
	t.Logf("beside a customer who got %d answers and %d refusals: %v", answers.Load(), refused.Load(), busy)
	if answers.Load() == 0 {
		t.Error("the customer got no answer")
	}
	expectHardlySlower(t, busy, quiet)
}

// TestRevokedTokensStayRevoked revokes a user's tokens through one front end: the other one refuses
// them within a second. After all processes were killed, the tokens are refused from the first
// answer on, also while no majority of the nodes answers.
func TestRevokedTokensStayRevoked(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3)
	other := c.startFrontEnd("fe2")
	revoked, customer := c.newUserClient("MTLC0001", 1), c.newUserClient("MTLC0002", 1)
	ask := func(p *userClient, at string) int { return p.ask(t.Context(), http.MethodGet, at+"/v1/identity", "") }
	waitStatus := func(p *userClient, at string, want int, until ...int) {
		t.Helper()
		eventually(t, readyDeadline, fmt.Sprint("the answer is ", want), func() error {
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
	waitStatus(revoked, other.url, http.StatusOK)
	c.mustSend(http.MethodPost, "/v1/revocations", map[string]string{"subject": "MTLC0001"})
	begin := time.Now()
	waitStatus(revoked, other.url, http.StatusUnauthorized, http.StatusOK)
	expectWithin(t, "the other front end", time.Since(begin), time.Second)

	c.signal("fe2", syscall.SIGKILL)
	for _, name := range c.processes() {
		c.kill(name)
	}
	c.start("n1")
	c.start("fe1")
	waitStatus(revoked, c.url, http.StatusServiceUnavailable)
	if _, err := c.clusterStatus(); err != nil {
		t.Errorf("an operator without a majority: %v", err)
	}
	if got := ask(revoked, c.url); got != http.StatusServiceUnavailable {
		t.Errorf("without a majority: %d", got)
	}
	c.start("n2")
	c.start("n3")
	waitStatus(revoked, c.url, http.StatusUnauthorized, http.StatusServiceUnavailable)
	waitStatus(customer, c.url, http.StatusOK)
}

// during returns the figures of the next answers of a traffic.
func (c *members) during(tr *traffic, answers int64) figures {
	begin := time.Now()
	tr.waitFor(answers)
	return tr.between(begin, time.Now())
}
