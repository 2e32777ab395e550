package access

import (
	"strings"
	"sync"
)

const (
	// generationBytes limits the memory of one generation, and is enough for 30,000 tokens from a Signer. A cache takes
	// at most twice that.
	generationBytes = 16 << 20
	// entryBytes is roughly the memory that an entry takes besides the token.
	entryBytes = 256
)

// cache remembers the contents of verified tokens, so that a signature is not checked for every request. When the young
// generation is full, it replaces the old one. get copies a token from old to young, so only tokens that were not used
// for a whole generation are forgotten.
type cache struct {
	mu         sync.RWMutex
	young, old map[string]*verified
	bytes      int // of the young generation
}

// get returns the contents of token, or nil if it is not cached.
func (c *cache) get(token string) *verified {
	c.mu.RLock()
	found := c.young[token]
	aged := found == nil
	if aged {
		found = c.old[token]
	}
	c.mu.RUnlock()
	if aged && found != nil {
		c.put(token, found)
	}
	return found
}

func (c *cache) put(token string, content *verified) {
	c.mu.Lock()
	defer c.mu.Unlock()
	size := len(token) + entryBytes
	c.bytes += size
	if c.young == nil || c.bytes > generationBytes {
		c.old = c.young
		c.young = map[string]*verified{}
		c.bytes = size
	}
	c.young[strings.Clone(token)] = content // a substring would keep its whole HTTP header in memory
}
