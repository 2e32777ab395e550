package client

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"dems"
	"dems/access"
	"dems/internal/program/input"
)

// signedLifetime is the lifetime of the tokens that SignedTokens issues. They are renewed halfway through it.
const signedLifetime = time.Hour

// TokensFromEnvironment returns a function for Config.Token based on environment variables, or nil if none of them is
// set. DEMS_TOKEN contains a token. DEMS_TOKEN_FILE is the path of a file with a token, whose contents can change over
// time. DEMS_KEY is the path of a token-signing key for SignedTokens. A token can be surrounded by quotes, and can
// start with "Bearer". The variables are read with getenv, which is usually os.Getenv.
func TokensFromEnvironment(getenv func(string) string) (func(dems.UserID) (string, error), error) {
	token := input.Variable(getenv, "DEMS_TOKEN")
	file := input.Setting(input.Variable(getenv, "DEMS_TOKEN_FILE"))
	key := input.Setting(input.Variable(getenv, "DEMS_KEY"))

	switch {
	case token+file+key == "":
		return nil, nil
	case file+key == "":
		return func(dems.UserID) (string, error) { return parseToken("DEMS_TOKEN", token) }, nil
	case token+key == "":
		return func(dems.UserID) (string, error) {
			data, err := input.ReadFile(file)
			if err != nil {
				return "", fmt.Errorf("DEMS_TOKEN_FILE: %w", err)
			}
			return parseToken(file, string(data))
		}, nil
	case token+file == "":
		return SignedTokens(key, input.Trim(getenv("USER")))
	}
	return nil, errors.New("DEMS_TOKEN, DEMS_TOKEN_FILE and DEMS_KEY contradict each other: set only one of them")
}

var (
	bearerPrefix = regexp.MustCompile(`(?i)^(authorization:[\s\pZ]*)?bearer([\s\pZ]+|$)`)
	// bearerToken is the syntax of RFC 6750.
	bearerToken = regexp.MustCompile(`^[A-Za-z0-9._~+/-]+=*$`)
)

// parseToken returns the token in a text that was copied from a header or a JSON string. Errors name the
// source and never show the text, which is secret.
func parseToken(source, text string) (string, error) {
	token := input.Unquote(bearerPrefix.ReplaceAllString(input.Unquote(text), ""))

	switch {
	case token == "":
		return "", fmt.Errorf("%s is empty", source)
	case strings.HasPrefix(token, "-----BEGIN"):
		return "", fmt.Errorf("%s contains a key or a certificate, not a token; to use a tokens.key file, set DEMS_KEY", source)
	case strings.ContainsRune(token, 0):
		return "", fmt.Errorf("%s contains NUL bytes, so it may be UTF-32, or UTF-16 without a byte order mark; save it as UTF-8", source)
	case !bearerToken.MatchString(token):
		return "", fmt.Errorf("%s must contain one token on one line, and nothing else", source)
	}
	return token, nil
}

// SignedTokens returns a function for Config.Token that signs a token for any user. The key parameter is the path of a
// token-signing key created by demsd pki. For the zero user, the function signs an operator's token with the name in
// operator, or with the name demsctl if that name is not valid.
func SignedTokens(key, operator string) (func(dems.UserID) (string, error), error) {
	signer, err := access.LoadSigner(key)
	if err != nil {
		return nil, err
	}
	asked := access.Identity{Role: access.Operator, Name: operator}
	if _, ok := access.ParseSubject(asked.Subject()); !ok {
		asked.Name = "demsctl"
	}
	type signed struct {
		token string
		made  time.Time
	}
	var known sync.Map // caches a signed for each dems.UserID
	return func(user dems.UserID) (string, error) {
		if found, ok := known.Load(user); ok && time.Since(found.(signed).made) < signedLifetime/2 {
			return found.(signed).token, nil
		}
		identity := asked
		if user != (dems.UserID{}) {
			identity = access.UserIdentity(user)
		}
		token, err := signer.Sign(identity, signedLifetime)
		if err == nil {
			known.Store(user, signed{token, time.Now()})
		}
		return token, err
	}, nil
}
