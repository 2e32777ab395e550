package acme

import (
	"context"
	"crypto/x509"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	protocol "github.com/mholt/acmez/v3/acme"
)

// StoredAccountKey returns a front end's account key as PEM, or nil if there is none. dir and directory are the front
// end's Config.Dir and Config.Directory.
func StoredAccountKey(dir, directory string) ([]byte, error) {
	stored, err := os.ReadFile(filepath.Join(dir, AccountFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	key := decodeKey(stored)
	if parsed, err := url.Parse(directory); key == nil && err == nil {
		key = (&Manager{config: Config{Dir: dir}, authority: fileName(parsed)}).formerKey()
	}
	if key == nil {
		return nil, nil
	}
	return encodeKey(key)
}

// Deactivate permanently deactivates an account (RFC 8555, section 7.3.6). directory is the CA's directory URL, and key
// is the account key, as PEM. It is not an error if the account is already deactivated.
func Deactivate(ctx context.Context, directory string, roots *x509.CertPool, key []byte) error {
	decoded := decodeKey(key)
	if decoded == nil {
		return errors.New("the key is damaged")
	}
	client, _ := newClient(Config{Directory: directory, Roots: roots})
	defer client.HTTPClient.CloseIdleConnections()

	found, err := client.GetAccount(ctx, protocol.Account{PrivateKey: decoded})
	if err == nil && found.Status != protocol.StatusDeactivated {
		_, err = client.UpdateAccount(ctx, protocol.Account{PrivateKey: decoded, Location: found.Location, Status: protocol.StatusDeactivated})
	}

	switch problem, _ := errors.AsType[protocol.Problem](err); {
	case err == nil, isDeactivated(err):
		return nil
	case problem.Type == protocol.ProblemTypeAccountDoesNotExist:
		return errors.New("the certificate authority has no account with this key: either it was never used, or " +
			"someone has changed the account's key")
	}
	return shortError{err}
}

// isDeactivated reports whether err says that the account has been deactivated. It has to search the text, because ACME
// has no problem type for that.
func isDeactivated(err error) bool {
	problem, _ := errors.AsType[protocol.Problem](err)
	return problem.Type == protocol.ProblemTypeUnauthorized && strings.Contains(problem.Detail, "deactivated")
}
