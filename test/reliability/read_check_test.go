//go:build linux

package reliability

import (
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/internal/harness"
	"dems/transport"
)

// BenchmarkCheckStall stores a million tickets, and reports the slowest booking of one customer while the nodes keep
// checking the most expensive reads. It triggers the checks with hints, a front end's claims that a node has returned a wrong
// result, which are false here. It also reports the slowest booking without checks, and the peak memory of a node.
//
//	go test ./test/reliability -run '^$' -bench CheckStall -benchtime 1x
func BenchmarkCheckStall(b *testing.B) {
	b.Setenv("DEMSD_SNAPSHOT_INTERVAL", "1h") // a Raft snapshot has its own cost
	c := newBenchCluster(b)
	c.store(1_000_000)
	other := c.addEvent("other", 1)
	nodes := c.dialNodes()
	c.takePeakMemory() // resets the peak

	search := &cluster.TicketSearch{By: dems.UserID{City: c.city, Role: dems.Manager, Number: 1}, Name: "Nobody", Words: "nobody"}
	for _, phase := range []struct {
		name string
		read *cluster.Read
	}{
		{name: "quiet"},
		{"search", &cluster.Read{Kind: cluster.QueryRead, Query: cluster.Query{Kind: cluster.TicketQuery, Search: search}}},
		{"export", &cluster.Read{Kind: cluster.ExportRead}},
	} {
		stop := c.keepBooking(other)
		for began := time.Now(); time.Since(began) < 20*time.Second; time.Sleep(100 * time.Millisecond) {
			if phase.read == nil {
				continue
			}
			hint := cluster.Hint{Suspect: cluster.Incarnation{Node: "n3", Number: 1}, Read: *phase.read}
			for _, node := range nodes {
				harness.MustSucceed(b, node.Hint(b.Context(), hint))
			}
		}
		b.ReportMetric(stop().Seconds()*1000, phase.name+"-slowest-ms")
	}
	b.ReportMetric(c.takePeakMemory(), "MiB")

	if log := harness.Tail(filepath.Join(c.folder, "n1", "log")); !strings.Contains(log, "a check has not confirmed") {
		b.Errorf("n1 has finished no check:\n%s", log)
	}
}

// dialNodes connects to the nodes with the certificate of the front end.
func (c *benchCluster) dialNodes() (nodes []*transport.Replica) {
	credentials, err := transport.LoadCredentials(filepath.Join(c.folder, "pki"), transport.RoleFrontEnd, "fe1")
	harness.MustSucceed(c.b, err)
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	harness.MustSucceed(c.b, err)
	endpoint, err := transport.Listen(transport.Config{Credentials: credentials, PacketConn: socket})
	harness.MustSucceed(c.b, err)
	c.b.Cleanup(func() { _ = endpoint.Close() })

	registry, err := c.api.Registry(c.b.Context())
	harness.MustSucceed(c.b, err)
	for _, node := range registry.Nodes {
		nodes = append(nodes, endpoint.Replica(node.Address))
	}
	return nodes
}
