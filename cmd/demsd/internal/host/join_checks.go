package host

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"dems/cluster"
	"dems/node/storage"
	"dems/transport"
)

// clockTolerance is how far the clocks of two servers may differ. The cluster status reports a larger difference as a
// problem.
const clockTolerance = 2 * time.Second

// checkClock returns an error if this machine's clock differs too much from that of the server named other. theirs is a
// reading of that server's clock, taken at some moment between the local times from and until.
func checkClock(other string, theirs, from, until time.Time) error {
	const wrong = "this server's clock is %v %s that of %s: turn on time synchronisation on both, with " +
		"timedatectl set-ntp true"
	if behind := theirs.Sub(until); behind > clockTolerance {
		return fmt.Errorf(wrong, behind.Round(time.Second), "behind", other)
	}
	if ahead := from.Sub(theirs); ahead > clockTolerance {
		return fmt.Errorf(wrong, ahead.Round(time.Second), "ahead of", other)
	}
	return nil
}

// checkUnused returns an error if the machine has data, settings or keys from an earlier use. It accepts those that an
// unfinished join has left, and any that the operator allows to be moved aside with --set-aside.
func (j *join) checkUnused(ctx context.Context) error {
	dir := j.dataFolder(j.found)
	stored, _ := storage.StoredTopology(dir) // a damaged directory yields the zero topology, which matches no cluster
	hasData := holdsData(ctx, dir)
	isUnfinished := j.record.IsNewcomer() && (!holdsCluster(dir) || stored.Cluster == j.record.Cluster)

	const advice = "If this is the right machine, add --set-aside: " + setAsideEffect
	switch {
	case holdsCluster(dir) && isMountPoint(dir):
		return mountPointError(dir)
	case isUnfinished || j.SetAside:
		return nil
	case hasData && stored.Cluster == j.topology.Cluster:
		return fmt.Errorf("%s contains the data of a previous member.\n%s", dir, advice)
	case hasData:
		return fmt.Errorf("%s contains the data of another cluster.\n%s", dir, advice)
	case j.record.Exists || j.found.node != "" || j.found.frontEnd != "" || j.hasOtherKeys():
		return fmt.Errorf("%s shows that this server was set up before.\n%s", configDir, advice)
	}
	return nil
}

// hasOtherKeys reports whether this machine has a CA or a token-signing key that differs from the invitation's.
func (j *join) hasOtherKeys() bool {
	// Each server renews the CA certificate independently, so the certificate is compared only if the key is missing.
	authority := authorityKey
	if !j.has(authorityKey) {
		authority = pkiDir + "/ca.crt"
	}
	for _, name := range []string{authority, tokenKey} {
		if own, err := os.ReadFile(j.Root + name); err == nil && !bytes.Equal(own, j.invitation.Files[name]) {
			return true
		}
	}
	return false
}

// checkMembers checks that every member responds, runs this version, and has a clock that agrees with this machine's. A
// member that is down has to be repaired or removed first. It still counts when the size of a majority is computed, so
// adding one more voter beside it would make the cluster no safer.
func (j *join) checkMembers(ctx context.Context) error {
	for id, got := range j.nodes.statuses(ctx) {
		if got.err != nil {
			return explainSilence(id, j.nodes.addresses[id], got.err)
		}
		if got.Version != j.Version {
			return fmt.Errorf("%s runs version %.64q, but this server has %q: first finish upgrading all servers",
				id, got.Version, j.Version)
		}
		if err := checkClock(string(id), got.Time, got.asked, got.answered); err != nil {
			return err
		}
	}
	return nil
}

// checkMachine checks the node's address, the disk and the ports. To free the ports, it stops any services that the
// machine already runs. It starts them again if a check fails.
func (j *join) checkMachine(ctx context.Context) error {
	if err := cmp.Or(checkNotSharedDomain(j.Address, j.wanted), j.wanted.checkPort80(), checkDisk(j.dataFolder(j.wanted))); err != nil {
		return err
	}
	for _, id := range j.nodes.ids() {
		if j.nodes.addresses[id] == j.Address {
			return fmt.Errorf("%s is the address of the member %s: run demsd join on the new server, with that "+
				"server's own --address", j.Address, id)
		}
	}

	resume, err := j.pause(ctx)
	if err == nil {
		err = firstFailure(ctx, j.checkWebPorts, j.checkCalledBack)
	}
	if err != nil {
		return errors.Join(err, resume())
	}
	return nil
}

func (j *join) checkWebPorts(context.Context) error { return checkPorts(j.wanted) }

// checkCalledBack listens on the new node's port, and asks every member to connect to it. The request is sent from a
// different port. Otherwise a firewall would treat the member's packets as replies, and let them pass even if the port
// is closed.
func (j *join) checkCalledBack(ctx context.Context) error {
	listener, err := j.nodes.listen(j.wanted.node.Get("DEMSD_LISTEN"))
	if err != nil {
		return err
	}
	defer listener.Close()

	for _, id := range j.nodes.ids() {
		if err := retry(ctx, silenceTimeout, func() error { return j.askToCallBack(ctx, id) }); err != nil {
			return err
		}
	}
	return nil
}

func (j *join) askToCallBack(ctx context.Context, id cluster.NodeID) error {
	return j.nodes.call(j.nodes.addresses[id], func(member *transport.Replica) error {
		isReached, err := member.CallBack(ctx, j.Address)
		if err != nil {
			return explainSilence(id, j.nodes.addresses[id], err)
		}
		if !isReached {
			return fmt.Errorf("%s cannot reach this server at %s: open UDP port %s in this server's firewall, or "+
				"pass the correct address to demsd join with --address", id, j.Address, portOf(j.Address))
		}
		return nil
	})
}
