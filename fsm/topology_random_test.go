package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/testscale"
)

// TestTopologyAgainstModel is TestMembershipAgainstModel with changes, and with bookings in the cities
// that they add.
func TestTopologyAgainstModel(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for seed := range max(testscale.Of[uint64](6, 24), *modelSeeds) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			c := &topologyComparison{clusterComparison: newClusterComparison(t, seed), seen: seen, booked: map[string]int{}}
			c.want = newTopologyModel(c.model)
			for range 400 {
				c.step()
			}
		})
	}

	// "a>b" is a transition of a node's phase, or of the level. An empty phase means that the node has no site, and
	// level 0 that the cluster was never raised.
	for _, what := range []string{
		">joining", "joining>joined", "joining>leaving", "joining>", "joined>leaving", "joined>removed",
		"leaving>removed", "leaving>joined", "leaving>joining", ">leaving", "removed>leaving",
		"booked in CAL", "booked in NYC", "booked in VAN", "level 0>2", "level 0>3", "level 2>3",
	} {
		if seen[what] == 0 {
			t.Errorf("%q never happened", what)
		}
	}
}

type topologyComparison struct {
	*clusterComparison
	want   *topologyModel
	booked map[string]int // by city
	seen   map[string]int // changes of phase and level, and bookings
}

func (c *topologyComparison) pick(choices ...string) string {
	return choices[c.random.IntN(len(choices))]
}

// city returns a default city, or a new one that sorts before, among or after the default ones.
func (c *topologyComparison) city() string { return c.pick("CAL", "MTL", "NYC", "TOR", "VAN") }

// step applies one random entry. The odds are arbitrary, as long as every transition is reached.
func (c *topologyComparison) step() {
	c.now = c.now.Add(time.Duration(c.random.IntN(3000)) * time.Millisecond)
	before, next := c.first.Topology(), c.index+1

	changed := false
	switch roll := c.random.IntN(100); {
	case roll < 35:
		changed = c.change()
	case roll < 60:
		c.configure(c.nextMembers())
		changed = c.want.raised
	case roll < 75:
		v := cluster.Verdict{Node: c.node(), By: c.node(), Time: c.now, Right: c.random.IntN(8) == 0}
		v.Incarnation, v.ByIncarnation = c.incarnation(v.Node), c.incarnation(v.By)
		c.expect(&cluster.Entry{Kind: cluster.VerdictEntry, Verdict: v}, c.want.verdict(v))
	case roll < 80:
		r := cluster.Replacement{Node: c.node(), By: "fe1", Automatic: c.random.IntN(3) != 0, Time: c.now}
		r.Incarnation = c.incarnation(r.Node)
		c.expect(&cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: r}, c.want.replacement(r))
	case roll < 98:
		c.book(c.city())
	default:
		c.startFromBackup()
		changed, next = c.want.raised, c.index
	}

	if !changed {
		next = before.Index
	}
	c.compare(&before, next)
	if c.random.IntN(20) == 0 {
		c.restore()
	}
}

func (c *topologyComparison) expect(entry *cluster.Entry, accepted bool) Applied {
	c.t.Helper()
	applied := c.apply(entry)
	if accepted != (applied.Refused == "") {
		c.t.Fatalf("at %d: refused with %q, accepted by the model: %t", c.index, applied.Refused, accepted)
	}
	return applied
}

// nextChange returns a Raise, PutNode, RemoveNode or PutCity, which are the kinds 1 to 4. It fills in the fields of all
// four.
func (c *topologyComparison) nextChange() cluster.Change {
	change := cluster.Change{Kind: cluster.ChangeKind(1 + c.random.IntN(4)), By: "alice", Time: c.now}
	if !c.want.begun() && c.random.IntN(2) == 0 {
		change.Kind = cluster.Raise
	}

	change.Node = cluster.NodeID(c.pick("n1", "n2", "n3", "n4", "n5"))
	change.Address = c.pick("a:1", "b:2")
	change.City.City = dems.City([]byte(c.city()))
	change.City.Name = c.pick("East", "West", "Québec", "a=b", "", "x,ZZZ=y", "two\nlines", "space ") // the last four are invalid

	change.Level = []cluster.Level{0, 1, 3, 3, 2}[min(4, c.random.IntN(16))] // mostly 2; 0 and 1 are invalid
	change.Cluster[0] = byte(c.random.IntN(16))                              // 0 is invalid
	for _, member := range configuration("n1 n2 n3 n4 n5") {
		if c.random.IntN(20) != 0 {
			change.Sites = append(change.Sites, cluster.Site{Node: member.ID, Phase: cluster.Joined, Address: "c:3"})
		}
	}
	return change
}

// change applies a random change, and reports whether it has altered the model's topology.
func (c *topologyComparison) change() bool {
	entry := &cluster.Entry{Kind: cluster.ChangeEntry, Change: c.nextChange()}
	before := c.want.topology()
	accepted := c.want.apply(entry.Change)
	after := c.want.topology()

	changed := !before.Equal(&after)
	if applied := c.expect(entry, accepted); changed != (len(applied.Incidents) == 1) {
		c.t.Fatalf("at %d: the incidents %v, changed by the model: %t", c.index, applied.Incidents, changed)
	}
	if c.random.IntN(3) == 0 { // a repetition has no effect
		if again := c.expect(entry, accepted); again.Incidents != nil {
			c.t.Fatalf("at %d a repetition causes %v", c.index, again.Incidents)
		}
	}
	return changed
}

func (c *topologyComparison) configure(members []cluster.Member) {
	c.index++
	var applied [2]Applied
	for i, m := range []*Machine{c.first, c.second} {
		var err error
		applied[i], err = m.ApplyConfiguration(c.index, c.now, members)
		if err != nil {
			c.t.Fatal(err)
		}
	}

	c.same(applied[0], applied[1])
	c.members = members
	c.want.configure(members)
}

func (c *topologyComparison) startFromBackup() {
	c.apply(&cluster.Entry{Kind: cluster.RestoreEntry, Backup: c.first.BackupID()})
	c.want.startFromBackup()
	c.apply(&cluster.Entry{
		Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe1", Session: testSession},
	})
	c.configure(configuration(c.pick("n1", "n1 n2 n3", "n4 n5")))
}

// book adds a seat to the event of a city and books it.
func (c *topologyComparison) book(city string) {
	event, seats := city+"M100519", c.booked[city]+1
	commands := []dems.Command{
		add(city+"M0001", "seminar", event, uint32(seats)), book(fmt.Sprintf("%sC%04d", city, seats), "seminar", event),
	}
	commands[0].Time, commands[1].Time = c.now, c.now

	c.batch++
	batch := cluster.Batch{Session: testSession, Number: c.batch, Commands: commands}
	results, err := cluster.DecodeResults(c.apply(&cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}).Results)
	exists := c.want.cities[city] != ""
	if err != nil || exists != (results[1].Outcome == dems.Booked) || int(results[0].Event.Booked) != seats-1 {
		c.t.Fatalf("at %d, seat %d in %s: %+v, %v", c.index, seats, city, results, err)
	}

	if exists {
		c.booked[city]++
		c.seen["booked in "+city]++
	}
}

// compare compares the machine with the model. index is that of the last entry that changed the topology.
func (c *topologyComparison) compare(before *cluster.Topology, index uint64) {
	got, want := c.first.Topology(), c.want.topology()
	want.Index = index
	if fmt.Sprint(got) != fmt.Sprint(want) || c.first.Cities().String() != c.want.citiesText() {
		c.t.Fatalf("at %d\n%+v, by the model\n%+v", c.index, got, want)
	}
	c.seen[fmt.Sprintf("level %d>%d", before.Level, got.Level)]++
	for _, member := range configuration("n1 n2 n3 n4 n5") {
		if got.Cluster == before.Cluster {
			c.seen[fmt.Sprintf("%s>%s", before.Site(member.ID).Phase, got.Site(member.ID).Phase)]++
		}
	}

	var statuses, wanted []string
	for _, s := range c.first.MemberStatuses() {
		statuses = append(statuses, fmt.Sprintf("%s %s %d", s.Node, s.Condition, s.Incarnation))
		c.newest[s.Node] = s.Incarnation
	}
	for _, id := range sortedNodes(c.want.nodes) {
		wanted = append(wanted, fmt.Sprintf("%s %s %d", id, c.want.nodes[id].condition, c.want.nodes[id].incarnation))
	}
	if !slices.Equal(statuses, wanted) {
		c.t.Fatalf("at %d %v, by the model %v", c.index, statuses, wanted)
	}

	for _, log := range c.first.Logs() {
		open := c.first.History().Open
		records := max(log.Records, open.City(log.City).First+open.City(log.City).Records)
		if int(records) != 2*c.booked[log.City.String()] { // book sends two commands
			c.t.Fatalf("at %d %s has %d records after %v bookings", c.index, log.City, records, c.booked)
		}
	}
}

// restore replaces the second machine with one that is restored from a snapshot. It is configured with only the default
// cities, so the added ones must come from the snapshot.
func (c *topologyComparison) restore() {
	written := snapshotBytes(c.t, c.first.Snapshot())
	restored, err := Restore(bytes.NewReader(written), dems.DefaultCities())
	if err != nil {
		c.t.Fatalf("at %d: %v", c.index, err)
	}
	if !bytes.Equal(snapshotBytes(c.t, restored.Snapshot()), written) || LevelOfSnapshot(written) != max(1, c.want.level) {
		c.t.Fatalf("at %d another state was restored", c.index)
	}

	restored.limits.incidents = comparedIncidents
	c.second = restored
}
