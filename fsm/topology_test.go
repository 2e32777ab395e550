package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

// change applies an operator's change. It returns why it was rejected, or "".
func (h *harness) change(change cluster.Change) (refused string) {
	h.t.Helper()
	change.By, change.Time = "alice", h.now
	return h.apply(cluster.Entry{Kind: cluster.ChangeEntry, Change: change}).Refused
}

// mustChange applies an operator's change, and fails the test if it is rejected.
func (h *harness) mustChange(change cluster.Change) {
	h.t.Helper()
	if refused := h.change(change); refused != "" {
		h.t.Fatalf("the change is rejected: %s", refused)
	}
}

// raiseToLevel returns a raise for a cluster that has no members, as in most tests of the booking rules.
func raiseToLevel(level cluster.Level) cluster.Change { return raiseWithMembers(level, "") }

// raiseWithMembers returns a raise that lists members, such as "n1 n2 n3". A cluster's first raise must list them all.
func raiseWithMembers(level cluster.Level, members string) cluster.Change {
	raise := cluster.Change{Kind: cluster.Raise, Level: level, Cluster: cluster.ID{1}, Time: testTime}
	for _, member := range configuration(members) {
		raise.Sites = append(raise.Sites, cluster.Site{Node: member.ID, Phase: cluster.Joined, Address: member.Address})
	}
	return raise
}

func cityChange(city, name string) cluster.Change {
	return cluster.Change{Kind: cluster.PutCity, City: dems.NamedCity{City: dems.City([]byte(city)), Name: name}}
}

// raisedHarness returns a cluster of three nodes at level 2, with a booking in an added city.
func raisedHarness(t testing.TB) *harness {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	h.change(raiseWithMembers(cluster.Level2, "n1 n2 n3"))
	h.change(cityChange("CAL", "Calgary"))
	h.want(dems.OK, add("CALM0001", "seminar", "CALM100519", 3))
	h.want(dems.OK, book("TORC0001", "seminar", "CALM100519"))
	return h
}

func TestCitiesUpToTheLimit(t *testing.T) {
	h := raisedHarness(t)
	longest := strings.Repeat("é", dems.MaxCityNameBytes/2) // é takes two bytes
	for i := range dems.MaxCities - len(h.machine.Cities()) {
		h.change(cityChange(fmt.Sprintf("X%c%c", 'A'+i/26, 'A'+i%26), "X")) // XAA, XAB and so on
	}
	for _, named := range h.machine.Cities() {
		if refused := h.change(cityChange(named.City.String(), longest)); refused != "" {
			t.Fatal(refused)
		}
	}

	if h.change(cityChange("ZZZ", "One more")) == "" {
		t.Error("a city beyond the limit was added")
	}
	if cities := restoredFrom(t, h.machine).Cities(); len(cities) != dems.MaxCities {
		t.Errorf("%d cities were restored", len(cities))
	}
}

func TestNodesUpToTheLimit(t *testing.T) {
	h := raisedHarness(t)
	longest := strings.Repeat("a", cluster.MaxNameBytes-2) + ":1"
	for number := 4; number <= cluster.MaxNodes+1; number++ { // n1 to n3 exist
		id := cluster.NodeID(fmt.Sprint("n", number))
		refused := h.change(cluster.Change{Kind: cluster.PutNode, Node: id, Address: longest})
		if (refused != "") != (number > cluster.MaxNodes) {
			t.Errorf("%s: %q", id, refused)
		}
	}

	if sites := restoredFrom(t, h.machine).Topology().Sites; len(sites) != cluster.MaxNodes {
		t.Errorf("%d nodes were restored", len(sites))
	}
}

func TestRemovedNodesAreBounded(t *testing.T) {
	h := raisedHarness(t)
	h.machine.limits.registrations = 6 // the three members, and the last three removed nodes
	for number := range 10 {
		id := fmt.Sprint("x", number)
		h.change(cluster.Change{Kind: cluster.PutNode, Node: cluster.NodeID(id), Address: "x:1"})
		h.configure("n1 n2 n3 " + id)
		h.change(cluster.Change{Kind: cluster.RemoveNode, Node: cluster.NodeID(id)})
		h.configure("n1 n2 n3")
	}

	topology := h.machine.Topology()
	if got := fmt.Sprint(topology.Nodes(cluster.Joined), topology.Nodes(cluster.Removed)); got != "[n1 n2 n3] [x7 x8 x9]" {
		t.Error(got)
	}
}

func TestRegistryFollowsTheTopology(t *testing.T) {
	h := raisedHarness(t)
	register := func(id string) (refused string) { // with the default cities only, although CAL was added
		return h.apply(cluster.Entry{Kind: cluster.RegisterNodeEntry, Registration: node(id, 1)}).Refused
	}
	if refused := register("n2") + register("n3"); refused != "" {
		t.Fatal(refused)
	}

	h.change(cluster.Change{Kind: cluster.PutNode, Node: "n2", Address: "moved:1"})
	h.change(cluster.Change{Kind: cluster.RemoveNode, Node: "n3"})
	h.configure("n1 n2")
	if register("n3") == "" || register("n4") == "" {
		t.Error("a node that is no member has registered")
	}
	if r := h.machine.Registry(); len(r.Nodes) != 1 || r.Nodes[0].Address != "moved:1" || len(r.Cities) != 4 { // three default cities and CAL
		t.Errorf("%+v", r)
	}
}

func TestHigherLevelIsNewer(t *testing.T) {
	h := raisedHarness(t)
	raise := cluster.Entry{Kind: cluster.ChangeEntry, Change: raiseWithMembers(cluster.Level2, "n1 n2 n3")}
	raise.Change.Level = cluster.MaxLevel + 1
	if _, err := h.machine.Apply(h.index+1, cluster.AppendEntry(nil, &raise)); !errors.Is(err, cluster.ErrNewer) {
		t.Errorf("a raise: %v", err)
	}

	data := snapshotBytes(t, h.machine.Snapshot())
	data[len(snapshotMagic)] = snapshotVersion + byte(cluster.MaxLevel) // the format of MaxLevel + 1
	if _, err := Restore(bytes.NewReader(data), dems.DefaultCities()); !errors.Is(err, cluster.ErrNewer) {
		t.Errorf("a snapshot: %v", err)
	}
}

// TestDigestCoversLevel2 changes each byte of a snapshot, and makes its checksums right.
func TestDigestCoversLevel2(t *testing.T) {
	whole := snapshotBytes(t, raisedHarness(t).machine.Snapshot())
	for at := range whole {
		data := slices.Clone(whole)
		data[at] ^= 1
		if !fixChecksums(data) || bytes.Equal(data, whole) {
			continue
		}
		if _, err := Restore(bytes.NewReader(data), dems.DefaultCities()); !errors.Is(err, ErrSnapshot) {
			t.Errorf("byte %d: %v", at, err)
		}
	}
}

// FuzzChange looks for changes that break a state of level 2.
func FuzzChange(f *testing.F) {
	for _, change := range []cluster.Change{
		raiseWithMembers(cluster.Level2, "n1"), cityChange("VAN", "Vancouver"), cityChange("van", "Vancouver"), cityChange("\x00\xff,", "="),
		// 127 characters of two bytes are just within MaxNameBytes.
		{Kind: cluster.PutNode, Node: "n4", Address: strings.Repeat("é", 127)}, {Kind: cluster.RemoveNode, Node: "n2"},
	} {
		change.Time = testTime
		f.Add(cluster.Append(nil, &change, cluster.ChangeFields))
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		change, err := cluster.Decode(data, "change", cluster.ChangeFields)
		if err != nil || change.Level > cluster.MaxLevel {
			return
		}

		h := raisedHarness(t)
		h.change(change)
		if restoredFrom(t, h.machine).Digest() != h.machine.Digest() {
			t.Fatal("restored, it is another state")
		}
	})
}
