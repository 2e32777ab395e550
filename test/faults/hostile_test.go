//go:build linux

package faults

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/cluster"
	"dems/test/internal/harness"
	"dems/transport"
)

// hostile is a front end with a valid certificate that reports every node as wrong and as not
// answering.
type hostile struct {
	endpoint *transport.Endpoint
	replicas map[string]*transport.Replica
	reports  int
}

// openFrontEnd opens an endpoint with the certificate of a front end. The caller closes it.
func openFrontEnd(t *testing.T, pki, name string) *transport.Endpoint {
	t.Helper()
	credentials, err := transport.LoadCredentials(pki, transport.RoleFrontEnd, name)
	if err != nil {
		t.Fatal(err)
	}
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	endpoint, err := transport.Listen(transport.Config{Credentials: credentials, PacketConn: socket, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return endpoint
}

// newHostile connects to every node.
func newHostile(t *testing.T, c *harness.Cluster) *hostile {
	t.Helper()
	c.Issue(transport.RoleFrontEnd, "hostile")
	endpoint := openFrontEnd(t, c.PKI(), "hostile")
	h := &hostile{endpoint: endpoint, replicas: map[string]*transport.Replica{}}
	t.Cleanup(func() {
		if err := endpoint.Close(); err != nil {
			t.Error(err)
		}
	})
	for i, address := range c.NodeAddresses() {
		h.replicas[c.Nodes[i]] = endpoint.Replica(address)
	}
	return h
}

// lie reports to every node that every node is wrong, at log indexes at which that node has just
// voted, and that the leader does not answer.
func (h *hostile) lie(ctx context.Context, status harness.ClusterStatus) {
	for _, accused := range status.Nodes {
		report := cluster.Report{
			Kind: cluster.AccusationReport, Node: cluster.NodeID(accused.ID), Incarnation: accused.Incarnation, Strikes: 3,
			Expected: "booked", Answered: "event_full",
		}
		for back := uint64(cluster.MaxReportIndexes); back > 0; back-- {
			if accused.Applied > back {
				report.Indexes = append(report.Indexes, accused.Applied-back)
			}
		}
		suspicion := cluster.Suspicion{Leader: cluster.NodeID(status.Leader), Term: status.Term}
		for _, replica := range h.replicas {
			// A node may accept or refuse the report. The test checks the effects only.
			_ = replica.Report(ctx, report)
			_, _ = replica.Suspect(ctx, suspicion)
			h.reports++
		}
	}
}

// TestHostileFrontEnd lets a front end accuse and suspect correct nodes all the time, while other
// clients work: no node is convicted, the leader stays, and no request fails. A node that does
// become wrong is still convicted.
func TestHostileFrontEnd(t *testing.T) {
	c := harness.StartDev(t, t.TempDir())
	tr := harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	tr.Start()
	tr.WaitFor(500)
	h := newHostile(t, &c.Cluster)
	before := waitHealthyStatus(&c.Cluster, 30*time.Second)
	ctx, cancel := context.WithCancel(t.Context())
	var lying sync.WaitGroup
	lying.Go(func() {
		for ctx.Err() == nil {
			if status, err := c.ClusterStatus(); err == nil {
				h.lie(ctx, status)
			}
		}
	})
	defer lying.Wait()
	defer cancel()
	begin := time.Now()
	tr.WaitFor(harness.Scale[int64](5000, 50_000))
	during := tr.Between(begin, time.Now())
	expectNoConvictions(&c.Cluster)
	after := waitHealthyStatus(&c.Cluster, 30*time.Second)
	if after.Leader != before.Leader || after.Term != before.Term {
		t.Errorf("%s led in term %d, after the lies %s leads in term %d", before.Leader, before.Term, after.Leader, after.Term)
	}
	victim, sequence := c.Nodes[0], c.Sequence()
	c.Fault(victim, "wrong-state")
	c.WaitReplaced(victim, sequence, 30*time.Second)
	cancel()
	lying.Wait()
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	t.Logf("%d false accusations and suspicions in %v; meanwhile: %v", h.reports, time.Since(begin).Round(time.Second), during)
}

// waitHealthyStatus waits until every node is a healthy voter and returns the cluster's status.
func waitHealthyStatus(c *harness.Cluster, within time.Duration) harness.ClusterStatus {
	c.T.Helper()
	c.WaitHealthy(within)
	status, err := c.ClusterStatus()
	if err != nil {
		c.T.Fatal(err)
	}
	return status
}

// expectNoConvictions checks that no node was convicted or replaced. Accusations are allowed.
func expectNoConvictions(c *harness.Cluster) {
	c.T.Helper()
	all, err := c.Incidents(0)
	if err != nil {
		c.T.Error(err)
	}
	for _, i := range harness.Accusations(all) {
		if i.Kind != "accusation" {
			c.T.Errorf("all nodes are correct, but: %v", i)
		}
	}
	status, err := c.ClusterStatus()
	if err != nil {
		c.T.Error(err)
	}
	for _, n := range status.Nodes {
		if n.Incarnation != 1 {
			c.T.Errorf("%s is correct and has incarnation %d", n.ID, n.Incarnation)
		}
	}
}

// TestSeveralFrontEnds lets two front ends, each with its own clients, find the same wrong node at
// once: it is replaced once, and no client notices.
func TestSeveralFrontEnds(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	second := c.StartFrontEnd("fe2")
	first, other := harness.NewTraffic(t, harness.TrafficWriters, c.REST()), harness.NewTrafficFrom(t, harness.TrafficWriters, harness.TrafficWriters, second.REST())
	first.Start()
	other.Start()
	other.WaitFor(500)
	victim, before := c.Nodes[0], c.Sequence()
	c.Fault(victim, "wrong-results")
	c.WaitReplaced(victim, before, 30*time.Second)
	c.ExpectOnlyReplaced(victim, before)
	first.Finish()
	first.Verify()
	first.ExpectClean()
	other.WaitFor(500)
	other.Finish()
	other.Verify()
	other.ExpectClean()
	c.WaitEqual(20 * time.Second)
}

// TestRequestsOfForeignPages sends requests that a page of another site can make a browser send: a
// form that replaces a node, and a request for the backup under a name that was rebound to this
// machine. Both are refused.
func TestRequestsOfForeignPages(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	for _, test := range []struct{ what, method, path, host, site string }{
		{"a form on any page", http.MethodPost, "/v1/cluster/nodes/n2/replace", "", "cross-site"},
		{"a form on a page beside it", http.MethodPost, "/v1/cluster/leader", "", "same-site"},
		{"an image on any page", http.MethodGet, "/v1/snapshot", "", "cross-site"},
		{"a rebound name", http.MethodGet, "/v1/snapshot", "rebound.example", "same-origin"},
		{"a rebound name, written", http.MethodPost, "/v1/cluster/nodes/n2/replace", "rebound.example", "same-origin"},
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
