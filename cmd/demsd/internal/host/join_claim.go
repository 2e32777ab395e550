package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dems/cluster"
	"dems/internal/stored/memberfile"
	"dems/node/storage"
	"dems/transport"
)

// claim is the result of checking a machine that appears to be a voting member already, because it has a member's files
// or address. Neither proves anything, because cloud machines are cloned and rolled back to disk snapshots. checkClaim
// therefore asks the running cluster which process it reaches as that member.
type claim int

const (
	noClaim   claim = iota // the machine has neither the files nor the address of a member
	confirmed              // the cluster reaches this machine as that member
	copied                 // the cluster reaches another machine, so this one joins as a new server
	vacated                // no reachable machine has the member's data, so it is removed, and this one joins instead
)

const (
	stopServices   = "systemctl disable --now " + nodeUnit + " " + frontEndUnit
	setAsideEffect = "this stops its services, and keeps its data under another name"
)

var errInviterBehind = errors.New("the inviting server was rolled back to before a join, for example from a disk " +
	"snapshot or clone")

// checkInviter returns errInviterBehind if known, this machine's record of the same cluster, lists voting members that
// are missing from theirs, the topology of the inviting cluster. A topology still lists a voter after its removal, so
// the inviting server must have been rolled back to before those members joined, and lacks all writes since then.
func checkInviter(known memberfile.Record, theirs *cluster.Topology) error {
	lacking := slices.DeleteFunc(slices.Sorted(maps.Keys(known.Members)), func(id cluster.NodeID) bool { return theirs.Site(id).Phase != "" })
	if known.Cluster != theirs.Cluster || len(lacking) == 0 {
		return nil
	}
	return fmt.Errorf("%w: it has no record of %v, and is selling seats independently.\n"+
		"Leave this server running, and remove the inviting one from DNS. Then join in the opposite direction:\n  "+
		"demsd invite here, piped into demsd join --set-aside there\n"+
		"If there were only two servers, first stop the services there, and run demsd go-alone here", errInviterBehind, lacking)
}

// claimsVote reports whether the node in this machine's members file is a voting member of the cluster.
//
// Two more conditions apply if that file is from an unfinished join (IsNewcomer). The address must match, because
// another machine may have joined with the same ID since. And the phase Leaving does not count, because a node whose
// join is withdrawn passes through that phase without ever having been a voter.
func (j *join) claimsVote() bool {
	site := j.topology.Site(j.record.Node)
	isHere := !j.record.IsNewcomer() || j.found.node.Get("DEMSD_PEERS") == peerOf(site.Node, site.Address)
	votes := site.Phase == cluster.Joined || site.Phase == cluster.Leaving && !j.record.IsNewcomer()
	return j.record.Cluster == j.topology.Cluster && votes && isHere
}

// claimedSite returns the voting member that this machine appears to be: the one in its files, or else the one that has
// its address. It returns the zero Site if there is none.
func (j *join) claimedSite(ctx context.Context) (cluster.Site, error) {
	if j.claimsVote() {
		return j.topology.Site(j.record.Node), nil
	}
	err := j.findAddress(ctx)
	for _, site := range j.topology.Sites {
		if site.Phase == cluster.Joined && site.Address == j.Address {
			return site, err
		}
	}
	return cluster.Site{}, err
}

// checkClaim sets j.claim if this machine appears to be a voting member. It does nothing if j.claim is already set. For
// the claims copied and vacated, it returns an error unless the operator has passed --set-aside.
func (j *join) checkClaim(ctx context.Context) error {
	if j.claim != noClaim {
		return nil
	}
	site, err := j.claimedSite(ctx)
	if err != nil || site.Node == "" {
		return err
	}
	own, reached, err := j.findProcesses(ctx, site)
	if err != nil {
		return err
	}

	var cause string
	isElsewhere, isAnswered := reached != own && reached.Node == site.Node, reached != transport.Process{}
	switch stored, _ := storage.StoredTopology(j.dataFolder(j.found)); { // a damaged directory yields the zero topology
	case !j.claimsVote() && (isElsewhere || stored.Cluster == j.topology.Cluster && reached.Node == site.Node):
		// Only the address matches, and the member is alive: on another machine, or on this one with the cluster's
		// data. The operator has passed the wrong --address, or is on the wrong machine.
		return fmt.Errorf("%s is the address of the member %s: run demsd join on the new server, with that "+
			"server's own --address", site.Address, site.Node)
	case !j.claimsVote():
		j.claim, cause = vacated, "this machine has the address of %[1]s, %[2]s, but not its data: it is either "+
			"new or was rolled back to before it joined.\n"+
			"To remove %[1]s and join in its place"
	case isElsewhere:
		j.claim, cause = copied, "this machine is a copy of the server of %[1]s, and the original is running at "+
			"%[2]s.\n"+
			"To join it as a new server"
	case len(j.nodes.addresses) == 1 && own != j.invitation.Inviter:
		// This machine appears to be the only member, so its node must be the process that wrote the invitation. It is
		// not: either the node has restarted since, or this is a clone with the original's address.
		return fmt.Errorf("%s does not reach the process that created the invitation. Create a new invitation.\n"+
			"If this machine is a copy of that server, first give it an address of its own", site.Address)
	case len(j.nodes.addresses) > 1 && isAlone(&stored, site.Node):
		j.claim, cause = vacated, "this server was rolled back to before the others joined, for example from a "+
			"disk snapshot, so it no longer has the cluster's data as %[1]s.\n"+
			"To remove %[1]s and join it as a new server"
	case reached != own || !isAnswered:
		j.claim, cause = vacated, "the cluster cannot reach this machine as %[1]s at %[2]s. Open that UDP port "+
			"or, if the machine has a new address, run demsd move with that address.\n"+
			"If it is a copy of a lost server, and you want it to replace that server"
	default:
		j.claim = confirmed
		return nil
	}

	if !j.SetAside {
		return fmt.Errorf("%s, add --set-aside: %s", fmt.Sprintf(cause, site.Node, site.Address), setAsideEffect)
	}
	if j.claim == vacated {
		j.nodes.vacated = site.Node
	}
	return nil
}

// isAlone reports whether id is the only voting member in topology. Such a node accepts writes without any other node.
func isAlone(topology *cluster.Topology, id cluster.NodeID) bool {
	return slices.Equal(topology.Nodes(cluster.Joined, cluster.Leaving), []cluster.NodeID{id})
}

var errUnreached = errors.New("nobody answers")

// findProcesses identifies two processes: own listens on this machine's node port, and reached is the one that the
// leader reaches at the address of site. Each is zero if there is no such process. If they are equal and not zero, the
// cluster reaches this machine at that address.
func (j *join) findProcesses(ctx context.Context, site cluster.Site) (own, reached transport.Process, err error) {
	listen := cmp.Or(j.found.node.Get("DEMSD_LISTEN"), listenAddress(site.Address))
	err = retry(ctx, silenceTimeout, func() error {
		leader, err := j.refreshTopology(ctx)
		if err != nil {
			return err
		}

		// If the local node is stopped, do not start it, because it might accept writes as a separate cluster. Listen
		// on its port instead, which is enough to see whether the leader's call arrives here.
		hasPort := j.isActive(ctx, nodeUnit)
		if !hasPort {
			if placeholder, err := j.nodes.listen(listen); err == nil {
				defer placeholder.Close()
				hasPort = true
			}
		}
		identifyOwn := func() (transport.Process, error) {
			if !hasPort {
				return transport.Process{}, nil
			}
			return j.nodes.identify(ctx, localAddress(listen))
		}

		if own, err = identifyOwn(); err != nil {
			return fmt.Errorf("this machine's node does not respond (%w): first run systemctl stop %s", err, nodeUnit)
		}
		if reached, err = j.identifyThrough(ctx, leader, site.Address); err != nil {
			return err
		}
		if later, err := identifyOwn(); err != nil || later != own {
			return fmt.Errorf("this machine's node keeps restarting: first run systemctl stop %s", nodeUnit)
		}
		if reached == (transport.Process{}) {
			// The member may only be restarting, so keep trying until silenceTimeout.
			return errUnreached
		}
		return nil
	})
	if errors.Is(err, errUnreached) {
		err = nil
	}
	return own, reached, err
}

// identifyThrough returns the process that the leader, which is at the address leader, reaches at address. It asks the
// leader because this machine may be unable to reach its own public address, for example behind NAT.
func (j *join) identifyThrough(ctx context.Context, leader, address string) (process transport.Process, err error) {
	if leader == address {
		process, err = j.nodes.identify(ctx, address)
	} else {
		err = j.nodes.call(leader, func(member *transport.Replica) (err error) {
			process, err = member.IdentifyAt(ctx, address)
			return err
		})
	}
	return process, err
}

// vacate removes the member j.nodes.vacated, which this machine replaces, and waits until the removal is complete.
func (j *join) vacate(ctx context.Context) error {
	site := j.topology.Site(j.nodes.vacated)
	err := retry(ctx, silenceTimeout, func() error {
		leader, err := j.refreshTopology(ctx)
		if err != nil || j.topology.Site(site.Node).Phase != cluster.Joined {
			return err
		}
		return j.nodes.change(ctx, leader, cluster.Change{Kind: cluster.RemoveNode, Node: site.Node})
	})
	if err != nil {
		return err
	}

	return retry(ctx, j.Timeout, func() error {
		if _, err := j.refreshTopology(ctx); err != nil || j.topology.Site(site.Node).Phase == cluster.Removed {
			return err
		}
		return leavingError(site.Node)
	})
}

// describeIndependentSales returns text for the error of a failed join. It says whether this machine is running as a
// separate cluster, which could sell the same seats as the inviting one, and how to stop it. It returns "" if the
// machine is a confirmed member or has no cluster's data, or if ctx is done.
func (j *join) describeIndependentSales(ctx context.Context) string {
	if j.claim == confirmed || ctx.Err() != nil || !holdsCluster(j.dataFolder(j.found)) {
		return ""
	}

	const isNot = "This machine is not selling seats independently.\n"
	const stop = " Unless that is what you want, keep it out of DNS, and stop it now:\n  " + stopServices + "\n"
	if !j.isActive(ctx, nodeUnit) || !j.isActive(ctx, frontEndUnit) {
		return isNot
	}
	status, err := j.ownStatus(ctx)
	if err != nil {
		return "This machine may be selling seats independently." + stop
	}

	isApart := status.Topology.Cluster != j.invitation.Cluster || isAlone(&status.Topology, status.ID) ||
		j.nodes.addresses[status.Leader] == ""
	if status.Leader == "" || !isApart {
		return isNot
	}
	return "This machine is selling seats independently of the cluster that issued the invitation." + stop +
		"Its sales are not in that cluster. They remain in its data directory, which --set-aside keeps.\n"
}

// ownStatus returns the status of this machine's node. It uses the machine's own certificates instead of j.nodes,
// because the node may trust a different CA than the invitation's.
func (j *join) ownStatus(ctx context.Context) (cluster.NodeStatus, error) {
	own, err := dialNodes(j.pkiFolder(j.found), j.found.nodeID(), cluster.ID{}, nil)
	if err != nil {
		return cluster.NodeStatus{}, err
	}
	defer own.endpoint.Close()

	got := own.status(ctx, j.found.nodeID(), localAddress(j.found.node.Get("DEMSD_LISTEN")))
	return got.NodeStatus, got.err
}
