package cluster_test

import (
	"strings"
	"testing"
	"time"

	"dems/cluster"
)

func TestFaultNames(t *testing.T) {
	kinds, directions := []string{cluster.NoFault.String()}, []string{}
	for i, kind := range cluster.FaultKinds() {
		if kind != cluster.NoFault+cluster.FaultKind(i)+1 {
			t.Errorf("kind %d has place %d", kind, i)
		}
		kinds = append(kinds, kind.String())
	}
	for direction := cluster.BothWays; direction <= cluster.Outgoing; direction++ {
		directions = append(directions, direction.String())
	}
	for _, test := range []struct {
		got  []string
		want string
	}{
		{kinds, "none wrong-results wrong-state slow mute partition latency bug"},
		{directions, "both incoming outgoing"},
		{[]string{(cluster.Bug + 1).String(), cluster.FaultKind(255).String(), (cluster.Outgoing + 1).String()}, "unknown unknown unknown"},
	} {
		if got := strings.Join(test.got, " "); got != test.want {
			t.Errorf("%s; want %s", got, test.want)
		}
	}
}

func TestParseFaultKind(t *testing.T) {
	for _, kind := range cluster.FaultKinds() {
		if parsed, ok := cluster.ParseFaultKind(kind.String()); !ok || parsed != kind {
			t.Errorf("%s is read as %s, %t", kind, parsed, ok)
		}
	}
	for _, name := range []string{"", "none", "unknown", "Slow", "slow ", "wrong"} {
		if parsed, ok := cluster.ParseFaultKind(name); ok || parsed != cluster.NoFault {
			t.Errorf("%q is read as %s", name, parsed)
		}
	}
}

func TestParseDirection(t *testing.T) {
	for direction := cluster.BothWays; direction <= cluster.Outgoing; direction++ {
		if parsed, ok := cluster.ParseDirection(direction.String()); !ok || parsed != direction {
			t.Errorf("%s is read as %s, %t", direction, parsed, ok)
		}
	}
	for _, name := range []string{"", "unknown", "Both", "in"} {
		if parsed, ok := cluster.ParseDirection(name); ok || parsed != cluster.BothWays {
			t.Errorf("%q is read as %s", name, parsed)
		}
	}
}

func TestFaultCheck(t *testing.T) {
	peers := func(names ...string) cluster.Fault {
		return cluster.Fault{Kind: cluster.Partition, Lasts: time.Second, Peers: names}
	}
	many := make([]string, cluster.MaxFaultPeers+1)
	for i := range many {
		many[i] = "n" + strings.Repeat("0", i)
	}
	for _, test := range []struct {
		fault cluster.Fault
		want  string // a substring of the error message
	}{
		{cluster.Fault{}, ""},
		{cluster.Fault{Kind: cluster.WrongResults}, ""},
		{cluster.Fault{Kind: cluster.WrongResults, Requests: cluster.MaxFaultRequests}, ""},
		{cluster.Fault{Kind: cluster.Mute, Requests: 3}, ""},
		{cluster.Fault{Kind: cluster.Slow, Delay: cluster.MaxFaultDelay}, ""},
		{cluster.Fault{Kind: cluster.Slow, Delay: time.Millisecond, Requests: 1}, ""},
		{cluster.Fault{Kind: cluster.Bug + 1}, "wrong-state, slow, mute, partition, latency or bug."},
		{cluster.Fault{Kind: cluster.Mute, Requests: -1}, "requests"},
		{cluster.Fault{Kind: cluster.Mute, Requests: cluster.MaxFaultRequests + 1}, "requests"},
		{cluster.Fault{Kind: cluster.WrongState, Requests: 1}, "takes no number of requests"},
		{cluster.Fault{Kind: cluster.Slow}, "milliseconds from 1 to 10000"},
		{cluster.Fault{Kind: cluster.Slow, Delay: -1}, "milliseconds"},
		{cluster.Fault{Kind: cluster.Slow, Delay: cluster.MaxFaultDelay + 1}, "milliseconds"},
		{cluster.Fault{Kind: cluster.Mute, Delay: 1}, "Only a slow node"},

		{cluster.Fault{Kind: cluster.Partition, Lasts: cluster.MaxFaultLasts}, ""},
		{peers("n1", "n3", cluster.FrontEnds), ""},
		{peers(many[:cluster.MaxFaultPeers]...), ""},
		{cluster.Fault{Kind: cluster.Partition, Lasts: time.Millisecond, Direction: cluster.Outgoing}, ""},
		{cluster.Fault{Kind: cluster.Latency, Delay: cluster.MaxFaultDelay}, ""},
		{cluster.Fault{Kind: cluster.Latency, Delay: time.Second, Jitter: cluster.MaxFaultDelay - time.Second, Lasts: time.Second, Peers: []string{"n1"}}, ""},
		{cluster.Fault{Kind: cluster.Partition}, "needs how long it lasts"},
		{cluster.Fault{Kind: cluster.Partition, Lasts: -1}, "needs how long it lasts"},
		{cluster.Fault{Kind: cluster.Partition, Lasts: cluster.MaxFaultLasts + 1}, "from 1 to 600000 milliseconds"},
		{cluster.Fault{Kind: cluster.Partition, Lasts: 1, Delay: 1}, "Only a slow node and latency"},
		{cluster.Fault{Kind: cluster.Partition, Lasts: 1, Jitter: 1}, "Only latency takes a jitter"},
		{cluster.Fault{Kind: cluster.Partition, Lasts: 1, Requests: 1}, "not after a number of requests"},
		{cluster.Fault{Kind: cluster.Partition, Lasts: 1, Direction: cluster.Outgoing + 1}, "The direction is"},
		{cluster.Fault{Kind: cluster.Latency}, "Latency needs milliseconds from 1 to 10000"},
		{cluster.Fault{Kind: cluster.Latency, Delay: cluster.MaxFaultDelay + 1}, "Latency needs milliseconds"},
		{cluster.Fault{Kind: cluster.Latency, Delay: 1, Jitter: -1}, "Delay and jitter"},
		{cluster.Fault{Kind: cluster.Latency, Delay: 1, Jitter: cluster.MaxFaultDelay}, "Delay and jitter"},
		{cluster.Fault{Kind: cluster.Latency, Delay: 1, Jitter: 1<<63 - 1}, "Delay and jitter"},
		{cluster.Fault{Kind: cluster.Latency, Delay: 1, Lasts: -1}, "Latency lasts"},
		{cluster.Fault{Kind: cluster.Latency, Delay: 1, Lasts: cluster.MaxFaultLasts + 1}, "Latency lasts"},
		{peers(many...), "At most 16 peers"},
		{peers("n1", "n2", "n1"), "n1 is listed twice"},
		{peers("n1", ""), `"" is neither`},
		{peers("10.0.0.1:7000"), "is neither"},
		{cluster.Fault{Kind: cluster.Mute, Peers: []string{"n1"}}, "Only partition and latency"},
		{cluster.Fault{Kind: cluster.Slow, Delay: 1, Lasts: 1}, "Only partition and latency"},
		{cluster.Fault{Kind: cluster.Slow, Delay: 1, Jitter: 1}, "Only partition and latency"},
		{cluster.Fault{Direction: cluster.Incoming}, "Only partition and latency"},
	} {
		if got := test.fault.Check(); (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("%+v: %q, want %q", test.fault, got, test.want)
		}
	}
}
