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

// clockTolerance is how far the clocks of two servers may differ. Beyond it, the status shows a problem.
const clockTolerance = 2 * time.Second

// checkClock compares this machine's clock with that of another server, which showed theirs between from and until.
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

// checkUnused refuses a machine with a past, unless that is an unfinished join or may be set aside.
func (j *join) checkUnused(ctx context.Context) error {
	dir := j.dataFolder(j.found)
	stored, _ := storage.StoredTopology(dir) // a damaged folder is nobody's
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

// hasOtherKeys reports whether the invitation would replace a key or an authority of this machine.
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

// checkMembers demands that every member answers, with this version and this time. Beside a dead member, one more
// voter would make the cluster no safer.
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

// checkMachine checks the disk and the ports. It stops the machine's former services for that, and starts them again
// if a check fails.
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

// checkCalledBack has every member dial the node's port. The request comes from another port, because a firewall
// lets replies pass.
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
