package lifecycle

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/stored/memberfile"
	"dems/node"
	"dems/node/offline"
	"dems/test/internal/story"
	"dems/transport"
)

// These tests cover the problem two_clusters. An operator gives up some servers and restores a backup elsewhere. If the
// old servers return, two clusters (the "sides") sell the same seats. Both have to report which servers to stop.

// alarm returns the detail of the problem two_clusters, or "".
func (s *scenario) alarm() string {
	s.t.Helper()
	status := s.core.Status(s.t.Context())
	// The problem has addresses, so it must not be among the nodes' problems, which /readyz shows to anybody.
	for _, n := range status.Nodes {
		if n.Problems.Has(cluster.TwoClusters) {
			s.t.Errorf("anybody can read the addresses in the problems of %s", n.ID)
		}
	}
	for _, problem := range status.Problems.All() {
		if problem.Code == cluster.TwoClusters {
			return problem.Detail
		}
	}
	return ""
}

// awaitAlarm expects all sides to name the servers toStop within a minute. With "", the alarm has to end.
func awaitAlarm(toStop string, sides ...*scenario) {
	deadline := time.Now().Add(time.Minute)
	for _, s := range sides {
		s.t.Helper()
		for got := s.alarm(); got != toStop && !strings.HasPrefix(got, "The servers at "+toStop+" were"); got = s.alarm() {
			if time.Now().After(deadline) {
				s.t.Fatalf("the alarm is %q, want one for %q", got, toStop)
			}
			time.Sleep(time.Second)
		}
	}
}

// expectNoAlarm watches all sides for 16 s. Nodes search for a second cluster every 5 s, and report it after two
// rounds, so that leaves one round to spare.
func expectNoAlarm(sides ...*scenario) {
	for range 8 {
		time.Sleep(2 * time.Second)
		for _, s := range sides {
			s.t.Helper()
			if got := s.alarm(); got != "" {
				s.t.Fatal(got)
			}
		}
	}
}

const withMembers = true // for membersFile

// membersFile returns a path for --members-file, in which a node records its peers outside the data directory. With
// isRecorded, the file has what n1 would have recorded. Otherwise it doesn't exist.
func (s *scenario) membersFile(isRecorded bool) string {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "members.json")
	if isRecorded {
		if err := memberfile.Of("n1", new(s.Status("n2").Topology)).Write(path); err != nil {
			s.t.Fatal(err)
		}
	}
	return path
}

// restoreAsSingleNode restores saved as a second cluster, whose only node is an n1 at address, with the members file at path.
func (s *scenario) restoreAsSingleNode(saved []byte, address, path string) *scenario {
	s.t.Helper()
	machine, _, _ := strings.Cut(address, ":")
	alone := &scenario{t: s.t, booked: s.booked}
	alone.Cluster = &story.Cluster{Cluster: s.Beside("alone-"+machine, func(c *node.Config) { c.MembersFile = path }), Log: s.Log}
	alone.Forget("n2")
	alone.Forget("n3")
	alone.Place("n1", address)
	alone.Reconfigure("n1")
	if _, err := offline.Restore(s.t.Context(), bytes.NewReader(saved), nil, alone.Dir("n1")); err != nil {
		s.t.Fatal(err)
	}
	alone.StartNode("n1")
	alone.WaitLeader()
	alone.core = alone.Core("fe-" + machine)
	alone.book(alone.core)
	return alone
}

func (s *scenario) revoke(subjects ...string) {
	s.t.Helper()
	time.Sleep(2 * time.Second) // a revocation covers only certificates that were issued before it
	for _, subject := range subjects {
		if _, err := s.core.Revoke(s.t.Context(), cluster.Revocation{Subject: subject, Before: time.Now()}); err != nil {
			s.t.Fatal(err)
		}
	}
}

// n1 and n3 fail, and the operator restores n1 as a single node. Then n3 returns, and forms a majority with n2.
func TestReturningPairRaisesTheAlarmOnBothSides(t *testing.T) {
	for name, c := range map[string]struct {
		address    string // of the restored n1
		isRecorded bool   // its members file lists n2 and n3
		isRevoked  bool   // it has revoked their certificates
	}{
		"they dial it":                  {address: "n1:7000"},
		"they dial it, and are revoked": {address: "n1:7000", isRevoked: true},
		"it has moved, but knows them":  {address: "elsewhere:7000", isRecorded: true, isRevoked: true},
	} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, nil, func(s *scenario) {
				saved := s.takeBackup()
				s.KillNode("n1")
				s.KillNode("n3")
				alone := s.restoreAsSingleNode(saved, c.address, s.membersFile(c.isRecorded))
				if c.isRevoked {
					alone.revoke("node/n2", "node/n3")
				}
				expectNoAlarm(alone) // n2 alone has no majority, so it sells nothing

				s.StartNode("n3")
				awaitAlarm("n2:7000 and n3:7000", s, alone)
				s.book(s.core) // the alarm stops neither cluster
				alone.book(alone.core)

				s.KillNode("n2")
				awaitAlarm("", alone)
			})
		})
	}
}

// The original n1 still responds when its clone first starts, so the clone knows that the restore is only for practice.
func TestRehearsalOnACloneRaisesNoAlarm(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		rehearsal := s.restoreAsSingleNode(s.takeBackup(), "rehearsal:7000", s.membersFile(withMembers))
		expectNoAlarm(s, rehearsal)

		s.KillNode("n1") // now the clone's original looks as if it were given up
		time.Sleep(10 * time.Second)
		expectNoAlarm(s, rehearsal)
	})
}

// All three servers fail, as in the outage of a data centre. A clone of n1 is restored elsewhere, and is later restored
// from its own backup. The alarm must still show the index of the first backup, where the two clusters diverged.
func TestReturningZoneRaisesTheAlarm(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		saved, path := s.takeBackup(), s.membersFile(withMembers)
		for _, id := range s.IDs() {
			s.KillNode(id)
		}
		alone := s.restoreAsSingleNode(saved, "elsewhere:7000", path)
		parted := alone.Status("n1").Backup.Index
		time.Sleep(5 * time.Second)
		saved, s.booked = alone.takeBackup(), alone.booked
		alone.KillNode("n1")

		for _, id := range s.IDs() {
			s.StartNode(id)
		}
		s.WaitLeader()
		again := s.restoreAsSingleNode(saved, "again:7000", path)
		awaitAlarm("n2:7000 and n3:7000", again) // the previous peers in its members file
		awaitAlarm("n1:7000 and n2:7000 and n3:7000", s)
		for _, side := range []*scenario{s, again} {
			if got := side.alarm(); !strings.Contains(got, fmt.Sprintf("seq above %d.", parted)) {
				t.Errorf("the sides have parted at %d, and the alarm is %q", parted, got)
			}
		}
	})
}

// pretender is a fake node that implements only Status.
type pretender struct {
	transport.Handler
	status cluster.NodeStatus
}

func (p pretender) Status(context.Context) (cluster.NodeStatus, error) { return p.status, nil }

// n9 claims to lead a larger version of this cluster, which makes n1 look like the server to stop. Once n9's
// certificate is revoked, the alarm must point to n9 instead.
func TestRevokedServerCannotBlameTheCluster(t *testing.T) {
	runWithNodes(t, 1, nil, func(s *scenario) {
		status := s.Status("n1")
		status.ID, status.Leader = "n9", "n9"
		status.Topology.Sites = append(slices.Clone(status.Topology.Sites),
			cluster.Site{Node: "n9", Phase: cluster.Joined, Address: "n9:7000", First: "n9:7000"})
		liar := s.Endpoint(transport.RoleNode, "n9")
		defer liar.Close()
		liar.Serve(pretender{status: status})

		// n1 checks the unknown nodes that connect to it.
		dialled := liar.Replica(s.Address("n1"))
		defer dialled.Close()
		dialled.Expect(status.Topology.Cluster)
		if _, err := dialled.Status(s.t.Context()); err != nil {
			t.Fatal(err)
		}
		awaitAlarm("n1:7000", s)

		s.revoke("node/n9")
		awaitAlarm("n9:7000", s)
	})
}

// n1 is rolled back to when it was the only node, so it runs as a cluster of its own beside n2 and n3.
func TestFounderFromBeforeTheJoinsRaisesTheAlarm(t *testing.T) {
	runWithNodes(t, 1, nil, func(s *scenario) {
		earlier := &scenario{t: s.t, Cluster: s.Copy("earlier"), booked: s.booked}
		s.add("n2")
		s.add("n3")
		s.KillNode("n1")
		s.book(s.core)
		s.core = s.Core("fe2")

		earlier.Place("n1", "n1:7000")
		earlier.Reconfigure("n1")
		earlier.StartNode("n1")
		awaitAlarm("n1:7000", s)
		s.book(s.core)
	})
}

func TestFalseAlarmStopsNothing(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		liar := s.Endpoint(transport.RoleNode, "n9")
		defer liar.Close()

		stop := s.keepBooking()
		for _, id := range s.IDs() {
			told := liar.Visit(s.Address(id))
			defer told.Close()
			if err := told.Alarm(s.t.Context(), transport.Alarm{IsGivenUp: true}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * time.Second)
		if !strings.Contains(s.alarm(), "n9:7000, which reported this") {
			t.Errorf("the alarm is %q", s.alarm())
		}
		s.awaitHealth()
		stop()

		awaitAlarm("", s)                                                   // an alarm expires unless it is repeated
		if s.Replica("n1").Alarm(s.t.Context(), transport.Alarm{}) == nil { // this client has a front end's certificate
			t.Error("a front end has raised an alarm")
		}
	})
}

// All nodes move at once, and can't find each other. Introduce tells them the new addresses, in memory only, so that
// they can elect a leader and record the moves.
func TestIntroducedNodesRecordTheirNewAddresses(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		var all []transport.NodeAddress
		for _, id := range s.IDs() {
			s.KillNode(id)
			all = append(all, transport.NodeAddress{Node: id, Address: "new-" + string(id) + ":7000"})
		}
		for _, each := range all {
			s.Place(each.Node, each.Address)
			s.StartNode(each.Node)
		}
		time.Sleep(5 * time.Second)

		operator := s.Endpoint(transport.RoleNode, "n9") // Introduce needs a node's certificate
		defer operator.Close()
		for _, each := range all {
			told := operator.Replica(each.Address)
			defer told.Close()
			if err := told.Introduce(s.t.Context(), all); err != nil {
				t.Fatal(err)
			}
		}

		s.core = s.Core("fe2")
		for _, each := range all {
			s.Eventually("the move is recorded", func(context.Context) error { return s.tryChange(putNode(each.Node, each.Address)) })
		}
		s.restartAll() // they forget the introduction
		s.expectServiceWithout("n3")
	})
}

// The node can't reach itself at its public address, so it accepts that address only once its own --peers has it.
func TestSoleNodeMovesBehindARouter(t *testing.T) {
	runWithNodes(t, 1, nil, func(s *scenario) {
		const outside = "router:7000" // forwards nothing from inside
		s.expectRejected(putNode("n1", outside), dems.UnsafeChange, "To move that node")

		s.StopNode("n1")
		s.SetPeers("n1", map[cluster.NodeID]string{"n1": outside})
		s.StartNode("n1")
		s.awaitHealth()
		s.change(putNode("n1", outside))
	})
}
