package transport

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/access"
	"dems/cluster"

	"github.com/quic-go/quic-go"
)

var (
	ourCluster, theirCluster = cluster.ID{1}, cluster.ID{15: 1}

	testSites   = []cluster.Site{{Node: "n1", Phase: cluster.Leaving, Address: "b:2", First: "a:1"}}
	testChanges = []cluster.Change{
		{Kind: cluster.Raise, Time: testStatus.Time, Level: cluster.Level2, Cluster: ourCluster, Sites: testSites},
		{Kind: cluster.PutNode, Time: testStatus.Time, Node: "n4", Address: "n4:7000"},
		{Kind: cluster.RemoveNode, Time: testStatus.Time, Node: "n4", By: "alice"},
		{Kind: cluster.PutCity, Time: testStatus.Time, City: dems.NamedCity{City: dems.City{'V', 'A', 'N'}, Name: "V"}},
	}
	extendedVotes   = []cluster.Vote{{Node: "n1", Index: 9, Topology: 7}}
	extendedAnswers = cluster.QueryReply{Node: "n1", Topology: 7, Answers: []cluster.Answer{{Result: []byte("x")}}}
	registryQuery   = cluster.QueryBatch{Queries: []cluster.Query{{Kind: cluster.RegistryQuery}}}
)

func extendedStatus() cluster.NodeStatus {
	status := testStatus
	status.ID, status.MaxLevel = "n1", cluster.Floor
	status.Gaps = []string{"MTL.log"}
	status.Older, status.Rechecking = []cluster.FrontEndLevel{{Name: "fe2", Level: cluster.Floor}}, true
	status.Topology = cluster.Topology{
		Level: cluster.Floor, Cluster: ourCluster, Index: 7, Sites: testSites, Cities: "now", FirstCities: "then",
	}
	return status
}

// extendedStub answers with the topology, too.
func extendedStub() *stub {
	return &stub{
		status: func(context.Context) (cluster.NodeStatus, error) { return extendedStatus(), nil },
		query:  func(context.Context, cluster.QueryBatch) (cluster.QueryReply, error) { return extendedAnswers, nil },
		votes:  func(_ context.Context, _ uint64, send func([]cluster.Vote) error) error { return send(extendedVotes) },
	}
}

// startIn starts a node of a cluster, served by extendedStub.
func (l *lab) startIn(name string, id cluster.ID) *Endpoint {
	node := l.start(name, Config{})
	node.SetCluster(id, nil)
	node.Serve(extendedStub())
	return node
}

func TestCallsOfAnotherClusterAreRefused(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		lab.startIn("n1", ourCluster)
		n2 := lab.start("n2", Config{})
		ofNode, ofFrontEnd := n2.Peer("n1"), lab.start("fe1", Config{}).Replica("n1")

		for _, id := range []cluster.ID{{}, theirCluster, ourCluster} {
			n2.SetCluster(id, nil)
			ofFrontEnd.Expect(id)

			for _, replica := range []*Replica{ofNode, ofFrontEnd} {
				_, err := replica.Status(t.Context())
				isRefused := id == theirCluster
				if (err != nil) != isRefused || strings.Contains(Stranger(err), "another cluster") != isRefused {
					t.Errorf("from cluster %s: %v", id, err)
				}
			}
		}
	})
}

func TestNodeWithoutAClusterAnswersNoReadOfOne(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		lab.startIn("n1", cluster.ID{})
		replica := lab.start("fe1", Config{}).Replica("n1")
		replica.Expect(ourCluster)

		_, err := replica.Query(t.Context(), registryQuery)
		kind(t, err, cluster.NotReady)
		if _, err := replica.Status(t.Context()); err != nil {
			t.Errorf("its status: %v", err)
		}
	})
}

func TestRaftStreamsStayInTheCluster(t *testing.T) {
	for name, test := range map[string]struct {
		from, to cluster.ID
		listed   cluster.NodeID
		want     bool
	}{
		"the same cluster":          {ourCluster, ourCluster, "n2", true},
		"another cluster":           {theirCluster, ourCluster, "n2", false},
		"to a node before a raise":  {ourCluster, cluster.ID{}, "n2", true},
		"from a node without an ID": {cluster.ID{}, ourCluster, "n2", false},
		"a node of the flags alone": {ourCluster, ourCluster, "n3", false},
	} {
		inLab(t, func(t *testing.T, lab *lab) {
			n1 := lab.start("n1", Config{})
			n1.SetCluster(test.to, map[cluster.NodeID][]string{test.listed: {string(test.listed)}})
			layer := n1.RaftLayer(1, cluster.BackupID{})
			go func() {
				if accepted, err := layer.Accept(); err == nil {
					accepted.Write([]byte("x"))
				}
			}()

			dialled := dialRaft(t, lab.startIn("n2", test.from).RaftLayer(1, cluster.BackupID{}), "n1.1")
			defer dialled.Close()
			if _, err := dialled.Read(make([]byte, 1)); (err == nil) != test.want {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestPeerIsDialledAtAllItsAddresses(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		n1, n2 := lab.startIn("n1", ourCluster), lab.start("n2", Config{})
		lab.startIn("n3", ourCluster)
		n2.SetCluster(ourCluster, map[cluster.NodeID][]string{"n1": {"nowhere", "n3", "n1"}})

		if status, err := n2.Peer("n1").Status(t.Context()); err != nil || status.ID != "n1" {
			t.Errorf("%q answers, %v", status.ID, err)
		}
		if calling := n1.CallingNodes(); len(calling) != 1 || calling["n2"] != "n2" {
			t.Errorf("n1 is called by %v", calling)
		}
	})
}

// firstReply sends a request and returns the first frame of the answer.
func firstReply(connection *quic.Conn, request []byte) ([]byte, error) {
	stream, err := connection.OpenStream()
	if err != nil {
		return nil, err
	}
	defer stream.CancelRead(streamClosed)

	stream.Write(request)
	stream.Close()
	return readFrame(stream, maxReplyBytes)
}

func TestExtendedRepliesRoundTrip(t *testing.T) {
	_, replica := pair(t, extendedStub())

	status, err := replica.Status(t.Context())
	if err != nil || !reflect.DeepEqual(status, extendedStatus()) {
		t.Errorf("status %+v, %v", status, err)
	}

	answers, err := replica.Query(t.Context(), registryQuery)
	if err != nil || !reflect.DeepEqual(answers, extendedAnswers) {
		t.Errorf("answers %+v, %v", answers, err)
	}

	var votes []cluster.Vote
	err = replica.Votes(t.Context(), 1, func(got []cluster.Vote) error {
		votes = append(votes, got...)
		return nil
	})
	if !slices.Equal(votes, extendedVotes) {
		t.Errorf("votes %+v, %v", votes, err)
	}
}

// changingStub records the changes that it receives. The detail of its reply contains the caller's token and a line
// break.
type changingStub struct {
	stub
	changes chan cluster.Change
}

func (s *changingStub) Change(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	s.changes <- change
	return cluster.Changed{Index: 7, Created: true, Code: dems.UnsafeChange, Detail: access.Bearer(ctx) + "\nmore"}, nil
}

func TestChangeRoundTrip(t *testing.T) {
	node, replica := pair(t, &stub{})
	handler := &changingStub{changes: make(chan cluster.Change, 1)}
	node.Serve(handler)
	want := cluster.Changed{Index: 7, Created: true, Code: dems.UnsafeChange, Detail: oneLine("token\nmore")}
	for _, change := range testChanges {
		changed, err := replica.Change(access.WithBearer(t.Context(), "token"), change)
		if err != nil || changed != want {
			t.Fatalf("got %+v, %v", changed, err)
		}
		if got := <-handler.changes; !reflect.DeepEqual(got, change) {
			t.Errorf("%+v became %+v", change, got)
		}
	}
}

// FuzzExtendedMessages reads its input as the messages that carry a topology or a change.
func FuzzExtendedMessages(f *testing.F) {
	f.Add(write(f, extendedStatus(), statusFields))
	f.Add(write(f, extendedVotes, votesFields))
	f.Add(write(f, extendedAnswers, answersFields))
	f.Add(write(f, cluster.BatchReply{Vote: extendedVotes[0]}, batchReplyFields))
	f.Add(write(f, cluster.Refusef(dems.UnsafeChange, "no"), changedFields))
	for _, change := range testChanges {
		f.Add(write(f, change, cluster.ChangeFields))
	}

	checks := []func(*testing.T, []byte){
		stable(statusFields), strict(votesFields), strict(answersFields),
		strict(batchReplyFields), strict(changedFields), strict(cluster.ChangeFields),
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, check := range checks {
			check(t, data)
		}
	})
}
