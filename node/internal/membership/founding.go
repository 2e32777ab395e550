package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/node/election"
	"dems/node/internal/directory"
	"dems/node/storage"
	"dems/quorum"
)

const (
	// firstWaitingLog is how long a node waits for its peers before it logs a warning. The nodes of a new cluster
	// normally start at about the same time, so a short wait is expected.
	firstWaitingLog = time.Second
	// listeningTime is the longest that the nodes of a running cluster take to dial a member that has just started.
	listeningTime = 800 * time.Millisecond

	recoverHint = "if most nodes have lost their directories, keep the remaining ones and see demsd recover --help"
	foldersHint = "start the other nodes with their data directories; " + recoverHint
)

var (
	// ErrLostData means that this node's data directory is empty, although the node has been a member of a cluster.
	ErrLostData = errors.New("the data directory is empty, but this node has been a member before")

	// errOtherBackup means that this node and others were not restored from the same backup. Their logs could have the
	// same indexes and terms while their states differ, which Raft would not detect.
	errOtherBackup = errors.New("either all nodes of a cluster must be restored from the same backup, or none")

	errPeerUnready = errors.New("it holds data from a cluster and is not ready: " + foldersHint)
)

// bootstrap waits until every peer has consented, and then writes the cluster's first Raft configuration, in which all
// nodes of the flags are voters. Every initial node writes the same configuration, into a data directory that is either
// empty or restored from the same backup. For goal, see Join.
func (j *Joiner) bootstrap(ctx context.Context) (goal uint64, err error) {
	if err := j.awaitConsent(ctx); err != nil {
		return 0, err
	}

	// An empty directory starts a new cluster. A restored one has a snapshot, and keeps the feature level of its
	// backup.
	if j.Folder.Newest == nil {
		if err := j.Record.checkNew(); err != nil {
			return 0, err
		}
		if err := j.Folder.WishLevel(max(cmp.Or(j.Level, cluster.MaxLevel), cluster.Floor)); err != nil {
			return 0, err
		}
	}

	configuration := election.FirstConfiguration(j.Flags.Founders())
	backup, index := j.Folder.Marker.Backup, uint64(1)
	if backup == (cluster.BackupID{}) {
		err = election.Bootstrap(j.Folder.Log, j.Folder.Snapshots, configuration)
	} else {
		// The log of a restored cluster begins with two entries. The first removes the members of the old cluster from
		// the state, and the node may serve reads once it has applied it. The second is the new configuration.
		goal, index = backup.Index+1, backup.Index+2
		j.Logger.Info("bootstrapping a cluster from a restored backup", "index", backup.Index,
			"digest", backup.Digest)
		err = j.Folder.StartFromBackup(configuration)
	}
	if err != nil {
		return 0, fmt.Errorf("write the first configuration: %w", err)
	}

	j.State.Logged(index, configuration)
	return goal, nil
}

// awaitConsent asks the peers until all of them consent to bootstrapping in the same round. It returns an error if a
// response shows that this node must not bootstrap a cluster; see objections.
func (j *Joiner) awaitConsent(ctx context.Context) error {
	began := time.Now()
	var reasons condition.Set[string] // by peer and reason

	// If the flags list only this node, there is no peer to ask. But the node may have bootstrapped a cluster earlier,
	// which has grown since, and then lost its directory. The other members need time to dial it, so that
	// isCalledByCluster finds them.
	if len(j.Flags.Peers) == 1 && j.Folder.Newest == nil && !wait.For(ctx, listeningTime) {
		return ctx.Err()
	}

	for attempt := 0; ; attempt++ {
		if j.isCalledByCluster(ctx) {
			return errRunning
		}

		objections, err := j.objections(ctx)
		if err != nil {
			return err
		}
		if quorum.MayFound(len(j.Flags.Peers)-len(objections), len(j.Flags.Peers)) {
			return nil
		}

		for _, id := range slices.Sorted(maps.Keys(objections)) {
			if time.Since(began) >= firstWaitingLog && ctx.Err() == nil {
				reasons.Of(fmt.Sprint(id, objections[id])).Report(j.Logger, slog.LevelWarn,
					"waiting for peers: a cluster bootstraps only if all its nodes are new",
					"peer", id, "udp", j.Flags.Peers[id], "why", objections[id])
			}
		}

		if !pause(ctx, attempt) {
			return ctx.Err()
		}
	}
}

// objections asks all peers once. For each peer that does not consent yet, it returns the reason. It returns an error
// instead if waiting cannot help: this node has lost its data, a peer was restored from a different backup, or the
// cluster is already running.
func (j *Joiner) objections(ctx context.Context) (map[cluster.NodeID]error, error) {
	ctx, cancel := context.WithTimeout(ctx, directory.AskTimeout)
	defer cancel()

	objections := make(map[cluster.NodeID]error)
	for id, objection := range ask.All(ctx, j.Flags.Others(), j.askConsent) {
		if errors.Is(objection, ErrLostData) || errors.Is(objection, errOtherBackup) ||
			errors.Is(objection, errRunning) {
			return nil, objection
		}
		if objection != nil {
			objections[id] = objection
		}
	}
	return objections, nil
}

// askConsent returns nil if the status of peer id allows this node to bootstrap the cluster. Otherwise it returns the
// reason.
func (j *Joiner) askConsent(ctx context.Context, id cluster.NodeID) error {
	status, err := j.Peers.StatusAt(ctx, id, "")
	if err != nil {
		return fmt.Errorf("it does not respond: start it, and open its UDP port (%w)", err)
	}

	switch quorum.StandingOf(&status, j.Flags.Self, j.Flags.Founders(), j.Folder.Marker.Backup) {
	case quorum.PeerEmpty:
		return nil
	case quorum.PeerFounded:
		return j.checkUnregistered(ctx, id, status.Leader)
	case quorum.PeerRunning:
		return errRunning
	case quorum.PeerOtherBackup:
		return otherBackup(j.Dir, j.Folder.Marker.Backup, id, status.Backup)
	case quorum.PeerRemovedNode:
		return j.lostData(id, "it has been replaced or removed since the cluster was bootstrapped")
	case quorum.PeerOtherCluster:
		if status.Founders != nil {
			return fmt.Errorf("it is bootstrapping a cluster of %v, but --peers lists %v here; all initial nodes "+
				"need the same list",
				status.Founders, j.Flags.Founders())
		}
		members := quorum.Roster{Members: status.Members}
		return fmt.Errorf("it belongs to a cluster of %v, but --peers lists %v; to add this node, run: %s",
			members.Nodes(), j.Flags.Founders(), j.addCommand())
	default:
		return errPeerUnready
	}
}

// checkUnregistered returns nil if the registry of peer id does not contain this node. The peer has already written the
// first configuration. An empty node may still do the same, unless it has registered before, which means that it has
// lost its data.
//
// leader is the leader that the peer knows, or "". If there is one, the peer must first catch up with it, because an
// outdated registry could lack the registration.
func (j *Joiner) checkUnregistered(ctx context.Context, id, leader cluster.NodeID) error {
	var index uint64
	var err error
	if peer := j.Peers.Peer(leader); peer != nil {
		index, err = peer.ReadIndex(ctx)
	}
	if err != nil {
		return fmt.Errorf("its leader %s does not respond: %w", leader, err)
	}

	registry, err := j.registryOf(ctx, id, index)
	if err != nil {
		return fmt.Errorf("its registry cannot be read: %w", err)
	}

	for _, registered := range registry.Nodes {
		if registered.ID == string(j.Flags.Self) {
			return j.lostData(id, fmt.Sprintf("registered at %s as incarnation %d", registered.Time,
				registered.Incarnation))
		}
	}
	return nil
}

// lostData returns ErrLostData with advice for the operator. evidence is what peer knows about this node's past.
func (j *Joiner) lostData(peer cluster.NodeID, evidence string) error {
	return fmt.Errorf("%w, according to %s: %s: start it with its previous data directory %s, or %w; %s",
		ErrLostData, peer, evidence, j.Dir, storage.ErrReplace, recoverHint)
}

// otherBackup returns errOtherBackup with advice for the operator. The data directory dir was restored from the backup
// own, but nodes, which is one ID or a list, from the backup theirs.
func otherBackup(dir string, own cluster.BackupID, nodes any, theirs cluster.BackupID) error {
	return fmt.Errorf("%w: %v comes from %s, and data directory %s from %s: restore the same backup into an empty "+
		"directory for each node, or start this one with an empty directory and %w; %s",
		errOtherBackup, nodes, theirs, dir, own, storage.ErrReplace, recoverHint)
}
