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
	"dems/test/internal/story"
	"dems/transport"
)

// alarm returns the detail of the problem two_clusters, or "".
func (s *site) alarm() string {
	s.t.Helper()
	status := s.core.Status(s.t.Context())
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
func awaitAlarm(toStop string, sides ...*site) {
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

// expectNoAlarm watches all sides for two looks at the strangers, and one more.
func expectNoAlarm(sides ...*site) {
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

// membersFile returns the path of a members file. With isRecorded, it is that of n1, and otherwise it does not exist.
func (s *site) membersFile(isRecorded bool) string {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "members.json")
	if isRecorded {
		if err := memberfile.Of("n1", new(s.Status("n2").Topology)).Write(path); err != nil {
			s.t.Fatal(err)
		}
	}
	return path
}

// goAlone starts a sole n1 at address from a backup, with the members file at path.
func (s *site) goAlone(saved []byte, address, path string) *site {
	s.t.Helper()
	machine, _, _ := strings.Cut(address, ":")
	alone := &site{t: s.t, booked: s.booked}
	alone.Cluster = &story.Cluster{Cluster: s.Beside("alone-"+machine, func(c *node.Config) { c.MembersFile = path }), Log: s.Log}
	alone.Forget("n2")
	alone.Forget("n3")
	alone.Place("n1", address)
	alone.Reconfigure("n1")
	if _, err := node.Restore(s.t.Context(), bytes.NewReader(saved), nil, alone.Dir("n1")); err != nil {
		s.t.Fatal(err)
	}
	alone.StartNode("n1")
	alone.WaitLeader()
	alone.core = alone.Core("fe-" + machine)
	alone.book(alone.core)
	return alone
}

func (s *site) revoke(subjects ...string) {
	s.t.Helper()
	time.Sleep(2 * time.Second) // their certificates are older
	for _, subject := range subjects {
		if _, err := s.core.Revoke(s.t.Context(), cluster.Revocation{Subject: subject, Before: time.Now()}); err != nil {
			s.t.Fatal(err)
		}
	}
}

func TestReturningPairRaisesTheAlarmOnBothSides(t *testing.T) {
	for name, c := range map[string]struct {
		address               string
		isRecorded, isRevoked bool
	}{
		"they dial it":                  {address: "n1:7000"},
		"they dial it, and are revoked": {address: "n1:7000", isRevoked: true},
		"it has moved, but knows them":  {address: "elsewhere:7000", isRecorded: true, isRevoked: true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, nil, func(s *site) {
				saved := s.save()
				s.KillNode("n1")
				s.KillNode("n3")
				alone := s.goAlone(saved, c.address, s.membersFile(c.isRecorded))
				if c.isRevoked {
					alone.revoke("node/n2", "node/n3")
				}
				expectNoAlarm(alone) // one of three sells nothing

				s.StartNode("n3")
				awaitAlarm("n2:7000 and n3:7000", s, alone)
				s.book(s.core) // no claim stops a cluster
				alone.book(alone.core)

				s.KillNode("n2")
				awaitAlarm("", alone)
			})
		})
	}
}

func TestRehearsalOnACloneRaisesNoAlarm(t *testing.T) {
	run(t, 3, nil, func(s *site) {
		rehearsal := s.goAlone(s.save(), "rehearsal:7000", s.membersFile(true))
		expectNoAlarm(s, rehearsal)

		s.KillNode("n1") // now the clone's original looks as if it were given up
		time.Sleep(10 * time.Second)
		expectNoAlarm(s, rehearsal)
	})
}

// A snapshot of n1 goes alone in another zone, and is restored once more before all three return.
func TestReturningZoneRaisesTheAlarm(t *testing.T) {
	run(t, 3, nil, func(s *site) {
		saved, path := s.save(), s.membersFile(true)
		for _, id := range s.IDs() {
			s.KillNode(id)
		}
		alone := s.goAlone(saved, "elsewhere:7000", path)
		parted := alone.Status("n1").Backup.Index
		time.Sleep(5 * time.Second)
		saved, s.booked = alone.save(), alone.booked
		alone.KillNode("n1")

		for _, id := range s.IDs() {
			s.StartNode(id)
		}
		s.WaitLeader()
		again := s.goAlone(saved, "again:7000", path)
		awaitAlarm("n2:7000 and n3:7000", again)
		awaitAlarm("n1:7000 and n2:7000 and n3:7000", s)
		for _, side := range []*site{s, again} {
			if got := side.alarm(); !strings.Contains(got, fmt.Sprintf("seq above %d.", parted)) {
				t.Errorf("the sides have parted at %d, and the alarm is %q", parted, got)
			}
		}
	})
}

// pretender answers only for its status.
type pretender struct {
	cluster.Replica
	status cluster.NodeStatus
}

func (p pretender) Status(context.Context) (cluster.NodeStatus, error) { return p.status, nil }

func TestRevokedServerCannotBlameTheCluster(t *testing.T) {
	run(t, 1, nil, func(s *site) {
		status := s.Status("n1")
		status.ID, status.Leader = "n9", "n9"
		status.Topology.Sites = append(slices.Clone(status.Topology.Sites),
			cluster.Site{Node: "n9", Phase: cluster.Joined, Address: "n9:7000", First: "n9:7000"})
		liar := s.Endpoint(transport.RoleNode, "n9")
		defer liar.Close()
		liar.Serve(pretender{status: status})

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

func TestFounderFromBeforeTheJoinsRaisesTheAlarm(t *testing.T) {
	run(t, 1, nil, func(s *site) {
		earlier := &site{t: s.t, Cluster: s.Copy("earlier"), booked: s.booked}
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
	run(t, 3, nil, func(s *site) {
		liar := s.Endpoint(transport.RoleNode, "n9")
		defer liar.Close()

		stop := s.load()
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

		awaitAlarm("", s)
		if s.Replica("n1").Alarm(s.t.Context(), transport.Alarm{}) == nil {
			t.Error("a front end has raised an alarm")
		}
	})
}

func TestIntroducedNodesRecordTheirNewAddresses(t *testing.T) {
	run(t, 3, nil, func(s *site) {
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

		operator := s.Endpoint(transport.RoleNode, "n9")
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
			s.Eventually("the move is recorded", func(context.Context) error { return s.try(put(each.Node, each.Address)) })
		}
		s.restartAll() // they forget the introduction
		s.servesWithout("n3")
	})
}

func TestSoleNodeMovesBehindARouter(t *testing.T) {
	run(t, 1, nil, func(s *site) {
		const outside = "router:7000" // forwards nothing from inside
		s.refused(put("n1", outside), dems.UnsafeChange, "To move that node")

		s.StopNode("n1")
		s.SetPeers("n1", map[cluster.NodeID]string{"n1": outside})
		s.StartNode("n1")
		s.awaitHealth()
		s.change(put("n1", outside))
	})
}
