package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/access"
	"dems/internal/signin"
	"dems/transport"
)

// defaultTokenKey is the file name, without .key or .pub, of the token-signing key that is created with the CA.
const defaultTokenKey = "tokens"

// ensureSigningKeys makes sure that s.dir has what servers need for tokens. Only front ends get accounts.key.
func (s certificateStore) ensureSigningKeys(servers []identity) error {
	hasFrontEnd := slices.ContainsFunc(servers, func(who identity) bool { return who.role == transport.RoleFrontEnd })
	if err := s.ensureTokenKey(); err != nil || !hasFrontEnd {
		return err
	}
	return signin.WriteKey(s.authorityDir, s.dir)
}

// ensureTokenKey makes sure that s.dir has a public key for verifying tokens. If it has none, ensureTokenKey writes the
// public key of each token-signing key in s.authorityDir there, and creates a signing key first if necessary.
func (s certificateStore) ensureTokenKey() error {
	published, err := fs.Glob(os.DirFS(s.dir), "tokens*.pub")
	if err != nil || len(published) > 0 {
		return err
	}
	keys, err := fs.Glob(os.DirFS(s.authorityDir), "tokens*.key")
	if err != nil {
		return err
	}
	if len(keys) == 0 {
		keys = []string{defaultTokenKey + ".key"}
	}
	for _, key := range keys {
		if err := access.CreateKey(s.authorityDir, s.dir, strings.TrimSuffix(key, ".key")); err != nil {
			return err
		}
	}
	return nil
}

func newPKITokenKeyCommand(flags *certificateStore) *cobra.Command {
	return &cobra.Command{
		Use:   "token-key NAME",
		Short: "Create an additional token-signing key",
		Long: `Create an additional token-signing key. The private key, NAME.key, is written next to ca.key, and
the public key, NAME.pub, next to ca.crt. NAME must begin with "tokens".

Servers trust every tokens*.pub file in their --pki-dir, and notice within a second when one is
added or removed.

The command also updates accounts.key, next to ca.crt. If guests sign in by email, copy that file to
every front end.`,
		Example: "  demsd pki token-key --dir dems-pki tokens-2",
		RunE: func(command *cobra.Command, args []string) error {
			store := flags.withDefault()
			if err := access.CreateKey(store.authorityDir, store.dir, args[0]); err != nil {
				return err
			}
			if err := signin.WriteKey(store.authorityDir, store.dir); err != nil {
				return err
			}
			_, err := fmt.Fprintf(command.OutOrStdout(), "%s signs tokens; copy %s to every server\n",
				filepath.Join(store.authorityDir, args[0]+".key"), filepath.Join(store.dir, args[0]+".pub"))
			return err
		},
	}
}

func newPKITokenCommand(flags *certificateStore) *cobra.Command {
	var user, key string
	var operator, auditor, monitor string
	var lifetime time.Duration
	token := &cobra.Command{
		Use:   "token",
		Short: "Create a token for a user, an operator, an auditor or a monitor",
		Long: `Create a signed token and print it. The command needs the token-signing key, tokens.key, but does
not contact a server.

Until the token expires, anyone who has it can act as its owner. Give it only to that person, and do
not put it on a command line.`,
		Example: `  demsd pki token --dir dems-pki --user TORM2345 --for 12h
  demsd pki token --dir dems-pki --operator alice > alice.token    # then: DEMS_TOKEN_FILE=alice.token demsctl …
  demsd pki token --dir dems-pki --auditor backup --for 90d
  demsd pki token --dir dems-pki --monitor prometheus`,
		RunE: func(command *cobra.Command, _ []string) error {
			identity, err := tokenIdentity(user, map[access.Role]string{
				access.Operator: operator, access.Auditor: auditor, access.Monitor: monitor,
			})
			if err != nil {
				return usageError{err}
			}
			if monitor != "" && !command.Flags().Changed("for") { // a monitoring tool cannot renew its token every 12 hours
				lifetime = dems.MaxTokenLifetime
			}
			if key == "" {
				key = filepath.Join(flags.withMachineDefault(command).authorityDir, defaultTokenKey+".key")
			}
			signer, err := access.LoadSigner(key)
			if err != nil {
				return err
			}
			text, err := signer.Sign(identity, lifetime)
			if err != nil {
				return usageError{err}
			}
			_, err = fmt.Fprintln(command.OutOrStdout(), text)
			return err
		},
	}
	set := token.Flags()
	set.StringVar(&user, "user", "",
		"create a token for this customer, manager, shop or door scanner, such as TORM2345, TORC:48213 or TORS:webshop")
	set.StringVar(&operator, "operator", "",
		"create a token for the operator with this name, who administers the cluster")
	set.StringVar(&auditor, "auditor", "",
		"create a token for the auditor with this name, who can read everything but change nothing")
	set.StringVar(&monitor, "monitor", "",
		"create a token for the monitoring tool with this name, which can read only metrics and the cluster status")
	set.DurationVar(&lifetime, "for", 12*time.Hour,
		"how long the token is valid, such as 12h or 30d, up to 90d; with --monitor, the default is 90d instead")
	set.StringVar(&key, "key", "", "private key to sign the token with (default: tokens.key next to ca.key)")
	return token
}

// tokenIdentity returns the identity for a new token. user is the value of --user, and names holds the values of
// --operator, --auditor and --monitor. Exactly one of them must be set.
func tokenIdentity(user string, names map[access.Role]string) (access.Identity, error) {
	var given []access.Identity
	for role, name := range names {
		if name != "" {
			given = append(given, access.Identity{Role: role, Name: name})
		}
	}
	if user != "" {
		id, ok := dems.ParseUserID(user)
		if !ok {
			return access.Identity{}, fmt.Errorf("--user %q: %s", user, dems.InvalidUserID.Advice())
		}
		given = append(given, access.UserIdentity(id))
	}

	if len(given) != 1 {
		return access.Identity{}, errors.New("use one of --user, --operator, --auditor and --monitor")
	}
	return given[0], nil
}
