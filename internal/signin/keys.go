package signin

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"dems/cluster"
)

// key has a separate secret for each use of a storedKey.
type key struct {
	stored    storedKey
	tokens    ed25519.PrivateKey
	codes     []byte
	addresses []byte
	links     cipher.AEAD
}

func newKey(stored storedKey) *key {
	secret := stored.secret[:]
	block, _ := aes.NewCipher(derive(secret, "links")) // the length is that of AES-256
	links, _ := cipher.NewGCMWithRandomNonce(block)    // it accepts every AES block
	return &key{
		stored: stored, tokens: ed25519.NewKeyFromSeed(derive(secret, "tokens")),
		codes: derive(secret, "codes"), addresses: derive(secret, "addresses"), links: links,
	}
}

func keyedHash(secret, text []byte) []byte {
	hash := hmac.New(sha256.New, secret)
	hash.Write(text)
	return hash.Sum(nil)
}

// Keys follows the KeyFile in Dir. It has no key until Reload is called. It is safe for concurrent use.
type Keys struct {
	Dir string

	mu      sync.Mutex
	stored  []storedKey // from the last time that the file could be read
	failure error       // of the last attempt to read it
	active  *key        // nil if no stored key has a trusted parent
}

// Reload reads the file, and uses its first key whose parent is in trusted. It returns the public key for the tokens of
// accounts, or nil. It implements access.VerifierConfig.AccountKey.
func (k *Keys) Reload(trusted []ed25519.PublicKey) ed25519.PublicKey {
	stored, err := readKeyFile(filepath.Join(k.Dir, KeyFile))

	k.mu.Lock()
	defer k.mu.Unlock()
	k.failure = err
	if err == nil { // a file that is being copied must not sign everybody out
		k.stored = stored
	}

	first := slices.IndexFunc(k.stored, func(one storedKey) bool { return one.hasParentIn(trusted) })
	if first < 0 {
		k.active = nil
		return nil
	}
	if k.active == nil || k.active.stored != k.stored[first] {
		k.active = newKey(k.stored[first])
	}
	return k.active.tokens.Public().(ed25519.PublicKey)
}

func (k *Keys) current() *key {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.active
}

func (k *Keys) problems() []cluster.Problem {
	k.mu.Lock()
	defer k.mu.Unlock()

	var cause string
	switch {
	case errors.Is(k.failure, fs.ErrNotExist):
		cause = "is missing"
	case errors.Is(k.failure, fs.ErrPermission):
		cause = "is not readable for the front end's user"
	case k.failure != nil:
		cause = "is damaged"
	case k.active == nil:
		cause = "is stale, because its token-signing key is not among tokens*.pub"
	default:
		return nil
	}

	effect := "Guests cannot sign in"
	if k.active != nil {
		effect = "After a restart, guests could not sign in"
	}
	return []cluster.Problem{cluster.Problemf(cluster.AccountKeyStale, "Its %s %s. %s. Run demsd setup again on its server. In a "+
		"manually deployed cluster, run demsd pki all, and copy the file to every front end.", KeyFile, cause, effect)}
}
