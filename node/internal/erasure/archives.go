package erasure

import (
	"maps"
	"slices"
	"sync"
)

// maxArchives bounds the callers that are remembered. A cluster normally has one for each server.
const maxArchives = 64

// archives tracks how far the continuous backups have read the Raft log. Each asks for the entries after its last one twice
// a second. It is safe for concurrent use.
type archives struct {
	mu sync.Mutex
	// read is the index up to which each has the entries. It is 0 for one that hasn't asked since the node started.
	read map[string]uint64
	// recent is the lowest index that each has given since the last call of update. Several may share a name.
	recent map[string]uint64
}

func newArchives() *archives {
	return &archives{read: map[string]uint64{}, recent: map[string]uint64{}}
}

// add adds the callers that an earlier run has known.
func (a *archives) add(names []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range names {
		a.read[name] = 0
	}
}

// note records that the caller name has asked for the entries after the index after.
func (a *archives) note(name string, after uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if _, isKnown := a.read[name]; !isKnown {
		if len(a.read) >= maxArchives {
			return
		}
		a.read[name] = 0
	}
	if lowest, found := a.recent[name]; !found || after < lowest {
		a.recent[name] = after
	}
}

// update makes the requests since its last call count.
func (a *archives) update() {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.Copy(a.read, a.recent)
	clear(a.recent)
}

// behind returns the callers that lack the entry at index.
func (a *archives) behind(index uint64) (names []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, read := range a.read {
		if read < index {
			names = append(names, name)
		}
	}
	return names
}

// forget forgets the callers in names until they ask again.
func (a *archives) forget(names []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range names {
		delete(a.read, name)
	}
}

func (a *archives) names() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Sorted(maps.Keys(a.read))
}
