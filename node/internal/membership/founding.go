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
	// firstWaitingLog is how long a founder waits silently: the nodes of a new cluster start together.
	firstWaitingLog = time.Second
	// listeningTime is how long the nodes of a cluster take at most to dial one that has started.
	listeningTime = 800 * time.Millisecond

	recoverHint = "if most nodes have lost their directories, keep the remaining ones and see demsd recover --help"
	foldersHint = "start the other nodes with their data directories; " + recoverHint
)

var (
	// ErrLostData means that this node has been a member before and lost what it knew.
	ErrLostData = errors.New("the data directory is empty, but this node has been a member before")

	// errOtherBackup means that this node and others were not restored from the same backup. Their
	// logs could have the same entries while their states differ.
	errOtherBackup = errors.New("either all nodes of a cluster must be restored from the same backup, or none")

	errPeerUnready = errors.New("it holds data from a cluster and is not ready: " + foldersHint)
)

// bootstrap writes the cluster's first configuration, with all configured nodes as voters, once every
// peer has consented. Every node writes the same, into an empty data folder or one that was
// restored from the same backup. It returns the last entry that the state machine sees.
func (j *Joiner) bootstrap(ctx context.Context) (goal uint64, err error) {
	if err := j.awaitConsent(ctx); err != nil {
		return 0, err
	}

	// A restored cluster keeps the level of its backup.
	if j.Folder.Newest == nil {
		if err := j.Record.checkNew(); err != nil {
			return 0, err
		}
		if err := j.Folder.WishLevel(cmp.Or(j.Level, cluster.MaxLevel)); err != nil {
			return 0, err
		}
	}

	configuration := election.FirstConfiguration(j.Flags.Founders())
	backup, index := j.Folder.Marker.Backup, uint64(1)
	if backup == (cluster.BackupID{}) {
		err = election.Bootstrap(j.Folder.Log, j.Folder.Snapshots, configuration)
	} else {
		// With the first of two entries the node leaves the old cluster, and may answer. The
		// configuration is the second.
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

// awaitConsent asks the peers until all of them consent in one round. It returns an error if one
// knows that this node must never found a cluster.
func (j *Joiner) awaitConsent(ctx context.Context) error {
	began := time.Now()
	var reasons condition.Set[string] // by peer and reason

	// A node that has founded a cluster alone has nobody to ask when it comes back without its folder.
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

// objections asks all peers once, and returns why some do not consent yet. The error is a refusal
// for good.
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

// askConsent returns nil if a peer consents that this node founds the cluster.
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
		return fmt.Errorf("it belongs to a cluster of %v, but --peers lists %v; to add this node, run: demsctl "+
			"cluster upgrade --yes && %s", members.Nodes(), j.Flags.Founders(), j.addCommand())
	default:
		return errPeerUnready
	}
}

// checkUnregistered returns nil if a peer has never registered this node. If the peer knows a
// leader, its registry has to cover everything acknowledged.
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

// lostData says how a peer knows this node, and what to do.
func (j *Joiner) lostData(peer cluster.NodeID, evidence string) error {
	return fmt.Errorf("%w, according to %s: %s: start it with its previous data directory %s, or %w; %s",
		ErrLostData, peer, evidence, j.Dir, storage.ErrReplace, recoverHint)
}

// otherBackup says which nodes come from another backup than a data folder, and what to do.
func otherBackup(dir string, own cluster.BackupID, nodes any, theirs cluster.BackupID) error {
	return fmt.Errorf("%w: %v comes from %s, and data directory %s from %s: restore the same backup into an empty "+
		"directory for each node, or start this one with an empty directory and %w; %s",
		errOtherBackup, nodes, theirs, dir, own, storage.ErrReplace, recoverHint)
}
