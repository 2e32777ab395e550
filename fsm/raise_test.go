package fsm

import (
	"fmt"
	"reflect"
	"testing"

	"dems"
	"dems/cluster"
)

// raiseTo orders a raise of the nodes n1 to n3 that proposes an ID, and returns the number of its incidents.
func (h *harness) raiseTo(level cluster.Level, id byte) (incidents int) {
	h.t.Helper()
	raise := raiseOf("n1 n2 n3")
	raise.Level, raise.Cluster = level, cluster.ID{id}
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

func TestLevelsOnlyRise(t *testing.T) {
	for _, asked := range [][]cluster.Level{{2, 2}, {3, 3}, {2, 3, 3}, {3, 2}, {2, 3, 2}} {
		t.Run(fmt.Sprint(asked), func(t *testing.T) {
			h, want := bookedHarness(t), cluster.Level1
			for i, level := range asked {
				before := h.machine.Topology()
				incidents := h.raiseTo(level, byte(1+i))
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

// TestSecondRaiseKeepsTheRest proposes what only a cluster without an ID takes from a raise.
func TestSecondRaiseKeepsTheRest(t *testing.T) {
	h := bookedHarness(t)
	h.raiseTo(cluster.Level2, 1)
	h.change(cityChange("CAL", "Calgary"))
	h.change(cluster.Change{Kind: cluster.PutNode, Node: "n2", Address: "moved:1"})
	h.want(dems.OK, add("TORM0001", "seminar", "TORM100519", 4)) // it has revision 2
	want, history, picture := h.machine.Topology(), h.machine.History(), h.eventOfRaises()

	raise := raiseOf("n1")
	raise.Level, raise.Cluster = cluster.Level3, cluster.ID{2}
	raise.KeepFrom, raise.LostLogs = 99, []dems.City{user("TORC0001").City}
	h.change(raise)

	want.Level, want.Index = cluster.Level3, h.index
	if got := h.machine.Topology(); !reflect.DeepEqual(got, want) {
		t.Errorf("the topology is %+v, want %+v", got, want)
	}
	if got := h.machine.History(); !reflect.DeepEqual(got, history) {
		t.Errorf("the history is %+v, want %+v", got, history)
	}
	if got := h.eventOfRaises(); !reflect.DeepEqual(got, picture) {
		t.Errorf("the event is %+v, want %+v", got, picture)
	}
}

// eventOfRaises reads the event of bookedHarness.
func (h *harness) eventOfRaises() dems.Result {
	read := add("TORM0001", "seminar", "TORM100519", 0)
	read.Op = dems.GetEvent
	result, _ := h.query(dems.OK, read)
	return result
}

// TestOneRaiseEqualsTwo compares what clients see. Both clusters get the same number of entries.
func TestOneRaiseEqualsTwo(t *testing.T) {
	seenAfter := func(first cluster.Level) []any {
		h := bookedHarness(t)
		h.raiseTo(first, 1)
		h.raiseTo(cluster.Level3, 1)
		event := h.eventOfRaises()
		results := h.do(book("TORC0002", "seminar", "TORM100519"), add("TORM0001", "seminar", "TORM100519", 5))
		return []any{event, results, h.machine.History(), h.machine.Logs(), h.eventOfRaises()}
	}

	if one, two := seenAfter(cluster.Level3), seenAfter(cluster.Level2); !reflect.DeepEqual(one, two) {
		t.Errorf("after one raise\n%+v\nafter two\n%+v", one, two)
	}
}

func TestRestoredClusterKeepsItsLevel(t *testing.T) {
	for level := cluster.Level2; level <= cluster.MaxLevel; level++ {
		h := bookedHarness(t)
		h.raiseTo(level, 1)
		raised := h.machine.History().Raised

		h.startFromBackup()
		h.configure("n1 n2 n3")
		h.registerNode(node("n1", 1))
		if got := h.machine.Topology(); got.Level != level || got.HasID() || h.machine.FoundingLevel() != level {
			t.Errorf("restored at level %d: %+v, to be founded at %d", level, got, h.machine.FoundingLevel())
		}

		h.raiseTo(cluster.Level2, 2)
		if got := h.machine.Topology(); got.Level != level || got.Cluster != (cluster.ID{2}) || len(got.Sites) != 3 {
			t.Errorf("founded at level %d: %+v", level, got)
		}
		if got := h.machine.History().Raised; got != raised {
			t.Errorf("at level %d the history begins at %d, and began at %d", level, got, raised)
		}
	}
}

// TestRaiseToLevel4GivesNewVersions asks for all that the raise alone changes.
func TestRaiseToLevel4GivesNewVersions(t *testing.T) {
	s := newTill(t)
	s.ok(s.event("hamlet", 2, dems.Details{}), s.order("ann/a", 0, "hamlet*1"))
	preview := s.removal("hamlet", dems.Rebook)
	preview.Op = dems.PreviewRemoval
	s.query(dems.UpgradeRequired, s.ticket(dems.GetTicket, "ann", 1))

	s.raiseToLevel4(1)
	for read, code := range map[dems.Command]dems.Code{
		preview: dems.OK, s.about(dems.GetOrder, "ann/a"): dems.OK, s.ticket(dems.GetTicket, "ann", 1): dems.OK,
		s.ticket(dems.GetTicket, "bob", 1): dems.UnknownTicket, s.ticket(dems.GetTicket, tillDoor, 1): dems.ForbiddenRole,
	} {
		if _, version := s.query(code, read); version != s.index {
			t.Errorf("%s by %s has version %d after the raise at %d", read.Op, read.By, version, s.index)
		}
	}
}

func TestLevel3RefusesLevel4(t *testing.T) {
	s := newTill(t)
	s.ok(s.event("hamlet", 2, dems.Details{}), s.order("ann/a", 0, "hamlet*1"))
	conditional, byNumber := s.about(dems.CancelOrder, "ann/a"), s.ticket(dems.CheckIn, tillManager, 1)
	conditional.If.Exists, byNumber.Event = true, s.item("hamlet").Event

	for _, command := range []dems.Command{
		conditional, byNumber, s.ticket(dems.ReplaceTicket, "ann", 1), s.order("bob/b", dems.MaxHoldSeconds+1, "hamlet*1"),
		s.plan("TOR:main", dems.PlanRow{Places: "1"}), s.event("hamlet", 0, dems.Details{Plan: "TOR:main"}),
		picking(s.order("bob/b", 0, "hamlet*1"), "//1"),
	} {
		s.step(dems.UpgradeRequired, command)
	}
}
