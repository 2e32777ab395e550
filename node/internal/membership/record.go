package membership

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/stored/memberfile"
	"dems/node/storage"
)

// formerLifetime is how long after a restore Split keeps contacting the former members. After that, it notices them
// only if they dial this node.
const formerLifetime = 90 * 24 * time.Hour

// Record maintains the members file (--members-file), in which a node lists the members of its cluster. The file is
// outside the data directory, so it survives if that directory is lost or rolled back. If Path is "", nothing is
// recorded.
type Record struct {
	Path   string
	Self   cluster.NodeID
	Dir    string // the data directory, for error messages
	Logger *slog.Logger

	recorded memberfile.Record // the content of the file at the time of Load
	restored uint64            // the index of the backup that the data directory was restored from; 0 if none

	// unsaved is what the last write has failed to store, or nil. It changes only while mu is held, but Problems reads it
	// without mu, so that a slow write doesn't delay the node's status.
	unsaved atomic.Pointer[memberfile.Record]

	mu sync.Mutex // guards the file, from reading it until it is written
}

// Load reads the file. If folder is empty, Load adds the recorded members to peers, so that the node looks for its
// cluster there. It returns an error if folder is outdated; see checkNotAlone.
func (r *Record) Load(folder *storage.Folder, peers map[cluster.NodeID]string) error {
	r.recorded, r.restored = memberfile.Read(r.Path), folder.Marker.Backup.Index
	// If the file has another node's ID, the server was reconfigured after the file was written. The recorded members
	// are then ignored in favour of the node's flags. Exists is kept, so that checkNew still prevents the node from
	// bootstrapping an empty cluster.
	if r.recorded.Node != r.Self {
		r.recorded = memberfile.Record{Exists: r.recorded.Exists}
	}

	if folder.Fresh() && folder.Newest == nil {
		maps.Copy(peers, r.recorded.Others())
	}
	return r.checkNotAlone(r.recorded, &folder.Topology)
}

// CheckStart returns the error that Load would return if the node were restarted now. topology returns the node's
// current topology.
func (r *Record) CheckStart(topology func() cluster.Topology) error {
	// Read the file before the topology. Otherwise a change in between would make the topology look outdated.
	recorded := memberfile.Read(r.Path)
	if recorded.Node != r.Self {
		return nil
	}
	return r.checkNotAlone(recorded, new(topology()))
}

// checkNotAlone returns an error if stored, the topology in the data directory, has this node as its only voter, while
// recorded lists other members and is newer or of another cluster. The directory is then an old copy. The node would
// elect itself, and sell the same seats as the other members.
func (r *Record) checkNotAlone(recorded memberfile.Record, stored *cluster.Topology) error {
	others := recorded.Others()
	isAlone := slices.Equal(stored.Nodes(cluster.Joined, cluster.Leaving), []cluster.NodeID{r.Self})
	isCurrent := stored.Cluster == recorded.Cluster && stored.Index >= recorded.Index
	if isAlone && !isCurrent && len(others) > 0 {
		return fmt.Errorf("data directory %s is from a time when this was the only node, but %s lists the additional "+
			"members %v, and both would sell the same seats: start the node with its current directory, or see "+
			"docs/operating/server-recovery.md",
			r.Dir, r.Path, slices.Sorted(maps.Keys(others)))
	}
	return nil
}

// Keep writes the members of topology to the file. A failure need not stop sales, so it is only logged, and reported by
// Problems.
func (r *Record) Keep(topology *cluster.Topology) {
	// The file lists only nodes in the phase Joined. If a node that is leaving updated it, the node would look like one
	// that has never been a voter (see memberfile.Record.IsNewcomer).
	phase := topology.Site(r.Self).Phase
	if r.Path == "" || phase == cluster.Leaving || phase == cluster.Removed {
		return
	}

	r.update(func(stored *memberfile.Record) {
		*stored = memberfile.Of(r.Self, topology).After(*stored, r.restored, time.Now())
	})
}

func (r *Record) update(change func(*memberfile.Record)) {
	r.mu.Lock()
	defer r.mu.Unlock()

	stored := memberfile.Read(r.Path)
	change(&stored)
	if err := stored.Write(r.Path); err != nil {
		r.unsaved.Store(&stored)
		r.Logger.Error("the list of the cluster's members cannot be saved; make its directory writable, or set "+
			"--members-file to a path on another disk than the data directory", "file", r.Path, "error", err)
		return
	}
	r.unsaved.Store(nil)
}

// Problems returns a problem while the file cannot be written. It tries again first, so a repair needs no restart.
func (r *Record) Problems() []cluster.Problem {
	if r.unsaved.Load() == nil {
		return nil
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if unsaved := r.unsaved.Load(); unsaved == nil || unsaved.Write(r.Path) == nil {
		r.unsaved.Store(nil)
		return nil
	}
	return []cluster.Problem{cluster.Problemf(cluster.CannotRestart, "It cannot write its members file, so it could "+
		"bootstrap a new, empty cluster if it were restarted without its data directory. Its log shows the file and the "+
		"error. Make that file writable, or set --members-file to a path on another disk than the data directory.")}
}

// former returns the members that were left behind when this cluster was restored from the data of another one. After
// formerLifetime, it omits their addresses.
func (r *Record) former() memberfile.Former {
	former := memberfile.Read(r.Path).Former
	if time.Since(former.Left) >= formerLifetime {
		former.Addresses = nil
	}
	return former
}

// checkNew returns an error if the file existed at the start. The server has then been part of a cluster, and must not
// bootstrap an empty one in its place.
func (r *Record) checkNew() error {
	if !r.recorded.Exists {
		return nil
	}
	return memberfile.Refusal(ErrLostData, r.Path, r.Dir)
}

// isTakenBy reports whether site, the cluster's record for this node's ID, belongs to another server. That happens if
// two servers join simultaneously and choose the same ID. The cluster then has the other server's address instead of
// ownAddress.
func (r *Record) isTakenBy(site cluster.Site, ownAddress string) bool {
	return r.recorded.IsNewcomer() && site.Address != ownAddress
}
