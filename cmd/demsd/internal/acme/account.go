package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	protocol "github.com/mholt/acmez/v3/acme"
)

// AccountFile is the name of the file in Config.Dir with the account key. All front ends that serve the same domain
// need the same key.
const AccountFile = "account.key"

// account is the key pair that identifies the front ends to the CA, with its thumbprint.
type account struct {
	key        *ecdsa.PrivateKey
	thumbprint string
}

// Thumbprint returns the JWK thumbprint of the account key, which is not secret, or "" if no key has been loaded.
func (m *Manager) Thumbprint() string {
	if current := m.account.Load(); current != nil {
		return current.thumbprint
	}
	return ""
}

// loadAccount reads the account key. If the file is missing or damaged, it writes the result of formerKey there, or a
// new key if there is none.
func (m *Manager) loadAccount() error {
	file := filepath.Join(m.config.Dir, AccountFile)
	stored, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("cannot read the account's key: %w", err)
	}

	key := decodeKey(stored)
	if key == nil {
		if err == nil {
			m.config.Logger.Warn("the ACME account's key is damaged, so it is being replaced", "file", file)
		}
		if key, err = m.storeAccountKey(file, m.formerKey()); err != nil {
			return err
		}
	}

	thumbprint, err := (&protocol.Account{PrivateKey: key}).Thumbprint()
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	m.account.Store(&account{key, thumbprint})
	return nil
}

// storeAccountKey writes former to file, or a new key if that is nil.
func (m *Manager) storeAccountKey(file string, former *ecdsa.PrivateKey) (key *ecdsa.PrivateKey, err error) {
	key = former
	if key == nil {
		if key, err = newKey(); err != nil {
			return nil, err
		}
	}
	encoded, err := encodeKey(key)
	if err != nil {
		return nil, err
	}
	return key, m.write(file, encoded)
}

// formerKey returns a key to reuse when AccountFile is missing or damaged: the key in memory, or else the one that
// version 0.5.0 stored in a subdirectory, or else nil. Reusing it is better than creating a new account, because other
// front ends or a CAA record in DNS may depend on the existing one.
func (m *Manager) formerKey() *ecdsa.PrivateKey {
	if current := m.account.Load(); current != nil {
		return current.key
	}

	dir := os.DirFS(m.config.Dir)
	names, _ := fs.Glob(dir, path.Join("acme", m.authority, "users", "*", "*.key")) // the pattern is valid
	for _, name := range names {
		stored, _ := fs.ReadFile(dir, name) // decodeKey returns nil for an unreadable file
		if key := decodeKey(stored); key != nil {
			return key
		}
	}
	return nil
}

// decodeKey returns the key in a PEM file, or nil.
func decodeKey(stored []byte) *ecdsa.PrivateKey {
	for block, rest := pem.Decode(stored); block != nil; block, rest = pem.Decode(rest) {
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key
		}
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes) // as openssl genpkey writes it
		if key, ok := parsed.(*ecdsa.PrivateKey); ok {
			return key
		}
	}
	return nil
}

// liveAccount is like register, but if the account was deactivated, it creates a new key and registers that. A
// deactivated account can never get a certificate again.
func (m *Manager) liveAccount(ctx context.Context) (protocol.Account, error) {
	registered, err := m.register(ctx)
	if !isDeactivated(err) {
		return registered, err
	}

	file := filepath.Join(m.config.Dir, AccountFile)
	m.config.Logger.Warn("the ACME account was deactivated, so a new key is being generated: copy it to all other "+
		"front ends for the domain", "file", file)
	if _, err := m.storeAccountKey(file, nil); err != nil {
		return registered, err
	}
	if err := m.loadAccount(); err != nil {
		return registered, err
	}
	return m.register(ctx)
}

// register returns the CA's account for the current key. The CA creates the account if there is none (RFC 8555, section
// 7.3.1).
func (m *Manager) register(ctx context.Context) (protocol.Account, error) {
	wanted := protocol.Account{PrivateKey: m.account.Load().key, TermsOfServiceAgreed: true}
	if m.config.Email != "" {
		wanted.Contact = []string{"mailto:" + m.config.Email}
	}

	registered, err := m.client.NewAccount(ctx, wanted)
	if _, refused := errors.AsType[protocol.Problem](err); refused {
		err = fmt.Errorf("the certificate authority rejected the account of %s: %w", AccountFile, err)
	}
	return registered, err
}
