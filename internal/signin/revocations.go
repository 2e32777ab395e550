package signin

import (
	"context"
	"hash/maphash"
	"maps"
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
	before    map[dems.UserID]time.Time // only those that can still concern a code
	// byAddress has the same times by a hash of the customers' addresses. It is nil until the contacts have been read.
	byAddress atomic.Pointer[map[uint64]time.Time]
}

var addressSeed = maphash.MakeSeed()

// Set replaces the revocations. Its argument is that of access.Verifier.SetRevocations, so nil means that they are unknown.
func (r *Revocations) Set(revocations map[string]time.Time) {
	next := &revoked{isUnknown: revocations == nil, before: map[dems.UserID]time.Time{}}
	for subject, before := range revocations {
		if user, _ := dems.ParseUserID(subject); user.IsCustomer() && time.Since(before) <= proofLifetime+time.Minute {
			next.before[user] = later(next.before[user], before)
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

func later(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

// revocationOf returns the time before which codes and links for address are void. A code proves an address and not an
// account, so the revocation of any customer with that address counts, even one who may no longer sign in. If that
// customer has lost the address, its cluster.ProofCutoff takes over.
func (s *Service) revocationOf(ctx context.Context, address contact.Address) (time.Time, error) {
	current := s.config.Revocations.load()
	if current.isUnknown {
		return time.Time{}, &dems.Error{Code: dems.Unavailable}
	}

	if current.byAddress.Load() == nil {
		byAddress := map[uint64]time.Time{}
		for customers := range slices.Chunk(slices.Collect(maps.Keys(current.before)), dems.MaxPage) {
			found, err := s.config.Cluster.FindContacts(ctx, cluster.ContactSearch{Customers: customers})
			if err != nil {
				return time.Time{}, err
			}
			for _, stored := range found.Contacts {
				hash := maphash.String(addressSeed, stored.Address)
				byAddress[hash] = later(byAddress[hash], current.before[stored.Customer])
			}
		}
		current.byAddress.Store(&byAddress)
	}
	return (*current.byAddress.Load())[maphash.String(addressSeed, address.Canonical)], nil
}
