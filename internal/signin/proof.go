package signin

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
)

// retryWindow is how long a proof still works for the same account after it was exchanged for a token, because the
// response may have been lost.
const retryWindow = time.Minute

var (
	errTooManyGuesses = dems.Errorf(dems.RateLimited, "Too many wrong codes were entered. Open the link in the message, or wait a minute.")
	errInvalidLink    = dems.Errorf(dems.InvalidSignInCode, "The sign-in link is incomplete, was already used, or has expired. Ask for a new one.")
	errSpent          = dems.Errorf(dems.InvalidSignInCode, "The code or link was already used, or the account has changed. Ask for a new one.")
)

// Proof shows that a guest has received a message.
type Proof struct {
	Visit
	Sent time.Time // the message was not sent before this time

	cutoff   uint64      // epoch.cutoff of the epoch in which the proof is valid
	spentFor dems.UserID // set if the proof is spent, and valid only as a retry for this account
}

// IsAfterLastSignIn reports whether the address has signed in recently, and the message was sent since. It is false at
// feature levels that don't spend proofs.
func (p Proof) IsAfterLastSignIn() bool { return p.cutoff != 0 && !p.isRetry() }

func (p Proof) isRetry() bool { return p.spentFor != dems.UserID{} }

// epoch says when the proofs of an address were last ended. Codes and links depend on it. So those from before fail,
// and yet a new one works immediately, even in the same millisecond.
type epoch struct {
	revoked time.Time // see Service.revocationOf
	cutoff  uint64    // cluster.ProofCutoff.At
}

func (e epoch) start() time.Time {
	if e.cutoff == 0 {
		return e.revoked
	}
	return later(e.revoked, time.UnixMilli(int64(e.cutoff)))
}

// addressState is what the cluster knows about an address.
type addressState struct {
	cluster.FoundContacts
	revoked time.Time
}

func (a *addressState) epoch() epoch { return epoch{revoked: a.revoked, cutoff: a.Cutoff.At} }

func (s *Service) readAddress(ctx context.Context, address contact.Address) (state addressState, err error) {
	state.FoundContacts, err = s.config.Cluster.FindContacts(ctx, cluster.ContactSearch{Address: address.Canonical})
	if err == nil {
		state.revoked, err = s.revocationOf(ctx, address)
	}
	return state, err
}

// prove returns the proof for visit if accepts accepts the current epoch, or the previous one during a retryWindow.
// accepts also returns Proof.Sent.
func (a *addressState) prove(visit Visit, accepts func(epoch) (sent time.Time, isValid bool)) (_ Proof, isValid bool) {
	if sent, isValid := accepts(a.epoch()); isValid {
		return Proof{Visit: visit, Sent: sent, cutoff: a.Cutoff.At}, true
	}

	wasSpent := a.Cutoff.Customer != dems.UserID{}
	if age := time.Since(time.UnixMilli(int64(a.Cutoff.At))); !wasSpent || age < -clockSkew || age > retryWindow {
		return Proof{}, false
	}
	sent, isValid := accepts(epoch{revoked: a.revoked, cutoff: a.Cutoff.Previous})
	return Proof{Visit: visit, Sent: sent, cutoff: a.Cutoff.Previous, spentFor: a.Cutoff.Customer}, isValid
}

// CheckCode returns an error unless code was sent to address, and is still valid. network is the requester's.
func (s *Service) CheckCode(ctx context.Context, address contact.Address, code string, network netip.Prefix) (Proof, error) {
	active, id, err := s.keyAndCluster()
	if err != nil {
		return Proof{}, err
	}
	// The guess is counted before the code is checked, so that simultaneous guesses can't exceed the limits.
	guesses := s.limits.ofGuesses(network, address)
	if guesses.Take(1) > 0 {
		return Proof{}, errTooManyGuesses
	}

	state, err := s.readAddress(ctx, address)
	if err != nil {
		guesses.Refund(1)
		return Proof{}, err
	}
	proof, isValid := state.prove(Visit{Address: address}, func(e epoch) (time.Time, bool) {
		return active.acceptsCode(codeSubject{cluster: id, address: address.Canonical, since: e.start()}, code, time.Now())
	})
	if !isValid {
		return Proof{}, &dems.Error{Code: dems.InvalidSignInCode}
	}
	guesses.Refund(1)
	return proof, nil
}

// OpenLink returns an error unless link is valid. A link can't be guessed, so it has no limit, and works even if somebody
// on the same network has used up the guesses.
func (s *Service) OpenLink(ctx context.Context, link string) (Proof, error) {
	active, id, err := s.keyAndCluster()
	if err != nil {
		return Proof{}, err
	}
	content, isValid := active.open(id, link, time.Now())
	if !isValid {
		return Proof{}, errInvalidLink
	}

	state, err := s.readAddress(ctx, content.Address)
	if err != nil {
		return Proof{}, err
	}
	proof, isValid := state.prove(content.Visit, func(e epoch) (time.Time, bool) { return content.made, content.isValidIn(e) })
	if !isValid {
		return Proof{}, errInvalidLink
	}
	return proof, nil
}

// spend ends proof, and all other codes and links that were sent to its address so far. account gets the token.
func (s *Service) spend(ctx context.Context, proof Proof, account cluster.Contact) error {
	if proof.isRetry() {
		if account.Customer != proof.spentFor {
			return errSpent
		}
		return nil
	}

	// The clock of the message's sender may be ahead, and the cutoff has to end the proof nevertheless.
	now := time.Now()
	at := max(now.UnixMilli(), proof.Sent.UnixMilli()+1, int64(proof.cutoff)+1)
	use := cluster.ProofUse{At: uint64(at), Previous: proof.cutoff, AddressIndex: account.AddressIndex}
	err := s.config.Cluster.Apply(ctx, contact.SpendProofs(account.Customer, use, now))
	switch {
	case errors.Is(err, dems.UpgradeRequired): // below feature.SpentProofs, a proof works until it expires
		return nil
	case errors.Is(err, dems.PreconditionFailed):
		return errSpent
	}
	return err
}
