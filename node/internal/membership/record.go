package membership

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/stored/memberfile"
	"dems/node/storage"
)

// formerLifetime is how long a node looks for the members that were given up. Later it notices only those that dial it.
const formerLifetime = 90 * 24 * time.Hour

// Record is what a node remembers of its cluster outside the data folder. Without a Path it remembers nothing.
type Record struct {
	Path   string
	Self   cluster.NodeID
	Dir    string
	Logger *slog.Logger

	recorded memberfile.Record
	restored uint64 // the index of the backup that the folder was made from

	mu sync.Mutex // guards the file, from reading it until it is written
}

// Load reads the record. For an empty folder, it adds the recorded members to peers. It refuses a folder with which
// the node would serve alone, beside those members.
func (r *Record) Load(folder *storage.Folder, peers map[cluster.NodeID]string) error {
	r.recorded, r.restored = memberfile.Read(r.Path), folder.Marker.Backup.Index
	if r.recorded.Node != r.Self { // the server has been given another node, whose flags are newer
		r.recorded = memberfile.Record{Exists: r.recorded.Exists}
	}

	if folder.Fresh() && folder.Newest == nil {
		maps.Copy(peers, r.recorded.Others())
	}
	return r.checkNotAlone(r.recorded, &folder.Topology)
}

// CheckStart returns the error that Load would return at the next start. topology returns the current one.
func (r *Record) CheckStart(topology func() cluster.Topology) error {
	recorded := memberfile.Read(r.Path) // first, so that it is not newer than the topology
	if recorded.Node != r.Self {
		return nil
	}
	return r.checkNotAlone(recorded, new(topology()))
}

// checkNotAlone returns an error if the node would serve alone with stored, beside the members of found.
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

// Keep records topology. A failure stops no sale: the next start or change writes the file again.
func (r *Record) Keep(topology *cluster.Topology) {
	// A node that leaves keeps its last record, which shows whether it has ever voted.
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
		r.Logger.Error("the list of the cluster's members cannot be saved", "error", err)
	}
}

// former returns the members that were given up. It has no addresses if that is long ago.
func (r *Record) former() memberfile.Former {
	former := memberfile.Read(r.Path).Former
	if time.Since(former.Left) >= formerLifetime {
		former.Addresses = nil
	}
	return former
}

// checkNew returns an error if an empty cluster would take the place of one that exists.
func (r *Record) checkNew() error {
	if !r.recorded.Exists {
		return nil
	}
	return fmt.Errorf("%w, according to %s: mount its disk or move %s back. If the data is lost, restore a backup "+
		"with demsd restore. To start again without any data, delete that file", ErrLostData, r.Path, r.Dir)
}

// isTakenBy reports whether another newcomer has got site, whose ID this node has chosen at the same time.
func (r *Record) isTakenBy(site cluster.Site, ownAddress string) bool {
	return r.recorded.IsNewcomer() && site.Address != ownAddress
}
