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

// AccountFile is the file in Config.Dir with the account's key. Front ends under one name need the same.
const AccountFile = "account.key"

// account is the key by which the authority knows the front ends.
type account struct {
	key        *ecdsa.PrivateKey
	thumbprint string
}

// Thumbprint returns the public digest of the account's key, or "" while there is none.
func (m *Manager) Thumbprint() string {
	if current := m.account.Load(); current != nil {
		return current.thumbprint
	}
	return ""
}

// loadAccount reads the account's key, and stores one if the file is missing or damaged.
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
	if key = former; key == nil {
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

// formerKey returns the key in use, or the one in the folders of 0.5.0, or nil. Other front ends, or a CAA record,
// may depend on it.
func (m *Manager) formerKey() *ecdsa.PrivateKey {
	if current := m.account.Load(); current != nil {
		return current.key
	}

	dir := os.DirFS(m.config.Dir)
	names, _ := fs.Glob(dir, path.Join("acme", m.authority, "users", "*", "*.key")) // the pattern is valid
	for _, name := range names {
		stored, _ := fs.ReadFile(dir, name) // one that cannot be read has no key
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

// liveAccount is register, but replaces the key of a deactivated account, which would never get a certificate again.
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

// register returns the account of the key. The authority creates it if there is none (RFC 8555, section 7.3.1).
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
