package signin

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"dems/internal/stored/durable"
	"dems/internal/stored/keyfile"
)

const (
	// KeyFile is the name of the file in a front end's --pki-dir.
	KeyFile = "accounts.key"

	blockType   = "DEMS ACCOUNT KEY"
	keyPurpose  = "dems accounts.key"
	secretBytes = 32
)

// storedKey is one PEM block of KeyFile. The file has several while a token-signing key is being replaced, oldest first.
type storedKey struct {
	parent [ed25519.PublicKeySize]byte // the public half of the token-signing key from which secret is derived
	secret [secretBytes]byte
}

func (k storedKey) hasParentIn(trusted []ed25519.PublicKey) bool {
	return slices.ContainsFunc(trusted, func(public ed25519.PublicKey) bool { return bytes.Equal(public, k.parent[:]) })
}

// derive returns a secret for one purpose, which reveals nothing about parent or about the secrets for other purposes.
func derive(parent []byte, purpose string) []byte {
	secret, _ := hkdf.Key(sha256.New, parent, nil, purpose, secretBytes) // it fails only for an excessive length
	return secret
}

// WriteKey writes KeyFile to dir. It derives a key from each token-signing key in authorityDir whose public key is in dir.
// Keys that are already in the file stay first for as long as they work, so that WriteKey signs nobody out. It does nothing
// if there is no key to derive from, as on a server that has only public keys.
func WriteKey(authorityDir, dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "accounts.crt")); err == nil {
		return nil // the file is the private key of a server whose ID is "accounts"
	}

	path := filepath.Join(dir, KeyFile)
	before, _ := readKeyFile(path) // a missing or damaged file is replaced
	keys := slices.Clone(before)
	for _, parent := range readAll[ed25519.PrivateKey](authorityDir, ".key", x509.ParsePKCS8PrivateKey) {
		var derived storedKey
		copy(derived.parent[:], parent.Public().(ed25519.PublicKey))
		copy(derived.secret[:], derive(parent.Seed(), keyPurpose))
		if !slices.Contains(keys, derived) {
			keys = append(keys, derived)
		}
	}

	trusted := readAll[ed25519.PublicKey](dir, ".pub", x509.ParsePKIXPublicKey)
	keys = slices.DeleteFunc(keys, func(k storedKey) bool { return !k.hasParentIn(trusted) })
	if len(keys) == 0 || slices.Equal(keys, before) {
		return nil
	}
	return writeKeyFile(path, keys)
}

// readAll returns the keys of the readable files tokens*EXTENSION in dir, beginning with the default key.
func readAll[Key any](dir, extension string, parse func([]byte) (any, error)) (keys []Key) {
	others, _ := fs.Glob(os.DirFS(dir), "tokens?*"+extension) // it fails only for a malformed pattern
	for _, name := range append([]string{"tokens" + extension}, others...) {
		if found, err := keyfile.Read[Key](filepath.Join(dir, name), parse); err == nil {
			keys = append(keys, found)
		}
	}
	return keys
}

func writeKeyFile(path string, keys []storedKey) error {
	var blocks [][]byte
	for _, k := range keys {
		blocks = append(blocks, pem.EncodeToMemory(&pem.Block{Type: blockType, Bytes: slices.Concat(k.parent[:], k.secret[:])}))
	}

	previous, missing := os.Stat(path)
	if err := durable.Write(path, 0o600, blocks...); err != nil || missing != nil {
		return err
	}
	// The front end often runs as another user, who must still be able to read the file.
	if owner, isUnix := previous.Sys().(*syscall.Stat_t); isUnix {
		return errors.Join(os.Chown(path, int(owner.Uid), int(owner.Gid)), os.Chmod(path, previous.Mode().Perm()))
	}
	return nil
}

// readKeyFile returns at least one key, or an error.
func readKeyFile(path string) (keys []storedKey, _ error) {
	data, err := keyfile.ReadPEM(path)
	if err != nil {
		return nil, err
	}
	for len(keys) == 0 || len(bytes.TrimSpace(data)) > 0 {
		block, rest := pem.Decode(data)
		if block == nil || block.Type != blockType || len(block.Bytes) != ed25519.PublicKeySize+secretBytes {
			return nil, fmt.Errorf("%s is damaged, or contains another kind of key", path)
		}
		var k storedKey
		copy(k.parent[:], block.Bytes)
		copy(k.secret[:], block.Bytes[ed25519.PublicKeySize:])
		keys = append(keys, k)
		data = rest
	}
	return keys, nil
}
