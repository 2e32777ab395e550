package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/race"
)

// TestMembershipAgainstModel applies random configurations, verdicts, replacements, incidents and
// batches to two machines and to the model. After every entry the three agree, and the digest is
// that of the records. One of the machines is now and then replaced by one restored from a
// snapshot.
func TestMembershipAgainstModel(t *testing.T) {
	const entries = 10_000 / race.Slowdown
	for seed := range *modelSeeds {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			c := newClusterComparison(t, seed)
			for range entries {
				c.step()
			}
			if seed >= completeSeeds {
				return
			}
			// These lower bounds only show that the random entries still reach every case.
			for _, kind := range cluster.IncidentKinds()[:cluster.NoMajorityIncident] { // those of level 1
				if c.incidents[kind.String()] < entries/2000 {
					t.Errorf("%s happened only %d times", kind, c.incidents[kind.String()])
				}
			}
			if c.refused < entries/25 || c.restored < 10 {
				t.Errorf("%d refused, %d restored", c.refused, c.restored)
			}
			if c.repeated < entries/400 || c.lapsed < entries/2000 {
				t.Errorf("%d incidents were repeated, %d convictions have lapsed", c.repeated, c.lapsed)
			}
		})
	}
}

// clusterComparison is two machines and the model that are given the same entries.
type clusterComparison struct {
	t        *testing.T
	random   *rand.Rand
	model    *clusterModel
	first    *Machine
	second   *Machine
	index    uint64
	batch    uint64
	now      time.Time
	members  []cluster.Member
	reported cluster.Incident          // the last incident that was reported
	newest   map[cluster.NodeID]uint64 // each node's highest incarnation so far

	// Counts of what has happened.
	incidents map[string]int
	refused   int
	restored  int
	repeated  int // incidents that were merged with an earlier one
	lapsed    int // convictions that were lifted
}

const comparedIncidents = 50 // how many the machines remember

func newClusterComparison(t *testing.T, seed uint64) *clusterComparison {
	c := &clusterComparison{
		t: t, random: rand.New(rand.NewPCG(seed, 2)), model: newClusterModel(), first: New(dems.DefaultCities()),
		second: New(dems.DefaultCities()), now: testTime, newest: map[cluster.NodeID]uint64{}, incidents: map[string]int{},
		reported: cluster.Incident{Kind: cluster.SuspicionIncident, Node: "n1", Incarnation: 1},
	}
	c.first.limits.incidents, c.second.limits.incidents = comparedIncidents, comparedIncidents
	c.apply(&cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe1", Session: testSession}})
	c.configure(configuration("n1 n2 n3"))
	return c
}

// step applies one random entry. The odds are arbitrary, as long as every case is reached.
func (c *clusterComparison) step() {
	c.now = c.now.Add(time.Duration(c.random.IntN(20_000)) * time.Millisecond)
	if c.random.IntN(10) == 0 { // a wrong clock, from 8 minutes behind to 11 ahead
		c.now = c.now.Add(time.Duration(c.random.IntN(20)-8) * time.Minute)
	}
	switch roll := c.random.IntN(100); {
	case roll < 30:
		c.configure(c.nextMembers())
	case roll < 65:
		v := cluster.Verdict{Node: c.node(), By: c.node(), Time: c.now, Index: c.index, Expected: "this", Answered: "that"}
		convicted := func(id cluster.NodeID) bool {
			return c.model.nodes[id] != nil && c.model.nodes[id].condition == "convicted"
		}
		if ids := sortedNodes(c.model.nodes); slices.ContainsFunc(ids, convicted) && c.random.IntN(2) == 0 {
			v.Node = ids[slices.IndexFunc(ids, convicted)]
		}
		v.Right = convicted(v.Node) != (c.random.IntN(10) == 0) // mostly the kind of verdict that can be accepted
		v.Incarnation, v.ByIncarnation = c.incarnation(v.Node), c.incarnation(v.By)
		for v.By == v.Node && !v.Right && c.random.IntN(20) != 0 { // nodes seldom accuse themselves
			v.By = c.node()
			v.ByIncarnation = c.incarnation(v.By)
		}
		applied := c.apply(&cluster.Entry{Kind: cluster.VerdictEntry, Verdict: v})
		c.compare(applied, c.model.verdict(v))
	case roll < 75:
		r := cluster.Replacement{Node: c.node(), By: "fe1", Cause: "because", Automatic: c.random.IntN(4) != 0, Time: c.now}
		r.Incarnation = c.incarnation(r.Node)
		applied := c.apply(&cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: r})
		c.compare(applied, c.model.replacement(r))
	case roll < 85:
		if c.random.IntN(2) == 0 { // else the last one again
			kinds := cluster.IncidentKinds()[:cluster.NoMajorityIncident]
			c.reported = cluster.Incident{Kind: kinds[c.random.IntN(len(kinds))], Node: c.node(), Incarnation: 1}
		}
		c.reported.Time, c.reported.By = c.now, []string{"n1", "fe1", ""}[c.random.IntN(3)]
		applied := c.apply(&cluster.Entry{Kind: cluster.IncidentEntry, Incident: c.reported})
		c.compare(applied, c.model.incident(c.reported))
	default:
		c.batch++
		command := add("TORM0001", "seminar", "TORM100519", 1+uint32(c.random.IntN(9)))
		command.Time = c.now
		c.apply(&cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: testSession, Number: c.batch, Commands: []dems.Command{command}}})
	}
	if c.random.IntN(25) == 0 {
		c.restore()
	}
	if c.random.IntN(500) == 0 {
		c.startFromBackup()
	}
}

// nextMembers returns a configuration that is one sensible change from the last one, or any at all.
func (c *clusterComparison) nextMembers() []cluster.Member {
	members := slices.Clone(c.members)
	if c.random.IntN(40) == 0 {
		members = nil
		for id := range 5 {
			if c.random.IntN(3) != 0 {
				members = append(members, cluster.Member{ID: cluster.NodeID(fmt.Sprintf("n%d", id+1)), Suffrage: c.suffrage(),
					Incarnation: 1 + c.random.Uint64N(c.newest[cluster.NodeID(fmt.Sprintf("n%d", id+1))]+2)})
			}
		}
		return members
	}
	id := c.node()
	at := slices.IndexFunc(members, func(m cluster.Member) bool { return m.ID == id })
	known := c.model.nodes[id]
	switch {
	case at < 0 && known != nil:
		members = append(members, cluster.Member{ID: id, Incarnation: known.incarnation, Suffrage: c.suffrage()})
	case at < 0:
		members = append(members, cluster.Member{ID: id, Incarnation: 1, Suffrage: cluster.Voter})
	case members[at].Suffrage == cluster.Nonvoter && c.random.IntN(5) != 0:
		members[at].Suffrage = cluster.Voter
	case known.condition == "convicted" || c.random.IntN(10) == 0:
		members = slices.Delete(members, at, at+1)
	}
	return members
}

func (c *clusterComparison) suffrage() cluster.Suffrage {
	return []cluster.Suffrage{cluster.Voter, cluster.Nonvoter}[c.random.IntN(2)]
}

// node returns one of n1 to n5, and prefers the lower numbers.
func (c *clusterComparison) node() cluster.NodeID {
	return cluster.NodeID(fmt.Sprintf("n%d", 1+min(c.random.IntN(5), c.random.IntN(5))))
}

// incarnation returns, mostly, the one that a node has or that is to come.
func (c *clusterComparison) incarnation(id cluster.NodeID) uint64 {
	incarnation := max(1, c.newest[id])
	if member := c.first.cluster.member(id); member != nil && c.random.IntN(10) != 0 {
		incarnation = member.Incarnation
	}
	if c.random.IntN(20) == 0 {
		incarnation++
	}
	return incarnation
}

// startFromBackup begins a new cluster with the state.
func (c *clusterComparison) startFromBackup() {
	c.t.Helper()
	applied := c.apply(&cluster.Entry{Kind: cluster.RestoreEntry, Backup: c.first.BackupID()})
	old := c.model
	c.model = newClusterModel()
	c.members = nil
	c.newest = map[cluster.NodeID]uint64{}
	c.model.now, c.model.incidents = old.now, old.incidents
	c.compare(applied, true)
	c.apply(&cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe1", Session: testSession}})
}

func (c *clusterComparison) configure(members []cluster.Member) {
	c.t.Helper()
	c.index++
	first, err := c.first.ApplyConfiguration(c.index, c.now, members)
	if err != nil {
		c.t.Fatal(err)
	}
	slices.Reverse(members) // their order does not matter
	second, err := c.second.ApplyConfiguration(c.index, c.now, members)
	if err != nil {
		c.t.Fatal(err)
	}
	c.same(first, second)
	c.members = members
	c.model.configure(members)
	c.compare(first, true)
}

func (c *clusterComparison) apply(entry *cluster.Entry) Applied {
	c.t.Helper()
	c.index++
	data := cluster.AppendEntry(nil, entry)
	before := c.first.Snapshot()
	first, err := c.first.Apply(c.index, data)
	if err != nil {
		c.t.Fatal(err)
	}
	second, err := c.second.Apply(c.index, data)
	if err != nil {
		c.t.Fatal(err)
	}
	c.same(first, second)
	if before.Recompute() != before.Digest() {
		c.t.Fatalf("entry %d changed a snapshot", c.index)
	}
	if frozen := &before.cluster; first.Refused != "" && frozen.recompute() != c.first.cluster.recompute() {
		c.t.Fatalf("entry %d was refused and changed the state", c.index)
	}
	return first
}

// same checks that both machines gave the same output, and that the digest and the invariants are right.
func (c *clusterComparison) same(first, second Applied) {
	c.t.Helper()
	if !reflect.DeepEqual(first, second) {
		c.t.Fatalf("at %d the machines differ:\n%+v\n%+v", c.index, first, second)
	}
	if computed := c.first.Recompute(); computed != first.StateDigest || computed != c.first.Digest() {
		c.t.Fatalf("at %d the digest is %s and its records have %s", c.index, first.StateDigest, computed)
	}
	if err := c.first.CheckInvariants(); err != nil {
		c.t.Fatalf("at %d: %v", c.index, err)
	}
}

// compare compares what an entry did with what it does by the model, and keeps count.
func (c *clusterComparison) compare(applied Applied, accepted bool) {
	c.t.Helper()
	if accepted != (applied.Refused == "") {
		c.t.Fatalf("at %d: refused with %q, accepted by the model: %t", c.index, applied.Refused, accepted)
	}
	if !accepted {
		c.refused++
	}
	var events []string
	for _, incident := range applied.Incidents {
		events = append(events, fmt.Sprintf("%s %s.%d", incident.Kind, incident.Node, incident.Incarnation))
		c.incidents[incident.Kind.String()]++
		c.model.remember(incident)
		if incident.Count > 1 {
			c.repeated++
		}
		if strings.Contains(incident.Detail, "no longer convicted") {
			c.lapsed++
		}
	}
	if !slices.Equal(events, c.model.events) {
		c.t.Fatalf("at %d %v happened, by the model %v", c.index, events, c.model.events)
	}
	held := c.first.Incidents(0)
	if !slices.Equal(held, c.model.incidents) {
		c.t.Fatalf("at %d the incidents are %v, by the model %v", c.index, held, c.model.incidents)
	}
	if newest := held[len(held)-len(applied.Incidents):]; !slices.Equal(newest, applied.Incidents) {
		c.t.Fatalf("at %d Apply returned the incidents %v, and %v are stored", c.index, applied.Incidents, newest)
	}
	var statuses []string
	for _, s := range c.first.MemberStatuses() {
		statuses = append(statuses, fmt.Sprintf("%s %s %d", s.Node, s.Condition, s.Incarnation))
		if s.Incarnation < c.newest[s.Node] {
			c.t.Fatalf("at %d %s goes back from incarnation %d to %d", c.index, s.Node, c.newest[s.Node], s.Incarnation)
		}
		c.newest[s.Node] = s.Incarnation
	}
	var want []string
	for _, id := range sortedNodes(c.model.nodes) {
		want = append(want, fmt.Sprintf("%s %s %d", id, c.model.nodes[id].condition, c.model.nodes[id].incarnation))
	}
	if !slices.Equal(statuses, want) {
		c.t.Fatalf("at %d %v, by the model %v", c.index, statuses, want)
	}
}

// restore puts a machine restored from a snapshot into the place of the second.
func (c *clusterComparison) restore() {
	c.t.Helper()
	written := snapshotBytes(c.t, c.first.Snapshot())
	restored, err := Restore(bytes.NewReader(written), c.first.Cities())
	if err != nil {
		c.t.Fatal(err)
	}
	if restored.Digest() != c.first.Digest() || !bytes.Equal(snapshotBytes(c.t, restored.Snapshot()), written) {
		c.t.Fatalf("at %d another state was restored", c.index)
	}
	if !slices.Equal(restored.Members(), c.first.Members()) || !slices.Equal(restored.MemberStatuses(), c.first.MemberStatuses()) {
		c.t.Fatalf("at %d the members were not restored", c.index)
	}
	restored.limits.incidents = comparedIncidents
	c.second = restored
	c.restored++
}
