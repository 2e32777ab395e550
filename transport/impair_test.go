package transport

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"

	"github.com/quic-go/quic-go"
)

// allNodes are the nodes of a lab.
var allNodes = []cluster.NodeID{"n1", "n2", "n3"}

func TestPartitionCutsOffNamedPeers(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		n1 := lab.start("n1", Config{Faulty: true, Nodes: allNodes})
		n1.Serve(&stub{propose: echo})
		callers := map[string]*Replica{}
		for _, name := range []string{"n2", "n3", "fe1"} {
			callers[name] = lab.start(name, Config{}).Peer("n1")
		}
		try := func(name string) error {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			_, err := callers[name].Propose(ctx, []byte("x"))
			return err
		}
		for _, test := range []struct {
			peers     []string
			direction cluster.Direction
			cut       string
		}{
			{[]string{"n2", "n3"}, cluster.BothWays, "n2 n3"},
			{[]string{cluster.FrontEnds}, cluster.BothWays, "fe1"},
			{nil, cluster.Incoming, "n2 n3 fe1"},
			{[]string{"n3"}, cluster.Outgoing, "n3"},
		} {
			for name := range callers {
				if err := try(name); err != nil {
					t.Errorf("%s, before: %v", name, err)
				}
			}
			fault := cluster.Fault{Kind: cluster.Partition, Peers: test.peers, Direction: test.direction, Lasts: 5 * time.Second}
			if err := n1.Impair(t.Context(), fault); err != nil {
				t.Fatal(err)
			}
			for name := range callers {
				if err := try(name); (err != nil) != strings.Contains(test.cut, name) {
					t.Errorf("%s cut off by %+v: %v", name, fault, err)
				}
			}
			time.Sleep(5 * time.Second)
			synctest.Wait()
		}
	})
}

// TestConnectionOutlastsShortPartition shows that QUIC retransmits the packets that a partition has dropped.
func TestConnectionOutlastsShortPartition(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		n1 := lab.start("n1", Config{Faulty: true, Nodes: allNodes})
		n1.Serve(&stub{propose: echo})
		replica := lab.start("fe1", Config{}).Peer("n1")
		if _, err := replica.Propose(t.Context(), []byte("x")); err != nil {
			t.Fatal(err)
		}
		first := replica.connector.current
		if err := n1.Impair(t.Context(), cluster.Fault{Kind: cluster.Partition, Lasts: time.Second}); err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		_, err := replica.Propose(t.Context(), []byte("y"))
		if took := time.Since(begin); err != nil || took < time.Second || took > 1500*time.Millisecond {
			t.Errorf("%v after %v", err, took)
		}
		if replica.connector.current != first {
			t.Error("the connection was lost")
		}
	})
}

func TestLatency(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		n1 := lab.start("n1", Config{Faulty: true, Nodes: allNodes})
		n1.Serve(&stub{propose: echo})
		replica, peer := lab.start("fe1", Config{}).Peer("n1"), lab.start("n2", Config{}).Peer("n1")
		roundTrip := func(replica *Replica) time.Duration {
			begin := time.Now()
			if _, err := replica.Propose(t.Context(), []byte("x")); err != nil {
				t.Fatal(err)
			}
			return time.Since(begin)
		}
		roundTrip(replica)
		roundTrip(peer)
		const delay = 40 * time.Millisecond
		if err := n1.Impair(t.Context(), cluster.Fault{Kind: cluster.Latency, Delay: delay, Peers: []string{cluster.FrontEnds}}); err != nil {
			t.Fatal(err)
		}
		if slow, quick := roundTrip(replica), roundTrip(peer); slow != 2*delay || quick != 0 {
			t.Errorf("round trips of %v and %v, want %v and 0", slow, quick, 2*delay)
		}
		n1.Heal()
		if quick := roundTrip(replica); quick != 0 {
			t.Errorf("healed, and a round trip takes %v", quick)
		}
	})
}

// isolation cuts a node off from everybody, including the front end that injects it.
var isolation = cluster.Fault{Kind: cluster.Partition, Lasts: time.Minute}

// startImpairable starts n1, which calls beforeResponse between injecting a fault and confirming it.
func (l *lab) startImpairable(beforeResponse func()) *Endpoint {
	n1 := l.start("n1", Config{Faulty: true, Nodes: allNodes})
	n1.Serve(&stub{propose: echo, inject: func(ctx context.Context, fault cluster.Fault) error {
		defer beforeResponse()
		return n1.Impair(ctx, fault)
	}})
	return n1
}

// responds reports whether a single call of replica succeeds within a second.
func responds(t *testing.T, replica *Replica) bool {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := replica.Propose(ctx, []byte("x"))
	return err == nil
}

func TestFaultIsConfirmedAndInForce(t *testing.T) {
	for name, beforeResponse := range map[string]func(*lab){
		"the node responds immediately": func(*lab) {},
		"the node stalls":               func(*lab) { time.Sleep(5 * time.Second) },
		"the response is lost": func(lab *lab) {
			lab.network.Partition([]string{"n1"}, []string{"fe1", "fe1:1"})
			time.AfterFunc(400*time.Millisecond, lab.network.Heal)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(t *testing.T, lab *lab) {
				lab.startImpairable(func() { beforeResponse(lab) })
				fe1, ports := lab.startOn("fe1", "fe1", Config{})
				replica := fe1.Peer("n1")

				if err := replica.Inject(t.Context(), isolation); err != nil {
					t.Fatalf("the partition was not confirmed: %v", err)
				}
				if responds(t, replica) {
					t.Error("n1 responds after it has confirmed the partition")
				}
				if open := ports.open.Load(); open != 0 {
					t.Errorf("%d additional ports are still open", open)
				}
			})
		})
	}
}

func TestReusedControlPortIsCutOff(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		lab.startImpairable(func() {})
		fe1, _ := lab.startOn("fe1", "fe1", Config{})
		if err := fe1.Peer("n1").Inject(t.Context(), isolation); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()

		successor, _ := lab.startOn("fe1:1", "fe1", Config{})
		if responds(t, successor.Peer("n1")) {
			t.Error("the port of the closed control connection bypasses the partition")
		}
	})
}

func TestHealBeforeTheConfirmation(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		n1 := lab.startImpairable(func() { time.Sleep(time.Second) })
		fe1, _ := lab.startOn("fe1", "fe1", Config{})
		replica := fe1.Peer("n1")
		time.AfterFunc(time.Second/2, n1.Heal)

		if err := replica.Inject(t.Context(), isolation); err != nil {
			t.Fatal(err)
		}
		if !responds(t, replica) {
			t.Error("n1 is cut off by a partition that was healed")
		}
	})
}

// The front end's socket cannot open another port.
func TestInjectionWithoutAControlConnection(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		replica := lab.start("fe1", Config{}).Peer("n1")
		lab.startImpairable(func() {})

		if err := replica.Inject(t.Context(), isolation); err != nil {
			t.Fatalf("the partition was not confirmed: %v", err)
		}
		if responds(t, replica) {
			t.Error("n1 responds after it has confirmed the partition")
		}
	})
}

// injectOnly is a Gate that admits only Inject, like that of a mute node.
type injectOnly struct{ *stub }

func (injectOnly) Admit(_ context.Context, procedure string) error {
	if procedure != InjectProcedure {
		return badRequest("%s is not admitted", procedure)
	}
	return nil
}

func TestGateSeesANetworkFaultAsInject(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		n1 := lab.start("n1", Config{Faulty: true, Nodes: allNodes})
		n1.ServeGate(injectOnly{&stub{inject: n1.Impair}})
		fe1, _ := lab.startOn("fe1", "fe1", Config{})
		if err := fe1.Peer("n1").Inject(t.Context(), isolation); err != nil {
			t.Error(err)
		}
	})
}

func TestInvalidNetworkFaults(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		partition := cluster.Fault{Kind: cluster.Partition, Lasts: time.Second}
		sound := lab.start("n1", Config{Nodes: allNodes})
		if err := sound.Impair(t.Context(), partition); err == nil || !strings.Contains(err.Error(), "not started for drills") {
			t.Errorf("a server that is in no drill: %v", err)
		}
		sound.Heal()
		n2 := lab.start("n2", Config{Faulty: true, Nodes: allNodes})
		for peer, want := range map[string]string{"n2": "the node itself", "n4": "there is no node n4", "fe1": "there is no node fe1"} {
			partition.Peers = []string{"n1", peer}
			if err := n2.Impair(t.Context(), partition); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", peer, err, want)
			}
		}
	})
}

// TestFaultySocketKeepsBatches shows that quic-go can read and write batches of datagrams over a
// socket with a network that can be faulty, and that large entries cross it.
func TestFaultySocketKeepsBatches(t *testing.T) {
	node := start(t, "n1", Config{Faulty: true, Nodes: allNodes, Resolve: func(cluster.NodeID) (string, bool) { return "127.0.0.1:9", true }})
	if _, ok := node.transport.Conn.(quic.OOBCapablePacketConn); !ok && runtime.GOOS == "linux" {
		t.Errorf("%T is slower than a plain socket", node.transport.Conn)
	}
	node.Serve(&stub{propose: echo})
	replica := start(t, "fe1", Config{}).Replica(node.Addr().String())
	entry := make([]byte, 500_000)
	for range 20 {
		if reply, err := replica.Propose(t.Context(), entry); err != nil || len(reply.Results) != len(entry) {
			t.Fatal(err)
		}
	}
	if err := node.Impair(t.Context(), cluster.Fault{Kind: cluster.Latency, Delay: 5 * time.Millisecond, Jitter: 5 * time.Millisecond}); err != nil {
		t.Fatal(err)
	}
	for range 20 { // reordering must lose nothing
		if reply, err := replica.Propose(t.Context(), entry); err != nil || len(reply.Results) != len(entry) {
			t.Fatal(err)
		}
	}
	if err := node.Impair(t.Context(), cluster.Fault{Kind: cluster.Partition, Lasts: cluster.MaxFaultLasts}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	_, err := replica.Propose(ctx, []byte("x"))
	kind(t, err, cluster.UnknownOutcome)
}
