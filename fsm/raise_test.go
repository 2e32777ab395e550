package fsm

import (
	"fmt"
	"reflect"
	"testing"

	"dems"
	"dems/cluster"
)

// raiseTo raises the feature level of a cluster whose members, if it has any, are n1 to n3.
func (h *harness) raiseTo(level cluster.Level) {
	h.t.Helper()
	h.raiseWithID(level, cluster.ID{1})
}

// raiseWithID is like raiseTo, but proposes id as the cluster's ID. It returns the number of incidents that the raise adds.
func (h *harness) raiseWithID(level cluster.Level, id cluster.ID) (incidents int) {
	h.t.Helper()
	raise := raiseWithMembers(level, "n1 n2 n3")
	raise.Cluster = id
	if refused := h.change(raise); refused != "" {
		h.t.Fatalf("a raise to %d: %s", level, refused)
	}
	return len(h.last.Incidents)
}

// bookedHarness returns a cluster of three nodes at level 1, with a booking.
func bookedHarness(t *testing.T) *harness {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	h.want(dems.OK, add("TORM0001", "seminar", "TORM100519", 3))
	h.want(dems.OK, book("TORC0001", "seminar", "TORM100519"))
	return h
}

// Each case is a series of raises, which propose different cluster IDs. The first ID must stay.
func TestLevelsOnlyRise(t *testing.T) {
	for _, asked := range [][]cluster.Level{{2, 2}, {3, 3}, {2, 3, 3}, {3, 2}, {2, 3, 2}} {
		t.Run(fmt.Sprint(asked), func(t *testing.T) {
			h, want := bookedHarness(t), cluster.Level1
			for i, level := range asked {
				before := h.machine.Topology()
				incidents := h.raiseWithID(level, cluster.ID{byte(1 + i)})
				rises, after := level > want, h.machine.Topology()
				want = max(want, level)

				if h.machine.Level() != want || after.Cluster != (cluster.ID{1}) {
					t.Fatalf("after a raise to %d: %+v", level, after)
				}
				if rises != (incidents == 1) || rises != (after.Index != before.Index) {
					t.Errorf("a raise to %d has %d incidents, and leads from %+v to %+v", level, incidents, before, after)
				}
				if restored := restoredFrom(t, h.machine); restored.Level() != want {
					t.Errorf("a snapshot of level %d is restored at %d", want, restored.Level())
				}
			}
		})
	}
}

// TestSecondRaiseKeepsTheRest sends a second raise with other members, another ID, and a claim that history is lost.
// Only a cluster's first raise can set those, so nothing but the level may change.
func TestSecondRaiseKeepsTheRest(t *testing.T) {
	h := bookedHarness(t)
	h.raiseTo(cluster.Level2)
	h.change(cityChange("CAL", "Calgary"))
	h.change(cluster.Change{Kind: cluster.PutNode, Node: "n2", Address: "moved:1"})
	h.want(dems.OK, add("TORM0001", "seminar", "TORM100519", 4)) // revision 2, which the raise must not reset
	want := h.machine.Topology()
	history := h.machine.History()
	event := h.readBookedEvent()

	raise := raiseWithMembers(cluster.Level3, "n1")
	raise.Cluster = cluster.ID{2}
	raise.KeepFrom, raise.LostLogs = 99, []dems.City{user("TORC0001").City} // 99 is beyond every segment
	h.change(raise)

	want.Level, want.Index = cluster.Level3, h.index
	if got := h.machine.Topology(); !reflect.DeepEqual(got, want) {
		t.Errorf("the topology is %+v, want %+v", got, want)
	}
	if got := h.machine.History(); !reflect.DeepEqual(got, history) {
		t.Errorf("the history is %+v, want %+v", got, history)
	}
	if got := h.readBookedEvent(); !reflect.DeepEqual(got, event) {
		t.Errorf("the event is %+v, want %+v", got, event)
	}
}

// readBookedEvent reads the event of bookedHarness.
func (h *harness) readBookedEvent() dems.Result {
	read := add("TORM0001", "seminar", "TORM100519", 0)
	read.Op = dems.GetEvent
	result, _ := h.query(dems.OK, read)
	return result
}

// TestOneRaiseEqualsTwo compares what clients see. Both clusters get the same number of entries.
func TestOneRaiseEqualsTwo(t *testing.T) {
	seenAfter := func(first cluster.Level) []any {
		h := bookedHarness(t)
		h.raiseTo(first)
		h.raiseTo(cluster.Level3)
		event := h.readBookedEvent()
		results := h.do(book("TORC0002", "seminar", "TORM100519"), add("TORM0001", "seminar", "TORM100519", 5))
		return []any{event, results, h.machine.History(), h.machine.Logs(), h.readBookedEvent()}
	}

	if one, two := seenAfter(cluster.Level3), seenAfter(cluster.Level2); !reflect.DeepEqual(one, two) {
		t.Errorf("after one raise\n%+v\nafter two\n%+v", one, two)
	}
}

func TestRestoredClusterKeepsItsLevel(t *testing.T) {
	for level := cluster.Level2; level <= cluster.MaxLevel; level++ {
		h := bookedHarness(t)
		h.raiseTo(level)
		raised := h.machine.History().Raised

		h.startFromBackup()
		h.configure("n1 n2 n3")
		h.registerNode(node("n1", 1))
		if got := h.machine.Topology(); got.Level != level || got.HasID() || h.machine.FoundingLevel() != level {
			t.Errorf("restored at level %d: %+v, to be founded at %d", level, got, h.machine.FoundingLevel())
		}

		h.raiseWithID(cluster.Level2, cluster.ID{2})
		if got := h.machine.Topology(); got.Level != level || got.Cluster != (cluster.ID{2}) || len(got.Sites) != 3 {
			t.Errorf("founded at level %d: %+v", level, got)
		}
		if got := h.machine.History().Raised; got != raised {
			t.Errorf("at level %d the history begins at %d, and began at %d", level, got, raised)
		}
	}
}

// TestRaiseToLevel4GivesNewVersions sends the reads whose results the raise itself changes. Each must have the raise's
// index as its version.
func TestRaiseToLevel4GivesNewVersions(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("hamlet", 2, dems.Details{}), s.bookOrder("ann/a", "hamlet*1"))
	preview := s.removal("hamlet", dems.Rebook)
	preview.Op = dems.PreviewRemoval
	s.query(dems.UpgradeRequired, s.ticket(dems.GetTicket, "ann", 1))

	s.raiseToLevel4WithSecret(1)
	for read, code := range map[dems.Command]dems.Code{
		preview: dems.OK, s.orderCommand(dems.GetOrder, "ann/a"): dems.OK, s.ticket(dems.GetTicket, "ann", 1): dems.OK,
		s.ticket(dems.GetTicket, "bob", 1): dems.UnknownTicket, s.ticket(dems.GetTicket, testDoor, 1): dems.ForbiddenRole,
	} {
		if _, version := s.query(code, read); version != s.index {
			t.Errorf("%s by %s has version %d after the raise at %d", read.Op, read.By, version, s.index)
		}
	}
}

func TestLevel3RefusesLevel4(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("hamlet", 2, dems.Details{}), s.bookOrder("ann/a", "hamlet*1"))
	conditional, byNumber := s.orderCommand(dems.CancelOrder, "ann/a"), s.ticket(dems.CheckIn, testManager, 1)
	conditional.If.Exists, byNumber.Event = true, s.item("hamlet").Event

	for _, command := range []dems.Command{
		conditional, byNumber, s.ticket(dems.ReplaceTicket, "ann", 1), s.putOrder("bob/b", dems.MaxHoldSeconds+1, "hamlet*1"),
		s.plan("TOR:main", dems.PlanRow{Places: "1"}), s.event("hamlet", omitCapacity, dems.Details{Plan: "TOR:main"}),
		picking(s.bookOrder("bob/b", "hamlet*1"), "//1"),
	} {
		s.wantCode(dems.UpgradeRequired, command)
	}
}
