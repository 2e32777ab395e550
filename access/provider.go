package access

import (
	"reflect"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"dems/internal/harmless"
	"dems/internal/program/condition"
)

const (
	// refreshInterval is the time between scheduled fetches of an identity provider's keys.
	refreshInterval = 10 * time.Minute
	// retryInterval is the minimum time between fetches that are caused by tokens with unknown keys, because anybody
	// can send such tokens. It is also the pause after a failed fetch.
	retryInterval = 30 * time.Second
	// firstInterval is the time between attempts until the first fetch succeeds.
	firstInterval = 5 * time.Second
	// maxWantedKeys is how many IDs of unknown keys are remembered until the next fetch.
	maxWantedKeys = 64
)

// provider is an issuer whose keys come over the network. It decides when they are fetched.
//
// A token with an unknown key is forged, or its key is new. Only a fetch that begins after the token
// was seen can tell which, so the key's ID moves through three sets:
//
//	wanted    a token has named it
//	awaited   a fetch has begun since
//	settled   that fetch has succeeded: if the key is still unknown, the provider does not have it
type provider struct {
	unreachable condition.Condition

	mu       sync.Mutex
	found    discovery
	keys     []jose.JSONWebKey
	asked    time.Time // when the last fetch began
	fetching bool      // the last fetch is still running
	failed   bool      // the last completed fetch has failed
	demanded time.Time // when a token last demanded a fetch
	urgent   bool      // that fetch has not begun

	wanted, awaited, settled map[string]bool
}

func newKeyProvider() *provider { return &provider{wanted: map[string]bool{}} }

// current returns the result of the last fetch that succeeded.
func (p *provider) current() (discovery, []jose.JSONWebKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.found, p.keys
}

// want records that a token needs the key with id, and returns the error for that token. tried are the keys that have
// failed to verify it. If the error is errFetchingKeys, the caller must wake Verifier.Run.
func (p *provider) want(id string, tried []jose.JSONWebKey, now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()

	if !reflect.DeepEqual(tried, p.keys) {
		return harmless.Mark(errFetchingKeys) // new keys have arrived while the token was being checked
	}

	// Only fetches that tokens have demanded count towards retryInterval, because a key may be rotated right after a
	// scheduled fetch.
	demands := now.Sub(p.demanded) >= retryInterval
	if demands {
		p.demanded = now
		p.urgent = true
	}
	if demands || len(p.wanted) < maxWantedKeys {
		p.wanted[id] = true
	}

	switch {
	case p.urgent || p.fetching:
		return p.markLocked(errFetchingKeys)
	case p.settled[id]:
		return errUnknownKey
	default:
		return p.markLocked(ErrKeysNotFetched)
	}
}

// wantFirst returns the error for a token that arrives before the first successful fetch.
func (p *provider) wantFirst() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.markLocked(errFetchingKeys)
}

// markLocked marks err as harmless unless the last fetch has failed. Anybody can cause err with a forged token, so it
// must not raise the alarm while the provider is working.
func (p *provider) markLocked(err error) error {
	if p.failed {
		return err
	}
	return harmless.Mark(err)
}

// begin reports whether a fetch is due. If so, the caller fetches and then calls finish.
func (p *provider) begin(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	interval := refreshInterval
	if len(p.keys) == 0 {
		interval = firstInterval
	} else if p.failed {
		interval = retryInterval
	}
	due := p.urgent || now.Sub(p.asked) >= interval
	if p.fetching || !due {
		return false
	}

	p.asked = now
	p.urgent, p.fetching = false, true
	p.awaited, p.wanted = p.wanted, map[string]bool{}
	return true
}

// finish takes the result of a fetch. After a failure the old keys stay.
func (p *provider) finish(result fetched) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.fetching = false
	p.failed = result.err != nil
	if p.failed {
		return
	}

	p.settled, p.awaited = p.awaited, nil
	for _, key := range p.keys {
		p.settled[key.KeyID] = true // a key that the provider has withdrawn is not a new one
	}
	p.found, p.keys = result.found, result.keys
}
