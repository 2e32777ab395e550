package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/ask"
	"dems/internal/wait"
	"dems/node/election"
	"dems/node/storage"
	"dems/quorum"
)

const (
	// firstWaitingLog is how long a founder waits silently: the nodes of a new cluster start together.
	firstWaitingLog = time.Second
	// waitingLogInterval is how often it repeats an unchanged reason.
	waitingLogInterval = 30 * time.Second
	// listeningTime is how long the nodes of a cluster take at most to dial one that has started.
	listeningTime = 800 * time.Millisecond
	// foundersTimeout is how long a proposal waits for the founders before it is refused.
	foundersTimeout = time.Second

	recoverHint = "if most nodes have lost their folders, keep the remaining ones and see demsd recover --help"
	foldersHint = "start the other nodes with their data folders; " + recoverHint
)

var (
	// ErrLostData means that this node has been a member before and lost what it knew.
	ErrLostData = errors.New("the data folder is empty, but this node has been a member before")

	// errOtherBackup means that this node and others were not restored from the same backup. Their
	// logs could have the same entries while their states differ.
	errOtherBackup = errors.New("the nodes of a cluster are all restored from the same backup, or none is")

	errPeerUnready = errors.New("it holds data of a cluster and is not ready: " + foldersHint)
)

// founders returns the sorted IDs of all configured nodes.
func (c *Config) founders() []cluster.NodeID { return slices.Sorted(maps.Keys(c.Peers)) }

// found writes the cluster's first configuration, with all configured nodes as voters, once every
// peer has consented. Every node writes the same, into an empty data folder or one that was
// restored from the same backup. It returns the last entry that the state machine sees.
func (j joiner) found(ctx context.Context) (goal uint64, err error) {
	if err := j.awaitConsent(ctx); err != nil {
		return 0, err
	}

	// A restored cluster keeps the level of its backup.
	if j.folder.Newest == nil {
		if err := j.folder.WishLevel(cmp.Or(j.config.Level, cluster.MaxLevel)); err != nil {
			return 0, err
		}
	}

	configuration := election.FirstConfiguration(j.config.founders())
	backup, index := j.folder.Marker.Backup, uint64(1)
	if backup == (cluster.BackupID{}) {
		err = election.Bootstrap(j.folder.Log, j.folder.Snapshots, configuration)
	} else {
		// With the first of two entries the node leaves the old cluster, and may answer. The
		// configuration is the second.
		goal, index = backup.Index+1, backup.Index+2
		j.config.Logger.Info("begins a cluster that was restored from a backup", "index", backup.Index,
			"digest", backup.Digest)
		err = j.folder.StartFromBackup(configuration)
	}
	if err != nil {
		return 0, fmt.Errorf("write the first configuration: %w", err)
	}

	j.state.configurations.logged.set(index, configuration)
	return goal, nil
}

// awaitConsent asks the peers until all of them consent in one round. It returns an error if one
// knows that this node must never found a cluster.
func (j joiner) awaitConsent(ctx context.Context) error {
	began := time.Now()
	logged := make(map[string]time.Time) // by peer and reason

	// A node that has founded a cluster alone has nobody to ask when it comes back without its folder.
	if len(j.config.Peers) == 1 && j.folder.Newest == nil && !wait.For(ctx, listeningTime) {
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
		if quorum.MayFound(len(j.config.Peers)-len(objections), len(j.config.Peers)) {
			return nil
		}

		maps.DeleteFunc(logged, func(_ string, at time.Time) bool { return time.Since(at) >= waitingLogInterval })
		for _, id := range slices.Sorted(maps.Keys(objections)) {
			line := fmt.Sprint(id, objections[id])
			if logged[line].IsZero() && time.Since(began) >= firstWaitingLog && ctx.Err() == nil {
				j.config.Logger.Warn("waiting for peers: a cluster is founded only when all its nodes are new",
					"peer", id, "udp", j.config.Peers[id], "why", objections[id])
				logged[line] = time.Now()
			}
		}

		if !pause(ctx, attempt) {
			return ctx.Err()
		}
	}
}

// objections asks all peers once, and returns why some do not consent yet. The error is a refusal
// for good.
func (j joiner) objections(ctx context.Context) (map[cluster.NodeID]error, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	objections := make(map[cluster.NodeID]error)
	for id, objection := range ask.All(ctx, j.config.peers(), j.askConsent) {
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
func (j joiner) askConsent(ctx context.Context, id cluster.NodeID) error {
	status, err := j.statusAt(ctx, id, "")
	if err != nil {
		return fmt.Errorf("it does not answer: start it, and let UDP pass to its address (%w)", err)
	}

	switch quorum.StandingOf(&status, j.config.ID, j.config.founders(), j.folder.Marker.Backup) {
	case quorum.PeerEmpty:
		return nil
	case quorum.PeerFounded:
		return j.checkUnregistered(ctx, id, status.Leader)
	case quorum.PeerRunning:
		return errRunning
	case quorum.PeerOtherBackup:
		return j.otherBackup(id, status.Backup)
	case quorum.PeerRemovedNode:
		return j.lostData(id, "it has been replaced or removed since the cluster was founded")
	case quorum.PeerOtherCluster:
		if status.Founders != nil {
			return fmt.Errorf("it founds a cluster of %v, but --peers names %v here; all founders need the same list",
				status.Founders, j.config.founders())
		}
		members := quorum.Roster{Members: status.Members}
		return fmt.Errorf("it belongs to a cluster of %v, but --peers names %v; to add this node, run: "+
			"demsctl cluster upgrade --yes && %s", members.Nodes(), j.config.founders(), j.addCommand())
	default:
		return errPeerUnready
	}
}

// checkUnregistered returns nil if a peer has never registered this node. If the peer knows a
// leader, its registry has to cover everything acknowledged.
func (j joiner) checkUnregistered(ctx context.Context, id, leader cluster.NodeID) error {
	var index uint64
	var err error
	if peer := j.peers.Peer(leader); peer != nil {
		index, err = peer.ReadIndex(ctx)
	}
	if err != nil {
		return fmt.Errorf("its leader %s does not answer: %w", leader, err)
	}

	registry, err := j.registryOf(ctx, id, index)
	if err != nil {
		return fmt.Errorf("its registry cannot be read: %w", err)
	}

	for _, registered := range registry.Nodes {
		if registered.ID == string(j.config.ID) {
			return j.lostData(id, fmt.Sprintf("registered at %s as incarnation %d", registered.Time,
				registered.Incarnation))
		}
	}
	return nil
}

// lostData says how a peer knows this node, and what to do.
func (j joiner) lostData(peer cluster.NodeID, evidence string) error {
	return fmt.Errorf("%w, says %s: %s: start it with its old data folder %s, or %w; %s",
		ErrLostData, peer, evidence, j.config.DataDir, storage.ErrReplace, recoverHint)
}

// otherBackup says which nodes come from which backup, and what to do.
func (r *replica) otherBackup(nodes any, theirs cluster.BackupID) error {
	return fmt.Errorf("%w: %v comes from %s, and data folder %s from %s: restore the same backup into an empty folder "+
		"for each node, or start this one with an empty folder and %w; %s",
		errOtherBackup, nodes, theirs, r.config.DataDir, r.folder.Marker.Backup, storage.ErrReplace, recoverHint)
}

// awaitFounders returns nil once an entry of a kind may be ordered. Entries from front ends wait
// until all founders have registered and the cluster has its level.
func (s *server) awaitFounders(ctx context.Context, kind cluster.EntryKind) error {
	isFromFrontEnd := kind == cluster.BatchEntry || kind == cluster.RegisterFrontEndEntry ||
		kind == cluster.RevocationEntry
	if !isFromFrontEnd || s.founded.Load() {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, foundersTimeout)
	defer cancel()
	for {
		index, awaited, level := s.foundingState()
		if len(awaited) == 0 && level == 0 {
			s.founded.Store(true)
			return nil
		}

		if s.state.applied.wait(ctx, index+1) != nil {
			return cluster.NewReplicaError(cluster.NotApplied,
				fmt.Errorf("the cluster is being founded and waits for the nodes %v to register", awaited))
		}
	}
}

// foundingState returns the index of the state, the founders that have not registered in it, and the
// level that is still to be ordered, 0 if none.
func (s *server) foundingState() (index uint64, awaited []cluster.NodeID, level cluster.Level) {
	s.state.view(func(machine *fsm.Machine) {
		index = machine.Index()
		members, registry := machine.Members(), machine.Registry()
		switch {
		case len(members) == 0 || index <= s.folder.Marker.Backup.Index: // before the first configuration
			awaited = s.config.founders()
		case !machine.Topology().HasID():
			awaited, level = quorum.AwaitedFounders(members, &registry), machine.FoundingLevel()
		}
	})
	return index, awaited, level
}
