package rest

import (
	"context"
	"encoding/json/v2"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"dems/frontend/rest/internal/api"
)

const (
	// setupAge is how long a setupTag is cached.
	setupAge = 500 * time.Millisecond
	// setupTimeout limits the wait for a new tag. It is shorter than the default Config.Deadline, so that the request
	// still has time to get its page without the tag.
	setupTimeout = 5 * time.Second
)

// setupTags computes the Dems-Setup header, a hash of the cluster's "setup": its cities, event types, time zones,
// settings and feature level. The console then needs to poll only the events, and reads the setup again when the header
// changes.
type setupTags struct {
	reads  *sharedRead[*setupTag]
	newest atomic.Pointer[setupTag]
}

// setupTag is a cached value of the Dems-Setup header.
type setupTag struct {
	value []string
	asked time.Time     // when the read began
	took  time.Duration // how long the read took
	// isRenewing is set while a request reads the next tag, provided that this one had only just expired. Other
	// requests keep using this tag in the meantime.
	isRenewing atomic.Bool
}

func newSetupTags(source Cluster, catalogue *knownCatalogue) *setupTags {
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

		setup := []any{registry.Cities, state.Types, state.Zones, state.Settings, source.Standing().Level}
		content, err := json.Marshal(setup, json.Deterministic(true))
		return &setupTag{value: []string{api.ContentTag(content, nil)}, asked: asked, took: time.Since(asked)}, err
	})}
}

// wantsSetup reports whether the request asks for Dems-Setup, with "Prefer: setup". Anonymous requests never get the
// header. A proxy may cache their responses, and would keep the outdated header when it revalidates them.
func (x *exchange) wantsSetup() bool {
	return !x.anonymousFrom.IsValid() && hasPreference(x.request.Header["Prefer"], "setup")
}

// quotedString matches a quoted string of HTTP, in which commas separate nothing.
var quotedString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// hasPreference reports whether the values of a Prefer header list the preference name (RFC 7240, section 2). Names are
// case-insensitive, and can be followed by a value and parameters.
func hasPreference(values []string, name string) bool {
	for _, value := range values {
		if strings.Contains(value, `"`) { // the pages send no quotes, and their polls are frequent
			value = quotedString.ReplaceAllString(value, "")
		}
		for preference := range strings.SplitSeq(value, ",") {
			if end := strings.IndexAny(preference, "=;"); end >= 0 {
				preference = preference[:end]
			}
			if strings.EqualFold(strings.TrimSpace(preference), name) {
				return true
			}
		}
	}
	return false
}

// recent returns the cached value of the header, or nil if it has to be read again.
func (s *setupTags) recent() []string {
	if tag := s.newest.Load(); tag != nil && (time.Since(tag.asked) < setupAge || tag.isRenewing.Load()) {
		return tag.value
	}
	return nil
}

// get returns the value of the header, and reads it from the nodes if necessary.
func (s *setupTags) get(ctx context.Context) ([]string, error) {
	if value := s.recent(); value != nil {
		return value, nil
	}

	// If the old tag has only just expired, requests are arriving frequently. Let the others keep using it during this
	// read, or they would all have to wait for the nodes.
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
