package signin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"strconv"
	"time"

	"github.com/go-jose/go-jose/v4"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/internal/contact"
)

const tokenLifetime = 30 * day

// Issue spends proof, and returns a token for account, and when that expires.
//
// The token counts as issued when proof was sent. A front end learns of a revocation only after a moment, in which an
// older code could otherwise get a token that the revocation doesn't end.
func (s *Service) Issue(ctx context.Context, account cluster.Contact, proof Proof) (token string, expires time.Time, _ error) {
	active, id, err := s.keyAndCluster()
	if err != nil {
		return "", time.Time{}, err
	}
	if err := s.spend(ctx, proof, account); err != nil {
		return "", time.Time{}, err
	}

	// Revocations need the milliseconds.
	now := time.Now().Truncate(time.Millisecond)
	issued := proof.Sent
	if issued.After(now) { // the sender's clock is ahead, and a revocation from now on has to end the token
		issued = now
	}
	seconds := func(moment time.Time) float64 { return float64(moment.UnixMilli()) / 1000 }
	expires = now.Add(tokenLifetime).UTC()
	token, err = active.sign(map[string]any{
		"iss": access.AccountIssuer, "sub": account.Customer.String(), "account": active.binding(id, account),
		"iat": seconds(issued), "exp": seconds(expires), "jti": rand.Text()[:12],
	})
	return token, expires, err
}

func (s *Service) keyAndCluster() (*key, cluster.ID, error) {
	active, err := s.activeKey()
	id, isKnown := s.config.Cluster.ClusterID()
	if err == nil && !isKnown {
		err = &dems.Error{Code: dems.Unavailable}
	}
	return active, id, err
}

func (k *key) sign(claims map[string]any) (string, error) {
	payload, err := json.Marshal(claims)
	if err != nil {
		return "", err
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: k.tokens}, new(jose.SignerOptions).WithType("JWT"))
	if err != nil {
		return "", err
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		return "", err
	}
	return signed.CompactSerialize()
}

// binding ties a token to one address of account. The index at which the address was set is not enough: a restored
// cluster uses the same indexes again under a new ID, and a disk that was rolled back even under the same one.
func (k *key) binding(id cluster.ID, account cluster.Contact) string {
	return fmt.Sprintf("%s/%d/%x", id, account.AddressIndex, keyedHash(k.addresses, []byte(account.Address))[:8])
}

var mailboxSeed = maphash.MakeSeed()

// readBindings returns the current binding of each of customers who is an account.
func (s *Service) readBindings(ctx context.Context, customers []dems.UserID) (map[dems.UserID]binding, error) {
	read, err := s.config.Cluster.FindContacts(ctx, cluster.ContactSearch{Customers: customers})
	if err != nil {
		return nil, err
	}
	active, id, err := s.keyAndCluster()
	if err != nil {
		return nil, err
	}

	found := make(map[dems.UserID]binding, len(read.Contacts))
	for _, account := range read.Contacts {
		if account.SignIn {
			mailbox := maphash.String(mailboxSeed, contact.Address{Canonical: account.Address}.Mailbox())
			found[account.Customer] = binding{claim: active.binding(id, account), mailbox: strconv.FormatUint(mailbox, 36)}
		}
	}
	return found, nil
}

// Guard returns a function like verify that also checks the token of an account against its contact. That can take a
// few seconds while the nodes don't respond. Other tokens never wait.
func (s *Service) Guard(verify func(token string) (access.Identity, error)) func(token string) (access.Identity, error) {
	return func(token string) (access.Identity, error) {
		who, err := verify(token)
		if err != nil || who.Account == "" {
			return who, err
		}
		who.Mailbox, err = s.bindings.check(who.User, who.Account)
		return who, err
	}
}

// Forget makes the next request of customer check the contact again. Without it, a change takes effect within a minute.
func (s *Service) Forget(customer dems.UserID) { s.bindings.forget(customer) }
