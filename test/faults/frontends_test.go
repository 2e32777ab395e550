//go:build linux

package faults

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// TestSeveralFrontEnds lets two front ends, each with its own clients, find the same wrong node at
// once: it is replaced once, and no client notices.
func TestSeveralFrontEnds(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	second := c.StartFrontEnd("fe2")
	viaFirst := harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	const nextWriter = harness.TrafficWriters // the lower numbers are in use
	viaSecond := harness.NewTrafficFrom(t, nextWriter, harness.TrafficWriters, second.REST())
	viaFirst.Start()
	viaSecond.Start()
	viaSecond.WaitFor(500)
	victim, before := c.Nodes[0], c.Sequence()
	c.Fault(victim, "wrong-results")
	c.WaitReplaced(victim, before, 30*time.Second)
	c.ExpectOnlyReplaced(victim, before)
	viaFirst.Finish()
	viaFirst.Verify()
	viaFirst.ExpectClean()
	viaSecond.WaitFor(500)
	viaSecond.Finish()
	viaSecond.Verify()
	viaSecond.ExpectClean()
	c.WaitEqual(20 * time.Second)
}

// TestRequestsOfForeignPages sends requests that a page of another site can make a browser send: by a form or an image,
// or under its own host name after pointing that at this machine (DNS rebinding). All are rejected.
func TestRequestsOfForeignPages(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	for _, test := range []struct{ what, method, path, host, site string }{
		{"a form on any page", http.MethodPost, "/v1/cluster/nodes/n2/replace", "", "cross-site"},
		{"a form on another origin of the same site", http.MethodPost, "/v1/cluster/leader", "", "same-site"},
		{"an image on any page", http.MethodGet, "/v1/snapshot", "", "cross-site"},
		{"a rebound name", http.MethodGet, "/v1/snapshot", "rebound.example", "same-origin"},
		{"a write under a rebound name", http.MethodPost, "/v1/cluster/nodes/n2/replace", "rebound.example", "same-origin"},
	} {
		request, err := http.NewRequestWithContext(t.Context(), test.method, c.URL+test.path, strings.NewReader("a=b"))
		if err != nil {
			t.Fatal(err)
		}
		request.Host = test.host
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		request.Header.Set("Sec-Fetch-Site", test.site)
		response, err := c.Client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusForbidden {
			t.Errorf("%s: %s %s has status %d", test.what, test.method, test.path, response.StatusCode)
		}
	}
	c.ExpectNoAccusations()
}
