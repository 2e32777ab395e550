package caller

import (
	"crypto"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Signer makes tokens as demsd pki token does, which would take a process for each.
type Signer struct{ Key crypto.PrivateKey }

// LoadSigner reads the tokens.key of a cluster.
func LoadSigner(path string) (Signer, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return Signer{}, err
	}
	key, err := jwt.ParseEdPrivateKeyFromPEM(text)
	if err != nil {
		return Signer{}, fmt.Errorf("%s: %w", path, err)
	}
	return Signer{key}, nil
}

// Token returns a token for an hour. The subject is a user ID, or a role and a name as in operator/alice.
func (s Signer) Token(subject string) string {
	now := time.Now()
	claims := jwt.MapClaims{"sub": subject, "iat": now.Unix(), "exp": now.Add(time.Hour).Unix(), "jti": rand.Text()[:12]}
	if role, name, found := strings.Cut(subject, "/"); found {
		claims["role"], claims["sub"] = role, name
	}

	token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(s.Key)
	if err != nil {
		panic(err) // the key is not one of Ed25519
	}
	return token
}
