package access

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"dems"
	"dems/internal/network/machines"
	"dems/internal/program/input"
)

const (
	// defaultScope is what the console asks a provider for, unless the issuer's entry has a scope.
	defaultScope = "openid"
	// fetchTimeout limits one call of fetchKeys, and maxFetchedBytes each of its two responses.
	fetchTimeout    = 10 * time.Second
	maxFetchedBytes = 1 << 20
)

// entry is the configuration of one issuer in the issuers file.
type entry struct {
	Issuer   string   `json:"issuer"`   // the claim iss, and where a provider's keys are found
	Audience string   `json:"audience"` // what the claim aud has to contain
	User     string   `json:"user"`     // the claim with the user ID
	Prefix   string   `json:"prefix"`   // the start of a custom ID, to which that claim is appended
	Keys     string   `json:"keys"`     // a file with the issuer's keys, which then needs no network
	May      []string `json:"may"`      // the roles that its tokens may have; see roles for the default
	Client   string   `json:"client"`   // the OAuth client ID with which the console signs people in
	Scope    string   `json:"scope"`    // what the console asks for, separated by spaces; absent: defaultScope
}

// discovery is the part of a provider's discovery document that is used here.
type discovery struct {
	Issuer    string `json:"issuer"`
	KeysURL   string `json:"jwks_uri"`
	Authorize string `json:"authorization_endpoint"`
	Token     string `json:"token_endpoint"`

	SendsIssuer bool `json:"authorization_response_iss_parameter_supported"`
}

// SignIn is an identity provider at which a web page can sign people in.
type SignIn struct {
	Issuer    string `json:"issuer"`
	Client    string `json:"client"`
	Authorize string `json:"authorize"` // the address where people sign in
	Token     string `json:"token"`     // the address that exchanges an authorization code for a token
	Scope     string `json:"scope"`     // the scope parameter of the authorization request
	Audience  string `json:"audience"`  // its audience parameter, without which some providers issue no JWT

	// SendsIssuer is set if the provider's authorization responses always have the parameter iss (RFC 9207).
	SendsIssuer bool `json:"sendsIssuer,omitzero"`
}

// readIssuers reads the issuers file at path, and the key files that it refers to. known has the issuers from the
// previous call. If any file is invalid, it returns known with the error.
func readIssuers(path string, known map[string]*issuer) (map[string]*issuer, error) {
	data, err := input.ReadFile(path)
	if err != nil {
		return known, err
	}
	var entries []entry
	// Unknown and duplicate fields are errors. A misspelt or repeated "may" could otherwise allow an issuer more roles
	// than intended.
	if err := json.Unmarshal(data, &entries, json.RejectUnknownMembers(true)); err != nil {
		return known, fileError(path, data, err)
	}
	issuers := map[string]*issuer{}
	for _, e := range entries {
		e.trim()
		issuer, err := e.issuer()
		if err == nil && issuers[e.Issuer] != nil {
			err = errors.New("this issuer is listed more than once")
		}
		if err == nil {
			err = issuer.findKeys(e.Keys, filepath.Dir(path), known[e.Issuer])
		}
		if err != nil {
			return known, fmt.Errorf("%s: issuer %q: %w", path, e.Issuer, err)
		}
		issuers[e.Issuer] = issuer
	}
	return issuers, nil
}

// fileError adds path to err, an error from decoding data as JSON. It adds the line number if err has an offset.
func fileError(path string, data []byte, err error) error {
	var offset int64
	if syntactic, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		offset = syntactic.ByteOffset
	} else if semantic, ok := errors.AsType[*json.SemanticError](err); ok {
		offset, err = semantic.ByteOffset, withoutGoTypes(semantic)
	} else {
		return fmt.Errorf("%s: %w", path, err)
	}

	line := 1 + bytes.Count(data[:min(int(offset), len(data))], []byte("\n"))
	return fmt.Errorf("%s: %w (line %d)", path, err, line)
}

// withoutGoTypes says what is wrong with a JSON value in the terms of the file.
func withoutGoTypes(wrong *json.SemanticError) error {
	field := wrong.JSONPointer.LastToken()
	switch {
	case errors.Is(wrong, json.ErrUnknownName):
		return fmt.Errorf("unknown field %q", field)
	case wrong.Err != nil || wrong.GoType == nil:
		return wrong
	}

	kinds := map[reflect.Kind]string{reflect.String: "a string", reflect.Slice: "a list in brackets"}
	wanted := cmp.Or(kinds[wrong.GoType.Kind()], "an object in braces")
	if wrong.JSONPointer == "" {
		return fmt.Errorf("the file must contain %s", wanted)
	}
	return fmt.Errorf("the value at %s must be %s", wrong.JSONPointer, wanted)
}

// trim removes whitespace that was pasted along with a value. Otherwise, the value would silently match no token.
func (e *entry) trim() {
	for _, value := range []*string{&e.Issuer, &e.Audience, &e.User, &e.Prefix, &e.Keys, &e.Client} {
		*value = input.Trim(*value)
	}
	e.Scope = strings.Join(strings.FieldsFunc(e.Scope, input.IsSpace), " ")
}

// findKeys reads the issuer's keys from file, which may be relative to dir. If file is "", it sets up a provider to
// fetch them instead. before is the same issuer from the previous load, or nil. Its provider is reused, so that the
// keys that were already fetched stay.
func (i *issuer) findKeys(file, dir string, before *issuer) (err error) {
	if file == "" {
		i.provider = newKeyProvider()
		if before != nil && before.provider != nil {
			i.provider = before.provider
		}
		return nil
	}
	if !filepath.IsAbs(file) {
		file = filepath.Join(dir, file)
	}
	data, err := input.ReadFile(file)
	if err != nil {
		return err
	}
	if i.keys, err = parseKeys(data); err != nil {
		return fileError(file, data, err)
	}
	return nil
}

// issuer returns the issuer of an entry, without keys.
func (e *entry) issuer() (*issuer, error) {
	if e.Issuer == "" || e.Audience == "" || e.User == "" {
		return nil, errors.New("issuer, audience and user are required")
	}
	if e.Keys == "" {
		if err := checkAddress(e.Issuer); err != nil {
			return nil, err
		}
	}
	if e.Prefix != "" && !beginsOwnID(e.Prefix) {
		return nil, fmt.Errorf("prefix: %q is not the start of a custom user ID; write a city, then C, M, S or D, then a colon, "+
			`such as "TORC:"`, e.Prefix)
	}
	issuer := &issuer{name: e.Issuer, audience: e.Audience, user: e.User, prefix: e.Prefix}
	issuer.signIn = SignIn{Issuer: e.Issuer, Client: e.Client, Scope: cmp.Or(e.Scope, defaultScope), Audience: e.Audience}

	var err error
	issuer.roles, err = e.roles()
	return issuer, err
}

// roles returns the roles that the issuer's tokens may have. The shop and door roles must be enabled explicitly, with
// may or prefix, so that an entry that was written before these roles existed does not gain them.
func (e *entry) roles() (roles []Role, _ error) {
	switch {
	case e.May == nil && e.Prefix != "":
		user, _ := dems.ParseUserID(e.Prefix + "x") // any name will do, because the prefix determines the role
		return []Role{UserIdentity(user).Role}, nil
	case e.May == nil && e.Keys != "":
		// Such a key belongs to an online shop, and whoever breaks into the shop must not become a manager.
		return []Role{Customer}, nil
	case e.May == nil:
		return []Role{Customer, Manager}, nil
	}

	for _, name := range e.May {
		at := slices.IndexFunc(userRoles, func(role Role) bool { return role.String() == name })
		if at < 0 {
			return nil, fmt.Errorf("may: %q is not one of customer, manager, shop and door", name)
		}
		roles = append(roles, userRoles[at])
	}
	return roles, nil
}

// beginsOwnID reports whether prefix becomes a valid custom user ID when a name is appended, as "TORC:" does.
func beginsOwnID(prefix string) bool {
	user, valid := dems.ParseUserID(prefix + "x")
	return valid && user.IsOwn()
}

// withFetchedKeys returns the issuer with the keys that have come from its provider so far.
func (i *issuer) withFetchedKeys() *issuer {
	if i.provider == nil {
		return i
	}
	current := *i
	found, keys := i.provider.current()
	current.keys = keys
	current.signIn.Authorize, current.signIn.Token = found.Authorize, found.Token
	current.signIn.SendsIssuer = found.SendsIssuer
	return &current
}

// checkAddress accepts only HTTPS, or HTTP to this machine. Any other response could be tampered with in transit.
func checkAddress(address string) error {
	parsed, err := url.Parse(address)
	if err != nil {
		return err
	}
	host := parsed.Hostname()
	if host != "" && (parsed.Scheme == "https" || parsed.Scheme == "http" && (host == "localhost" ||
		net.ParseIP(host).IsLoopback())) {
		return nil
	}
	return fmt.Errorf("%q: keys can be fetched only over https or from this machine; otherwise, set keys to the "+
		"path of a file", address)
}

// parseKeys returns those keys of a JSON Web Key Set that can verify signatures.
func parseKeys(data []byte) ([]jose.JSONWebKey, error) {
	var set struct {
		Keys []jsontext.Value `json:"keys"`
	}
	if err := json.Unmarshal(data, &set); err != nil {
		return nil, err
	}

	// A set may include kinds of key that this binary does not support, so one usable key is enough.
	var keys []jose.JSONWebKey
	cause := errors.New(`the list "keys" is missing or empty`)
	for i, text := range set.Keys {
		var key jose.JSONWebKey
		err := key.UnmarshalJSON(text)
		switch {
		case err != nil:
			cause = fmt.Errorf("key %d: %w", i+1, err)
		case !key.IsPublic() || !key.Valid():
			cause = fmt.Errorf("key %d is private, a shared secret, or incomplete", i+1)
		case key.Use == "enc":
			cause = fmt.Errorf("key %d is for encryption", i+1)
		default:
			keys = append(keys, key)
		}
	}

	if len(keys) == 0 {
		return nil, fmt.Errorf("there is no public key for verifying signatures: %w", cause)
	}
	return keys, nil
}

// fetchKeys asks an identity provider where its keys are, and fetches them.
func fetchKeys(
	ctx context.Context, client *http.Client, issuer string,
) (found discovery, _ []jose.JSONWebKey, _ error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	data, err := get(ctx, client, strings.TrimSuffix(issuer, "/")+"/.well-known/openid-configuration")
	if err != nil {
		return found, nil, err
	}
	if err := json.Unmarshal(data, &found); err != nil {
		return found, nil, err
	}
	if found.Issuer != issuer {
		return found, nil, fmt.Errorf("the provider reports its issuer as %q; use exactly that value", found.Issuer)
	}
	if err := checkAddress(found.KeysURL); err != nil {
		return found, nil, err
	}
	if data, err = get(ctx, client, found.KeysURL); err != nil {
		return found, nil, err
	}
	keys, err := parseKeys(data)
	return found, keys, err
}

func get(ctx context.Context, client *http.Client, address string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	answer, err := client.Do(request)
	if err != nil {
		return nil, machines.ExplainProxy(client.Transport, request, err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, machines.ExplainProxy(client.Transport, request, fmt.Errorf("%s: status %d", address, answer.StatusCode))
	}
	return io.ReadAll(io.LimitReader(answer.Body, maxFetchedBytes))
}
