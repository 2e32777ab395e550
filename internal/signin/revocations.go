package signin

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
)

// Revocations follows the cluster's revocations of customers. The zero value has none. It is safe for concurrent use.
type Revocations struct {
	current atomic.Pointer[revoked]
}

type revoked struct {
	isUnknown bool
	before    map[dems.UserID]time.Time
	latest    time.Time // of before
}

// Set replaces the revocations. Its argument is that of access.Verifier.SetRevocations, so nil means that they are unknown.
func (r *Revocations) Set(revocations map[string]time.Time) {
	next := &revoked{isUnknown: revocations == nil, before: map[dems.UserID]time.Time{}}
	for subject, before := range revocations {
		if user, _ := dems.ParseUserID(subject); user.IsCustomer() {
			next.before[user] = later(next.before[user], before)
			next.latest = later(next.latest, before)
		}
	}
	r.current.Store(next)
}

func (r *Revocations) load() *revoked {
	if r != nil {
		if current := r.current.Load(); current != nil {
			return current
		}
	}
	return &revoked{}
}

// latestOf returns the time of the last revocation of any of accounts, or the zero time.
func (r *revoked) latestOf(accounts []cluster.Contact) (latest time.Time) {
	for i := range accounts {
		latest = later(latest, r.before[accounts[i].Customer])
	}
	return latest
}

func later(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

// revocationOf returns the time before which codes and links for address are void. A code proves an address and not an
// account, so the revocation of any of its accounts counts.
func (s *Service) revocationOf(ctx context.Context, address contact.Address) (time.Time, error) {
	current := s.config.Revocations.load()
	switch {
	case current.isUnknown:
		return time.Time{}, &dems.Error{Code: dems.Unavailable}
	case time.Since(current.latest) > proofLifetime+time.Minute: // older codes have expired, so the read can be saved
		return time.Time{}, nil
	}
	accounts, err := s.config.Cluster.FindContacts(ctx, cluster.ContactSearch{Address: address.Canonical})
	return current.latestOf(accounts), err
}
