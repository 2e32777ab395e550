package membership

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/stored/memberfile"
	"dems/internal/wait"
	"dems/node/internal/lifecycle"
	"dems/transport"
)

const (
	// splitInterval is the time between two looks for a second cluster.
	splitInterval = 5 * time.Second
	// formerRounds is how many looks pass between two visits of the former members. Their addresses may be other
	// people's by now.
	formerRounds = 6
	// visitTimeout bounds one visit, with its alarm.
	visitTimeout = 3 * time.Second
)

// Split notices a rival: a second cluster that has a leader, and sells the seats of this one. Servers that were given
// up become one if a majority of them returns.
//
// A node visits the strangers that dial it, and the former members of its record. It tells a rival what it has found,
// because a revoked server cannot ask. Nothing is ever stopped, since a single node could lie.
type Split struct {
	Self     cluster.NodeID
	Backup   cluster.BackupID // that the cluster was restored from
	Record   *Record
	Endpoint *transport.Endpoint
	Raft     *lifecycle.Raft
	Peers    interface{ Topology() cluster.Topology }
	// Heard returns the last status of each peer, and the peers that are silent.
	Heard func() (statuses map[cluster.NodeID]cluster.NodeStatus, silent []cluster.NodeID)

	confirmed atomic.Pointer[rivals]
}

// rivals has the addresses of a rival's nodes, each with the alarm that it means for this node.
type rivals map[string]transport.Alarm

// Watch looks for a rival until ctx ends. It believes what two looks in a row have found: the statuses of one cluster
// can contradict each other for a moment.
func (s *Split) Watch(ctx context.Context) {
	s.detectRehearsal(ctx)

	var suspected rivals
	for round := 0; wait.For(ctx, splitInterval); round++ {
		addresses := slices.AppendSeq(s.Endpoint.TakeStrangers(), maps.Keys(suspected))
		found := s.findRivals(ctx, addresses, round%formerRounds == 0)

		confirmed := maps.Clone(found)
		maps.DeleteFunc(confirmed, func(address string, alarm transport.Alarm) bool {
			earlier, wasFound := suspected[address]
			return !wasFound || earlier.IsGivenUp != alarm.IsGivenUp
		})
		s.confirmed.Store(&confirmed)
		s.sendAlarms(ctx, confirmed)
		suspected = found
	}
}

// findRivals returns the rivals at addresses and, if withFormer is true, among the former members.
func (s *Split) findRivals(ctx context.Context, addresses []string, withFormer bool) rivals {
	own := side{s.Peers.Topology(), s.Raft.Member().Leader(), s.Backup}
	if own.leader == "" {
		return nil
	}

	if len(addresses) == 0 && !withFormer {
		return nil
	}
	former := s.Record.former()
	if !withFormer {
		former.Addresses = nil
	}

	found := rivals{}
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(addresses, former.Addresses))))
	for address, status := range ask.All(ctx, all, s.visit) {
		isRelated := slices.Contains(addresses, address) || status.Topology.Cluster == former.Cluster
		if alarm, isRival := own.compare(side{status.Topology, status.Leader, status.Backup}, &former); isRival && isRelated {
			alarm.IsGivenUp = alarm.IsGivenUp && s.isTrusted(ctx, address)
			found[address] = alarm
		}
	}
	return found
}

// detectRehearsal forgets the former members if this node still runs among them, too. Then it has given nobody up, and
// is a rehearsal. It looks only at the first start after a restore: an original that answers later has returned.
func (s *Split) detectRehearsal(ctx context.Context) {
	former := s.Record.former()
	if former.Own == "" {
		return
	}

	status := s.visit(ctx, former.Own)
	switch {
	case status.ID == s.Self && status.Topology.Cluster == former.Cluster:
		s.Record.update(func(stored *memberfile.Record) { stored.Former = memberfile.Former{} })
	case ctx.Err() == nil:
		s.Record.update(func(stored *memberfile.Record) { stored.Former.Own = "" })
	}
}

// visit returns the status of the node at address, or the zero status.
func (s *Split) visit(ctx context.Context, address string) cluster.NodeStatus {
	status, _ := statusOnce(ctx, s.Endpoint.Visit(address))
	return status
}

// isTrusted reports whether the node at address also answers on an ordinary connection, which a revoked one does not get.
func (s *Split) isTrusted(ctx context.Context, address string) bool {
	_, err := statusOnce(ctx, s.Endpoint.Replica(address))
	return err == nil
}

// statusOnce asks a node of any cluster, and closes the client.
func statusOnce(ctx context.Context, node *transport.Replica) (cluster.NodeStatus, error) {
	defer node.Close()
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()

	node.Expect(cluster.ID{})
	return node.Status(ctx)
}

// sendAlarms leaves an alarm with each of found.
func (s *Split) sendAlarms(ctx context.Context, found rivals) {
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()

	send := func(ctx context.Context, address string) error {
		visited := s.Endpoint.Visit(address)
		defer visited.Close()
		return visited.Alarm(ctx, transport.Alarm{IsGivenUp: !found[address].IsGivenUp, Since: found[address].Since})
	}
	for range ask.All(ctx, slices.Collect(maps.Keys(found)), send) { // the next look repeats it; 0.6.0 takes none
	}
}

// side is a cluster as one of its nodes knows it.
type side struct {
	topology cluster.Topology
	leader   cluster.NodeID
	backup   cluster.BackupID
}

// compare reports whether other, which counts or has counted this node as a member, is a rival. It returns the alarm
// for this side.
func (s side) compare(other side, former *memberfile.Former) (alarm transport.Alarm, isRival bool) {
	if other.leader == "" || !other.topology.HasID() || !s.topology.HasID() {
		return alarm, false
	}
	if other.topology.Cluster != s.topology.Cluster {
		return transport.Alarm{Since: s.lastShared(other.topology.Cluster, former)}, s.backup != cluster.BackupID{}
	}

	// One side has gone back to before a change of the members. A topology never loses the site of a voter.
	age := cmp.Or(cmp.Compare(len(s.topology.Sites), len(other.topology.Sites)), cmp.Compare(s.topology.Index, other.topology.Index))
	couldAgree := s.hasVoter(other.leader) && other.hasVoter(s.leader)
	return transport.Alarm{IsGivenUp: age < 0}, other.leader != s.leader && !couldAgree
}

// lastShared returns the last index that this restored side has in common with the cluster other, or 0 if that is unknown.
// It may have been restored again since it has given that cluster up.
func (s side) lastShared(other cluster.ID, former *memberfile.Former) uint64 {
	switch {
	case former.Index == 0:
		return s.backup.Index
	case former.Cluster == other:
		return min(former.Index, s.backup.Index)
	}
	return 0
}

func (s side) hasVoter(id cluster.NodeID) bool {
	phase := s.topology.Site(id).Phase
	return phase != "" && phase != cluster.Removed
}

// Problem returns the problem TwoClusters, or nil. Its detail names addresses.
func (s *Split) Problem() *cluster.Problem {
	leader := s.Raft.Member().Leader()
	received, found := rivals(s.Endpoint.Alarms()), rivals{}
	if confirmed := s.confirmed.Load(); confirmed != nil {
		found = *confirmed
	}
	if leader == "" || len(received)+len(found) == 0 {
		return nil
	}
	return &cluster.Problem{Code: cluster.TwoClusters, Detail: describeRivals(s.ownAddresses(leader), received, found)}
}

// describeRivals says what to stop, and how to find what that has sold. own has the addresses of this side.
func describeRivals(own []string, sources ...rivals) string {
	var addresses []string
	var blamesOurs, blamesTheirs bool
	since := uint64(math.MaxUint64)
	for _, source := range sources {
		for address, alarm := range source {
			addresses, since = append(addresses, address), min(since, alarm.Since)
			blamesOurs, blamesTheirs = blamesOurs || alarm.IsGivenUp, blamesTheirs || !alarm.IsGivenUp
		}
	}
	addresses = slices.Compact(slices.Sorted(slices.Values(addresses)))
	ours, theirs := strings.Join(own, " and "), strings.Join(addresses[:min(len(addresses), cluster.MaxNodes)], " and ")

	var cause string
	switch {
	case blamesOurs && blamesTheirs:
		cause = fmt.Sprintf("The servers at %s are selling the same seats as this cluster at %s, and the reports disagree on which "+
			"side should stop. First find out which servers were given up or rolled back.", theirs, ours)
	case blamesOurs:
		cause = fmt.Sprintf("The servers at %s were given up or rolled back, and are selling the same seats as the cluster at %s, "+
			"which reported this. Check the cluster status there to confirm it.", ours, theirs)
	default:
		cause = fmt.Sprintf("The servers at %s were given up or rolled back, and are selling the same seats as this cluster.", theirs)
	}

	lines := "the lines that are missing from the other side's logs"
	if since > 0 {
		lines = fmt.Sprint("the lines with a seq above ", since)
	}
	return fmt.Sprintf(`%s Remove those servers from DNS, and run "systemctl disable --now dems-node dems-frontend" on each, as root. `+
		`To find what they have sold, look in logs/ in their data directories for %s. `+
		`They can then rejoin with "demsd join --set-aside".`, cause, lines)
}

// ownAddresses returns the addresses of this node and of the peers that follow leader, too.
func (s *Split) ownAddresses(leader cluster.NodeID) (addresses []string) {
	statuses, silent := s.Heard()
	for _, site := range s.Peers.Topology().Sites {
		follows := statuses[site.Node].Leader == leader && !slices.Contains(silent, site.Node)
		if site.Node == s.Self || follows {
			addresses = append(addresses, site.Address)
		}
	}
	return addresses
}
