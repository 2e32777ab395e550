package access

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems/internal/stored/keyfile"
	"dems/internal/wait"

	"github.com/go-jose/go-jose/v4"

	"dems"
)

const (
	// clockSkew is how far the clock of an issuer may be ahead. A revocation therefore also applies to tokens of
	// external issuers that are dated up to clockSkew after it.
	clockSkew = time.Minute
	// maxBackdating is how far in the past the iat of a new token is expected to be. Microsoft Entra ID subtracts five
	// minutes, and an issuer's clock may be behind.
	maxBackdating = 5*time.Minute + clockSkew
	// reloadInterval is how often Run reads the files again.
	reloadInterval = time.Second
	// reminderInterval is how often the log repeats that a file cannot be read.
	reminderInterval = time.Minute
)

// VerifierConfig configures a Verifier.
type VerifierConfig struct {
	// Dir has the public keys of the cluster's own tokens: every tokens*.pub in it.
	Dir string
	// IssuersFile lists the external issuers whose tokens are accepted. If it is "", there are none.
	IssuersFile string
	// IssuersCAFile has PEM certificates that are trusted for connections to identity providers, besides those of the
	// system. It is optional.
	IssuersCAFile string
	// AccountKey returns the public key of AccountIssuer, or nil if there is none. It is called with the keys of
	// tokens*.pub whenever the files are read. If it is set, the caller of Verify must check Identity.Account.
	AccountKey func(trusted []ed25519.PublicKey) ed25519.PublicKey
	// Cities returns the cities of the cluster, or false while they are unknown. If it is nil, users of every
	// city are accepted.
	Cities func() (dems.Cities, bool)
	Logger *slog.Logger     // nil: slog.Default
	Now    func() time.Time // nil: time.Now
}

// Verifier verifies tokens locally, without waiting for the network. It is safe for concurrent use.
type Verifier struct {
	config      VerifierConfig
	wake        wait.Signal // tells Run that a token needs a provider's keys to be fetched
	trust       atomic.Pointer[trust]
	revocations atomic.Pointer[map[string]time.Time]

	// Only NewVerifier and Run use these.
	client   *http.Client                 // for the keys of identity providers
	roots    []*x509.Certificate          // of IssuersCAFile
	keys     map[string]ed25519.PublicKey // by file name
	problem  string                       // why a file could not be read the last time
	reminded time.Time                    // when the log said so
}

// trust holds the issuers whose tokens are accepted, and a cache of checked tokens. New issuers or keys come with a new
// trust, so the cache never holds a token of a removed key.
type trust struct {
	issuers map[string]*issuer
	known   cache
}

// NewVerifier reads all files in config, and fails if any is invalid. If a file becomes unreadable later, its previous
// contents stay in use.
func NewVerifier(config VerifierConfig) (*Verifier, error) {
	if config.Logger == nil {
		config.Logger = slog.Default()
	}
	if config.Now == nil {
		config.Now = time.Now
	}
	v := &Verifier{config: config, wake: wait.NewSignal(), client: &http.Client{CheckRedirect: checkRedirect}}
	v.SetRevocations(map[string]time.Time{})
	if err := v.load(); err != nil {
		return nil, err
	}
	return v, nil
}

// fetched is the result of fetching a provider's keys.
type fetched struct {
	issuer *issuer
	found  discovery
	keys   []jose.JSONWebKey
	err    error
}

// Run reads files again when they change, and fetches the keys of identity providers, until ctx
// ends.
func (v *Verifier) Run(ctx context.Context) {
	var fetching sync.WaitGroup
	defer fetching.Wait()
	arrived := make(chan fetched)
	ticker := time.NewTicker(reloadInterval)
	defer ticker.Stop()
	for {
		now := v.config.Now()
		for _, issuer := range v.trust.Load().issuers {
			if issuer.provider == nil || !issuer.provider.begin(now) {
				continue
			}
			client := v.client // load may replace it during the fetch
			fetching.Go(func() {
				found, keys, err := fetchKeys(ctx, client, issuer.name)
				select {
				case arrived <- fetched{issuer, found, keys, err}:
				case <-ctx.Done():
				}
			})
		}
		select {
		case <-ctx.Done():
			return
		case <-v.wake:
			// Start the fetch, but skip load. Anybody can cause this signal with a forged token, and must not be able
			// to make the server read its files each time.
			continue
		case <-ticker.C:
		case result := <-arrived:
			v.take(result)
		}
		v.report(v.load())
	}
}

// take passes result to its provider, and logs a failure or a recovery. After a failure, the old keys stay in use.
func (v *Verifier) take(result fetched) {
	provider := result.issuer.provider
	provider.finish(result)
	if result.err == nil {
		provider.unreachable.Clear(v.config.Logger, "the signing keys of an identity provider can be fetched again",
			"issuer", result.issuer.name)
		return
	}

	err := result.err
	if _, untrusted := errors.AsType[x509.UnknownAuthorityError](err); untrusted {
		err = fmt.Errorf("%w: pass its CA with --issuers-ca-file", err)
	}
	effect := "tokens with the known keys still work"
	if len(result.issuer.keys) == 0 {
		effect = "none of its users can sign in"
	}
	provider.unreachable.Report(v.config.Logger, slog.LevelWarn, "cannot fetch the signing keys of an identity provider; "+effect,
		"issuer", result.issuer.name, "keys", len(result.issuer.keys), "error", err)
}

// report logs err, the result of load, when it is new and then every reminderInterval. It also logs when the error clears.
func (v *Verifier) report(err error) {
	now := v.config.Now()
	switch {
	case err == nil && v.problem != "":
		v.problem = ""
		v.config.Logger.Info("all token-signing keys and the issuers file can be read again")
	case err != nil && (err.Error() != v.problem || now.Sub(v.reminded) >= reminderInterval):
		v.problem, v.reminded = err.Error(), now
		v.config.Logger.Error("cannot read a token-signing key or the issuers file; the front end keeps using its previous "+
			"content, but would not start again", "error", err)
	}
}

// load reads all files and replaces the trust if anything has changed.
func (v *Verifier) load() error {
	var before map[string]*issuer
	if trust := v.trust.Load(); trust != nil {
		before = trust.issuers
	}
	keys, err := v.readKeys()
	if len(keys) > 0 {
		v.keys = keys
	}
	own := &issuer{user: "sub", roles: userRoles}
	for _, name := range slices.Sorted(maps.Keys(v.keys)) {
		own.keys = append(own.keys, jose.JSONWebKey{Key: v.keys[name], KeyID: keyID(v.keys[name])})
	}
	issuers := map[string]*issuer{}
	if v.config.IssuersFile != "" {
		others, wrong := readIssuers(v.config.IssuersFile, before)
		for name, issuer := range others {
			issuers[name] = issuer.withFetchedKeys()
		}
		err = errors.Join(err, wrong, v.loadRoots())
	}
	issuers[own.name] = own
	delete(issuers, AccountIssuer) // if the issuers file is unreadable, readIssuers returns all previous issuers
	if accounts := v.accountIssuer(); accounts != nil {
		issuers[AccountIssuer] = accounts
	}
	if !reflect.DeepEqual(issuers, before) {
		if before != nil {
			v.config.Logger.Info("the keys or issuers of tokens have changed")
		}
		v.trust.Store(&trust{issuers: issuers})
	}
	return err
}

// accountIssuer returns the issuer of the accounts' tokens, or nil if it has no key.
func (v *Verifier) accountIssuer() *issuer {
	if v.config.AccountKey == nil {
		return nil
	}
	key := v.config.AccountKey(slices.Collect(maps.Values(v.keys)))
	if key == nil {
		return nil
	}
	return &issuer{name: AccountIssuer, user: "sub", roles: []Role{Customer}, keys: []jose.JSONWebKey{{Key: key}}}
}

// readKeys returns the public keys in config.Dir by file name. For a file that cannot be read, it returns the
// previous key.
func (v *Verifier) readKeys() (map[string]ed25519.PublicKey, error) {
	names, err := fs.Glob(os.DirFS(v.config.Dir), "tokens*.pub")
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("no tokens*.pub in %s: copy tokens.pub there (`demsd pki all` creates it)", v.config.Dir)
	}
	keys := map[string]ed25519.PublicKey{}
	for _, name := range names {
		key, problem := keyfile.Read[ed25519.PublicKey](filepath.Join(v.config.Dir, name), x509.ParsePKIXPublicKey)
		if problem != nil {
			key, err = v.keys[name], errors.Join(err, problem)
		}
		if key != nil {
			keys[name] = key
		}
	}
	return keys, err
}

// KeysDigest returns a digest of the public keys of the cluster's own tokens. The names of their files do not count.
func (v *Verifier) KeysDigest() string {
	var ids []string
	for _, key := range v.trust.Load().issuers[""].keys {
		ids = append(ids, key.KeyID)
	}
	slices.Sort(ids)
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, slices.Compact(ids))))
}

// SignIns returns the identity providers at which the console can sign people in. It leaves out those that have not
// been reached yet.
func (v *Verifier) SignIns() (all []SignIn) {
	issuers := v.trust.Load().issuers
	for _, name := range slices.Sorted(maps.Keys(issuers)) {
		if signIn := issuers[name].signIn; signIn.Client != "" && signIn.Token != "" {
			all = append(all, signIn)
		}
	}
	return all
}

// SetRevocations replaces the revocations, which map each subject to the time before which its tokens are revoked.
// Subjects are not case-sensitive, except for the names in custom user IDs. A nil map means that the revocations are
// unknown. Verify then returns the identity of an otherwise valid token with the code Unavailable.
func (v *Verifier) SetRevocations(revocations map[string]time.Time) {
	if revocations == nil {
		v.revocations.Store(&revocations)
		return
	}

	folded := make(map[string]time.Time, len(revocations))
	for subject, before := range revocations {
		subject = foldSubject(subject)
		if before.After(folded[subject]) {
			folded[subject] = before
		}
	}
	v.revocations.Store(&folded)
}

// Verify returns the caller that token identifies. The error wraps a *dems.Error with the detail for the
// client. If the signature is right and the token is not valid any more or not yet, Verify returns the
// identity as well, for the audit trail.
func (v *Verifier) Verify(token string) (Identity, error) { return v.VerifyAt(token, v.config.Now()) }

// VerifyAt is like Verify, but checks the validity at now. It is for servers that have a more reliable time
// than their own clock.
func (v *Verifier) VerifyAt(token string, now time.Time) (Identity, error) {
	if token == "" {
		return Identity{}, refuse("The request has no token. Send one in the header Authorization: Bearer TOKEN.")
	}
	trust := v.trust.Load()
	known := trust.known.get(token)
	if known == nil {
		var err error
		known, err = verify(token, trust.issuers, v.config.Now())
		if errors.Is(err, errFetchingKeys) {
			v.wake.Set()
		}
		if err != nil {
			return Identity{}, err
		}
		trust.known.put(token, known)
	}
	return known.identity, v.current(known, now)
}

// current makes the checks that cannot be cached: the token's period of validity, revocations, and the user's city.
func (v *Verifier) current(token *verified, now time.Time) error {
	revocations := *v.revocations.Load()
	switch {
	case !now.Before(token.identity.Expires):
		return refuse("The token expired at %s. Get a new token.", token.identity.Expires.UTC().Format(time.RFC3339))
	case token.from.After(now.Add(clockSkew)):
		return refuse("The token is not valid until %s. Wait until then, or correct its issuer's clock.",
			token.from.UTC().Format(time.RFC3339))
	case IsVoid(revocations, token.folded, token.identity.Issued.Add(-token.allowance)):
		return token.void(revocations[token.folded].UTC())
	case revocations == nil:
		return &dems.Error{Code: dems.Unavailable, Detail: "This front end has just started, and has not yet learned from a " +
			"majority of the nodes which tokens are revoked. Retry, or use another front end."}
	}
	if v.config.Cities != nil && token.identity.User != (dems.UserID{}) {
		if cities, known := v.config.Cities(); known && !cities.Has(token.identity.User.City) {
			return refuse("The token identifies %s, but this cluster has no such city. Its cities are %s.", token.subject, cities)
		}
	}
	return nil
}

// void returns the error for t when a revocation applies to it. revoked is the time of that revocation.
func (t *verified) void(revoked time.Time) error {
	advice := "Get a new token"
	if t.allowance > 0 {
		// Both parts are rounded up, because iat has whole seconds.
		issued := revoked.Add(t.allowance + time.Second - 1).Truncate(time.Second)
		from := issued.Add((t.backdating + time.Second - 1).Truncate(time.Second))
		advice += " at " + from.Format(time.RFC3339) + " or later, because its issuer may backdate tokens, or have a clock that is ahead"
	}
	return refuse("Everything issued to %s before %s has been revoked. %s.", t.subject, revoked.Format(time.RFC3339), advice)
}
