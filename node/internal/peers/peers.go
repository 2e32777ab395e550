// Package peers serves the parts of a node whose peers are either fixed or come from a directory.
// Follow starts a goroutine for each peer and waits for all of them.
package peers

import (
	"context"
	"maps"
	"slices"
	"sync"

	"dems/cluster"
)

// Set is the other nodes, each as a P. P is an interface that cluster.Replica implements.
type Set[P any] struct {
	Directory cluster.Directory
	Fixed     map[cluster.NodeID]P // counts only without a directory
}

// IDs returns the peers in order. The caller must not change them.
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

// Get returns a peer, or nil.
func (s Set[P]) Get(id cluster.NodeID) P {
	if s.Directory == nil {
		return s.Fixed[id]
	}

	peer, _ := s.Directory.Peer(id).(P)
	return peer
}

// Follow calls serve for every node that is or becomes a peer, until ctx ends. The context of a call
// ends when its node is no peer any more.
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
