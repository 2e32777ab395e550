// Package peers gives packages election and repair one way to access the other nodes, whether those come from a
// cluster.Directory, which follows changes of the membership, or from a fixed map. Set.Follow starts a goroutine for
// each peer, and waits for all of them before it returns.
package peers

import (
	"context"
	"maps"
	"slices"
	"sync"

	"dems/cluster"
)

// Set is the other nodes of the cluster. P is the interface through which the user of the set calls them, and must be a
// subset of cluster.Replica.
type Set[P any] struct {
	Directory cluster.Directory
	Fixed     map[cluster.NodeID]P // used only if Directory is nil
}

// IDs returns the sorted IDs of the peers. The caller must not modify the slice.
func (s Set[P]) IDs() []cluster.NodeID {
	ids, _ := s.watch()
	return ids
}

func (s Set[P]) watch() (ids []cluster.NodeID, changed <-chan struct{}) {
	if s.Directory == nil {
		return slices.Sorted(maps.Keys(s.Fixed)), nil
	}
	return s.Directory.Peers()
}

// Get returns the peer id, or nil if there is none.
func (s Set[P]) Get(id cluster.NodeID) P {
	if s.Directory == nil {
		return s.Fixed[id]
	}

	peer, _ := s.Directory.Peer(id).(P)
	return peer
}

// Follow calls serve in a new goroutine for every node that is or becomes a peer, until ctx is done. The context of a
// call is cancelled when its node stops being a peer.
func (s Set[P]) Follow(ctx context.Context, serve func(context.Context, cluster.NodeID)) {
	var serving sync.WaitGroup
	defer serving.Wait()

	stops := make(map[cluster.NodeID]context.CancelFunc)
	for ctx.Err() == nil {
		ids, changed := s.watch()
		for id, stop := range stops {
			if !slices.Contains(ids, id) {
				stop()
				delete(stops, id)
			}
		}
		for _, id := range ids {
			if stops[id] == nil {
				own, stop := context.WithCancel(ctx)
				stops[id] = stop
				serving.Go(func() { serve(own, id) })
			}
		}

		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}
