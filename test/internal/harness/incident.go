//go:build linux

package harness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"
)

// Incident is an element of GET /v1/incidents.
type Incident struct {
	Sequence    uint64
	Time        time.Time
	Kind        string
	Node        string
	Incarnation uint64
	By          string
	Index       uint64
	Expected    string
	Answered    string
	Detail      string
}

// String returns the kind, the node with its incarnation, and the reporters.
func (i Incident) String() string {
	return fmt.Sprintf("%d %s %s %s/%d by %s: %s", i.Sequence, i.Time.Format("15:04:05.000"), i.Kind, i.Node, i.Incarnation, i.By, i.Detail)
}

// Incidents returns the incidents from a log index on.
func (c *Cluster) Incidents(from uint64) ([]Incident, error) {
	var answer struct{ Incidents []Incident }
	err := c.Decode(fmt.Sprintf("/v1/incidents?from=%d", from), &answer)
	return answer.Incidents, err
}

// Sequence returns a log index that precedes every later incident.
func (c *Cluster) Sequence() uint64 {
	c.T.Helper()
	var last uint64
	Eventually(c.T, 20*time.Second, "the incidents so far", func() error {
		all, err := c.Incidents(0)
		if len(all) > 0 {
			last = all[len(all)-1].Sequence
		}
		return err
	})
	return last
}

// WaitIncident waits for an incident of one kind about a node after a sequence, and returns the
// first.
func (c *Cluster) WaitIncident(kind, node string, after uint64, within time.Duration) Incident {
	c.T.Helper()
	var found Incident
	Eventually(c.T, within, fmt.Sprintf("incident %s of %s after %d", kind, node, after), func() error {
		all, err := c.Incidents(after + 1)
		at := slices.IndexFunc(all, func(i Incident) bool { return i.Kind == kind && i.Node == node })
		if at >= 0 {
			found = all[at]
			return nil
		}
		return errors.Join(err, fmt.Errorf("incidents %v", all))
	})
	return found
}

// Accusations returns the incidents that hold a node to be wrong.
func Accusations(all []Incident) []Incident {
	return slices.DeleteFunc(slices.Clone(all), func(i Incident) bool {
		return !slices.Contains([]string{"accusation", "verdict", "conviction", "removal", "readdition", "quarantine", "no-majority"}, i.Kind)
	})
}

// ExpectNoAccusations checks that no node was accused, convicted or replaced.
func (c *Cluster) ExpectNoAccusations() {
	c.T.Helper()
	status := c.WaitEqual(30 * time.Second)
	for _, n := range status.Nodes {
		if n.Incarnation != 1 {
			c.T.Errorf("%s is correct and has incarnation %d", n.ID, n.Incarnation)
		}
	}
	all, err := c.Incidents(0)
	if err != nil {
		c.T.Error(err)
	}
	for _, i := range Accusations(all) {
		c.T.Errorf("all nodes are correct, but: %v", i)
	}
}

// Send sends a request with a JSON body, or without one, and returns the status and body of the
// answer.
func (c *Cluster) Send(method, path string, body any) (int, []byte, error) {
	var data []byte
	if body != nil {
		var err error
		if data, err = json.Marshal(body); err != nil {
			return 0, nil, err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), AttemptDeadline)
	defer cancel()
	return roundTrip(ctx, c.Client, method, c.URL+path, nil, data)
}

// MustSend sends a request that has to succeed.
func (c *Cluster) MustSend(method, path string, body any) {
	c.T.Helper()
	if err := c.trySend(method, path, body); err != nil {
		c.T.Fatalf("%s %s %v: %v", method, path, body, err)
	}
}

// trySend sends a request. If it is rejected, the error contains the status and the body of the response.
func (c *Cluster) trySend(method, path string, body any) error {
	status, answer, err := c.Send(method, path, body)
	if err == nil && status >= 300 {
		return fmt.Errorf("status %d, %s", status, answer)
	}
	return err
}

// Fault injects a fault into a node and returns the time of the injection.
func (c *Cluster) Fault(node, kind string, more ...map[string]any) time.Time {
	c.T.Helper()
	body := map[string]any{"node": node, "kind": kind}
	for _, fields := range more {
		maps.Copy(body, fields)
	}
	begin := time.Now()
	c.MustSend(http.MethodPost, "/v1/faults", body)
	return begin
}

// Replace requests the replacement of a node.
func (c *Cluster) Replace(node string) {
	c.T.Helper()
	Eventually(c.T, 30*time.Second, "replacing "+node, func() error {
		return c.trySend(http.MethodPost, "/v1/cluster/nodes/"+node+"/replace", nil)
	})
}

// Lead transfers leadership to a node, unless it leads already. It retries, because the cluster rejects a transfer to a
// node that lags, as any node may on a busy machine.
func (c *Cluster) Lead(node string) {
	c.T.Helper()
	Eventually(c.T, 30*time.Second, "transferring leadership to "+node, func() error {
		if status, err := c.ClusterStatus(); err == nil && status.Leader == node {
			return nil
		}
		return c.trySend(http.MethodPost, "/v1/cluster/leader", map[string]any{"to": node})
	})
}
