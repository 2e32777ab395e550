package rest

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"

	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

const (
	// setupAge is for how long a tag of the setup is reused.
	setupAge = 500 * time.Millisecond
	// setupTimeout leaves a request the time to get its page without the tag.
	setupTimeout = 5 * time.Second
)

// setupTags sums up the cities, event types, settings and feature level in the header Dems-Setup. An open page of the
// console then polls only its events, and reads the rest again when the header changes.
type setupTags struct {
	reads  *sharedRead[*setupTag]
	newest atomic.Pointer[setupTag]
}

type setupTag struct {
	value []string
	asked time.Time
	took  time.Duration // to read it
	// isRenewing says that a request is reading the next tag, and began as soon as this one had expired.
	isRenewing atomic.Bool
}

func newSetupTags(source frontend.Cluster, catalogue *knownCatalogue) *setupTags {
	return &setupTags{reads: newSharedRead(func(ctx context.Context) (*setupTag, error) {
		asked := time.Now()
		registry, err := source.Registry(ctx)
		if err != nil {
			return nil, err
		}
		state, err := catalogue.fresh(ctx)
		if err != nil {
			return nil, err
		}

		setup := []any{registry.Cities, state.Types, state.Zones, state.Settings, catalogue.cluster.Standing().Level}
		content, err := json.Marshal(setup, json.Deterministic(true))
		return &setupTag{value: []string{api.ContentTag(content, nil)}, asked: asked, took: time.Since(asked)}, err
	})}
}

// wantsSetup reports whether a request asks for the header. Anonymous requests never get it, because a proxy may cache
// their responses, and keeps the old headers when it revalidates them.
func (x *exchange) wantsSetup() bool {
	return !x.anonymousFrom.IsValid() && slices.Contains(x.request.Header["Prefer"], "setup")
}

// recent returns the header's value if that needs no read, and else nil.
func (s *setupTags) recent() []string {
	if tag := s.newest.Load(); tag != nil && (time.Since(tag.asked) < setupAge || tag.isRenewing.Load()) {
		return tag.value
	}
	return nil
}

// get returns the header's value.
func (s *setupTags) get(ctx context.Context) ([]string, error) {
	if value := s.recent(); value != nil {
		return value, nil
	}

	// In a rush, the other requests keep the old tag meanwhile. Otherwise they would all wait for the nodes.
	if old := s.newest.Load(); old != nil && time.Since(old.asked) < 2*setupAge+old.took {
		old.isRenewing.Store(true)
		defer old.isRenewing.Store(false)
	}

	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	tag, err := s.reads.fresh(ctx)
	if err != nil {
		return nil, err
	}
	s.newest.Store(tag)
	return tag.value, nil
}
