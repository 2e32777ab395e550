package access

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/internal/stored/keyfile"

	"github.com/go-jose/go-jose/v4"
)

// Signer issues tokens. It is safe for concurrent use.
type Signer struct{ signer jose.Signer }

// CreateKey creates the token-signing key authorityDir/<name>.key (mode 0600), unless it exists. It writes the public
// key, which servers need to verify tokens, to dir/<name>.pub. name must begin with "tokens".
func CreateKey(authorityDir, dir, name string) error {
	if !strings.HasPrefix(name, "tokens") || name != filepath.Base(name) {
		return fmt.Errorf("invalid file name %q: servers only find keys whose names begin with tokens", name)
	}
	path := filepath.Join(authorityDir, name+".key")
	private, err := readPrivateKey(path)
	if errors.Is(err, fs.ErrNotExist) {
		if _, private, err = ed25519.GenerateKey(rand.Reader); err == nil {
			err = keyfile.Write(path, 0o600, "PRIVATE KEY", x509.MarshalPKCS8PrivateKey, private)
		}
	}
	if err != nil {
		return err
	}
	public := filepath.Join(dir, name+".pub")
	return keyfile.Write(public, 0o644, "PUBLIC KEY", x509.MarshalPKIXPublicKey, private.Public())
}

func readPrivateKey(path string) (ed25519.PrivateKey, error) {
	return keyfile.Read[ed25519.PrivateKey](path, x509.ParsePKCS8PrivateKey)
}

// LoadSigner reads a key that CreateKey made.
func LoadSigner(path string) (*Signer, error) {
	private, err := readPrivateKey(path)
	if err != nil {
		return nil, fmt.Errorf("token-signing key: %w", err)
	}
	key := jose.JSONWebKey{Key: private, KeyID: keyID(private.Public().(ed25519.PublicKey))}
	options := new(jose.SignerOptions).WithType("JWT")
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: key}, options)
	if err != nil {
		return nil, err
	}
	return &Signer{signer}, nil
}

// keyID returns the ID by which tokens refer to the key public, in their kid header.
func keyID(public ed25519.PublicKey) string {
	sum := sha256.Sum256(public)
	return base64.RawURLEncoding.EncodeToString(sum[:9])
}

// ownClaims is the payload of the cluster's own tokens, which Signer issues. They have no iss claim.
type ownClaims struct {
	Subject string  `json:"sub"`
	Role    string  `json:"role,omitempty"` // of auditors, operators and monitors
	Issued  float64 `json:"iat"`            // seconds, with milliseconds
	Expires float64 `json:"exp"`
	TokenID string  `json:"jti"`
}

// Sign issues a token for identity, of which it uses only Role, and User or Name. The token is valid from now on for
// lifetime, which must be between a second and dems.MaxTokenLifetime.
func (s *Signer) Sign(identity Identity, lifetime time.Duration) (string, error) {
	if lifetime < time.Second || lifetime > dems.MaxTokenLifetime {
		return "", fmt.Errorf("a token cannot be valid for less than 1 second or more than %d days",
			dems.MaxTokenLifetime/(24*time.Hour))
	}
	subject := identity.Subject()
	if _, ok := ParseSubject(subject); !ok || identity.Role == Nobody {
		return "", fmt.Errorf("cannot issue a token to %q: specify a user ID such as TORM2345 or TORC:48213, or the name of an "+
			"operator, auditor or monitor, which has up to 64 ASCII letters (no accents), digits, dots, hyphens, underscores and "+
			"@ signs, and begins with a letter or digit", subject)
	}
	now := time.Now()
	claims := ownClaims{
		Subject: subject, Issued: seconds(now), Expires: seconds(now.Add(lifetime)), TokenID: rand.Text()[:12],
	}
	if slices.Contains(namedRoles, identity.Role) {
		claims.Subject, claims.Role = identity.Name, identity.Role.String()
	}
	payload, err := json.Marshal(&claims)
	if err != nil {
		return "", err
	}
	signed, err := s.signer.Sign(payload)
	if err != nil {
		return "", err
	}
	return signed.CompactSerialize()
}

func seconds(moment time.Time) float64 { return float64(moment.UnixMilli()) / 1000 }
