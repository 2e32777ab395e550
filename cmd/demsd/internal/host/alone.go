package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"dems/cluster"
	"dems/internal/program/input"
	"dems/internal/stored/memberfile"
	"dems/node/storage"
	"dems/transport"
)

// membership returns what this machine knows about its cluster. That is normally the members file, a list that the node
// keeps outside its data directory (see package memberfile). It uses the topology in the data directory instead if the
// file lists no members, or is older than that topology.
func (h *Host) membership(c *config) memberfile.Record {
	record := h.members()
	topology, _ := storage.StoredTopology(h.dataFolder(c)) // a damaged directory yields the zero topology
	isNewer := topology.Cluster == record.Cluster && topology.Index > record.Index
	if topology.HasID() && (len(record.Members) == 0 || isNewer) {
		return memberfile.Of(cmp.Or(c.nodeID(), record.Node, firstNode), &topology)
	}
	return record
}

// lostFolderError returns the error, with advice, for one of several servers whose data is missing from dir.
func lostFolderError(record memberfile.Record, dir string) error {
	advice := fmt.Sprintf("run demsctl cluster replace %s", record.Node)
	if len(record.Others()) == 1 {
		advice = "run demsd go-alone on the other server, and join this one again"
	}
	return fmt.Errorf("this server is one of several, but its data is not in %s: mount its disk, or move the "+
		"directory back.\n"+
		"If the data is lost, %s", dir, advice)
}

// checkOthersStopped returns nil if this server may become a cluster of its own: either it is the only server, or the
// others are stopped. A server that does not respond may still be running, so the operator must also confirm with
// --others-stopped that they are stopped; isConfirmed is that flag.
//
// A node that responds with the status Fresh counts as stopped. It has not taken part in a cluster with its current
// data directory, so it is not selling seats. An example is an empty node that is waiting to join.
func (h *Host) checkOthersStopped(ctx context.Context, c *config, isConfirmed bool) error {
	if c.node == "" {
		return errors.New("this server is not set up: run demsd setup first")
	}
	record := h.membership(c)
	if c.hasOneNode() && len(record.Others()) == 0 {
		return nil
	}

	if !isConfirmed {
		return errors.New("this server is one of several, and two clusters would sell the same seats.\n" +
			"First remove all other servers from DNS, including lost ones, which could come back and sell seats.\n" +
			"On every other server that still exists, run\n  " + stopServices + "\n" +
			"If the servers have only changed their addresses, use demsd move instead.\n" +
			"Otherwise, run this command again with --others-stopped, and then rejoin them: see " +
			"docs/operating/server-recovery.md")
	}

	others, err := dialNodes(h.pkiFolder(c), c.nodeID(), cluster.ID{}, record.Others())
	if err != nil {
		return err
	}
	defer others.endpoint.Close()
	for id, got := range others.statuses(ctx) {
		if got.err == nil && !got.Fresh {
			return fmt.Errorf("%s is still running at %s: first run %s there", id, others.addresses[id], stopServices)
		}
		if transport.IsRejection(got.err) {
			return fmt.Errorf("a server is still running at %s, the address of %s, and does not accept this one "+
				"(%w).\n"+
				"If that server is selling seats, run demsd invite there and demsd join --set-aside here. "+
				"Otherwise, first run %s there.\n"+
				"If that address is no longer yours, block it in this server's firewall", others.addresses[id], id, got.err, stopServices)
		}
	}
	return ctx.Err()
}

// dropOtherNodes removes other nodes from DEMSD_PEERS and DEMSD_NODES, where an operator may have added them manually.
// The restored node would otherwise wait for them to bootstrap the new cluster. The node's own entry gets its recorded
// address, because it may have moved. The change is harmless if the restore fails, because the node and the front end
// then find the other members in the members file.
func (h *Host) dropOtherNodes(c *config) error {
	recorded := h.membership(c).Members[c.nodeID()]
	for _, peer := range input.List(c.node.Get("DEMSD_PEERS")) {
		if id, address, _ := strings.Cut(peer, "="); input.Trim(id) == string(c.nodeID()) {
			if err := h.edit(nodeConf, &c.node, "DEMSD_PEERS", peerOf(c.nodeID(), cmp.Or(recorded, input.Trim(address)))); err != nil {
				return err
			}
		}
	}

	if len(input.List(c.frontEnd.Get("DEMSD_NODES"))) <= 1 {
		return nil
	}
	return h.edit(frontEndConf, &c.frontEnd, "DEMSD_NODES", localAddress(c.node.Get("DEMSD_LISTEN")))
}

// publishedWithOthers returns the IP addresses that DNS has for the front end's domain, if some of them seem to belong
// to the servers in others. Otherwise it returns nil. DNS may list public addresses while others has private ones, so
// more than one IPv4 address, or more than one IPv6 address, also counts as a sign of other servers.
func publishedWithOthers(ctx context.Context, c *config, others map[cluster.NodeID]string) []string {
	domains := c.domains()
	if len(domains) == 0 || len(others) == 0 || c.isBehindBalancer() { // a balancer may have several addresses
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	// If the lookup fails, the operator still gets the general advice to remove the other servers from DNS.
	published, _ := net.DefaultResolver.LookupHost(ctx, domains[0])

	ipv6, hasOther := 0, false
	for _, ip := range published {
		if strings.Contains(ip, ":") {
			ipv6++
		}
		for _, address := range others {
			hasOther = hasOther || hostOf(address) == ip
		}
	}
	if hasOther || ipv6 > 1 || len(published)-ipv6 > 1 {
		return slices.Sorted(slices.Values(published))
	}
	return nil
}

// GoAlone turns one of several servers into a single-server cluster with the data that it has. It stops the services,
// and calls rebuild to fill the new data directory dir from the current one, former. The results are as for Restore.
//
// With two servers, every commit needs both, so the survivor has every committed entry. Recovering and restoring its
// data avoids forcing a change of Raft's configuration. It also gives the cluster a new ID, which keeps the lost server
// out.
func (h *Host) GoAlone(ctx context.Context, othersStopped bool, rebuild func(former, dir string) error) (*Restored, error) {
	lock, err := h.lockMachine(ctx)
	if err != nil {
		return nil, err
	}
	defer lock.Close()

	c, err := h.readConfig()
	if err != nil {
		return nil, err
	}
	if h.membership(c).IsNewcomer() {
		return nil, unchanged(errors.New("this server was removed or has not finished joining, so it may be " +
			"missing orders: join it again, or restore a backup"))
	}
	if err := h.checkOthersStopped(ctx, c, othersStopped); err != nil {
		return nil, unchanged(err)
	}

	dir := h.dataFolder(c)
	topology, err := storage.StoredTopology(dir)
	voters := topology.Nodes(cluster.Joined, cluster.Leaving)
	if othersStopped {
		// Count joining nodes too. Such a node may have become a voter in Raft, and have been lost before the topology
		// recorded that. This node would then have no majority alone.
		voters = append(voters, topology.Nodes(cluster.Joining)...)
	}

	// If the node is already the only voter, there is nothing to rebuild. Still start the services, because an earlier
	// run may have been killed just before that step.
	if err == nil && holdsCluster(dir) && len(voters) <= 1 {
		if err := h.startNode(ctx, c); err != nil {
			return nil, err
		}
		return &Restored{Dir: dir, Leftovers: describeLeftovers(realPath(dir))}, h.systemctl(ctx, "restart", frontEndUnit)
	}

	resume, err := h.pause(ctx)
	if err != nil {
		return nil, errors.Join(err, resume())
	}
	restored, err := h.replaceFolder(ctx, c, FillFunc(func(spare string) error { return rebuild(dir, spare) }))
	if restored == nil {
		err = errors.Join(err, resume())
	}
	return restored, err
}
