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
	// splitInterval is the time between two rounds of the search for a second cluster.
	splitInterval = 5 * time.Second
	// The former members are contacted only in one of every formerRounds rounds, because their addresses may belong to
	// somebody else by now.
	formerRounds = 6
	// visitTimeout bounds one status request to a possible rival, and the sending of the alarms.
	visitTimeout = 3 * time.Second
)

// Split detects a rival: a second cluster that has a leader, and sells the same seats as this one. For example, an
// operator gives up on lost servers and restores the cluster without them, and later a majority of those servers
// returns. A rival also arises if servers are rolled back to before a change of the members.
//
// A node asks two kinds of address for their status: those of non-members that have dialled it ("strangers"), and those
// of the former members in its Record. If it finds a rival, it reports the problem TwoClusters. It also sends the rival
// an alarm, because a server whose certificate is revoked cannot ask for a status itself. Split never stops either
// cluster, since one lying node could then stop any cluster.
type Split struct {
	Self     cluster.NodeID
	Backup   cluster.BackupID // the backup that the cluster was restored from; zero if none
	Record   *Record
	Endpoint *transport.Endpoint
	Raft     *lifecycle.Raft
	Peers    interface{ Topology() cluster.Topology }
	// Heard returns the last status of each peer, and the peers that are silent.
	Heard func() (statuses map[cluster.NodeID]cluster.NodeStatus, silent []cluster.NodeID)

	confirmed atomic.Pointer[rivals] // the rivals that the last two rounds have both found
}

// rivals maps the address of each node of a rival to an alarm. The alarm is from this node's point of view: IsGivenUp
// means that this node's cluster is the one that should stop.
type rivals map[string]transport.Alarm

// Watch searches for a rival until ctx ends. It reports only what two consecutive rounds have found, because the
// statuses of a single cluster can contradict each other for a moment.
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

// findRivals returns the nodes of a rival among addresses and, if withFormer is true, among the former members.
func (s *Split) findRivals(ctx context.Context, addresses []string, withFormer bool) rivals {
	own := side{s.Peers.Topology(), s.Raft.Member().Leader(), s.Backup}
	if own.leader == "" { // without a leader, this cluster sells nothing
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
		// A node that has dialled this one treats it as a member. But the address of a former member may have been
		// reused, so the node there counts only if it still belongs to the former cluster.
		isRelated := slices.Contains(addresses, address) || status.Topology.Cluster == former.Cluster
		if alarm, isRival := own.compare(side{status.Topology, status.Leader, status.Backup}, &former); isRival && isRelated {
			// A revoked server must not be able to make this cluster advise its own shutdown.
			alarm.IsGivenUp = alarm.IsGivenUp && s.isTrusted(ctx, address)
			found[address] = alarm
		}
	}
	return found
}

// detectRehearsal checks whether this node is a copy on which an operator is practising a restore. It is one if the
// original node still responds at this node's previous address, as a member of the previous cluster. The former members
// were then not given up and are no rival, so the node forgets them.
//
// The check runs only at the first start after a restore, and clears Former.Own to record that. An original that
// responds only later counts as a lost server that has returned, and is reported.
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

// visit returns the status of the node at address, or the zero status. It works even if that node's certificate is
// revoked.
func (s *Split) visit(ctx context.Context, address string) cluster.NodeStatus {
	status, _ := statusOnce(ctx, s.Endpoint.Visit(address))
	return status
}

// isTrusted reports whether the node at address also responds on an ordinary connection. Unlike the connection of
// visit, that fails if the node's certificate is revoked.
func (s *Split) isTrusted(ctx context.Context, address string) bool {
	_, err := statusOnce(ctx, s.Endpoint.Replica(address))
	return err == nil
}

// statusOnce returns the status of node, whichever cluster it belongs to, and closes node.
func statusOnce(ctx context.Context, node *transport.Replica) (cluster.NodeStatus, error) {
	defer node.Close()
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()

	node.Expect(cluster.ID{})
	return node.Status(ctx)
}

// sendAlarms sends an alarm to each node in found. It inverts IsGivenUp, because the receiver is on the other side.
func (s *Split) sendAlarms(ctx context.Context, found rivals) {
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()

	send := func(ctx context.Context, address string) error {
		visited := s.Endpoint.Visit(address)
		defer visited.Close()
		return visited.Alarm(ctx, transport.Alarm{IsGivenUp: !found[address].IsGivenUp, Since: found[address].Since})
	}
	// Errors are ignored: the next round sends the alarms again.
	for range ask.All(ctx, slices.Collect(maps.Keys(found)), send) {
	}
}

// side is one of two clusters that may be rivals, as one of its nodes reports it.
type side struct {
	topology cluster.Topology
	leader   cluster.NodeID
	backup   cluster.BackupID
}

// compare reports whether other is a rival of s, and returns the alarm from the point of view of s. other is a cluster
// that has or had this node as a member.
func (s side) compare(other side, former *memberfile.Former) (alarm transport.Alarm, isRival bool) {
	if other.leader == "" || !other.topology.HasID() || !s.topology.HasID() {
		return alarm, false
	}
	// A restore gives a cluster a new ID. If s was restored, other is the cluster that was given up. If not, it is left
	// to the restored side to detect the rivalry and send an alarm.
	if other.topology.Cluster != s.topology.Cluster {
		return transport.Alarm{Since: s.lastShared(other.topology.Cluster, former)}, s.backup != cluster.BackupID{}
	}

	// Both sides have the same ID. They are rivals if they have different leaders, and one side does not know the
	// other's leader as a member. If each knows the other's leader, this may just be an election in one cluster.
	//
	// One of two such rivals was rolled back to before a change of the members, and should stop. A topology keeps the
	// site of a voter even after its removal, so the side with fewer sites is the older one. The index breaks a tie.
	age := cmp.Or(cmp.Compare(len(s.topology.Sites), len(other.topology.Sites)), cmp.Compare(s.topology.Index, other.topology.Index))
	couldAgree := s.hasNode(other.leader) && other.hasNode(s.leader)
	return transport.Alarm{IsGivenUp: age < 0}, other.leader != s.leader && !couldAgree
}

// lastShared returns the last log index that s, a restored cluster, has in common with the cluster other, or 0 if that
// is unknown. Normally it is the index of the backup. But s may have been restored again since it parted from other, so
// former records the index of the restore that separated them.
func (s side) lastShared(other cluster.ID, former *memberfile.Former) uint64 {
	switch {
	case former.Index == 0:
		return s.backup.Index
	case former.Cluster == other:
		return min(former.Index, s.backup.Index)
	}
	return 0
}

// hasNode reports whether id is a current node of s. That includes a node that is joining or leaving.
func (s side) hasNode(id cluster.NodeID) bool {
	phase := s.topology.Site(id).Phase
	return phase != "" && phase != cluster.Removed
}

// Problem returns the problem TwoClusters if this node has found a rival or received an alarm, and nil otherwise. A
// node without a leader reports nothing, because its side is not selling. The problem's detail contains the addresses
// of servers.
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

// describeRivals returns the text of the problem: which servers to stop, and how to find out what they have sold. own
// has the addresses of this side. If the alarms in sources disagree on which side should stop, the text says so.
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

// ownAddresses returns the addresses of this side: those of this node, and of the responding peers that also follow
// leader.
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
