package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems/cmd/demsd/internal/host"
	"dems/transport"
)

// certificateStore is the pair of directories that hold a cluster's CA and its servers' certificates.
type certificateStore struct {
	authorityDir string // the CA and the token-signing keys; may be the same as dir
	dir          string // the files that servers need: certificates, their keys, ca.crt and tokens*.pub
}

var errNoCertificate = errors.New("no server certificate")

// identity is the node or front end that a certificate is issued to.
type identity struct {
	role transport.Role
	id   string
}

func newPKICommand() *cobra.Command {
	var flags certificateStore
	command := &cobra.Command{
		Use:   "pki",
		Short: "Create and renew a cluster's certificates and tokens",
		Long: `Create the cluster's own certificate authority (CA), the certificates that its nodes and front ends
use to authenticate each other, and tokens for people and applications.

In a manually deployed cluster, do not store the private keys ca.key and tokens.key on the servers.
Each server needs only ca.crt, tokens.pub, and its own certificate and private key. Front ends also
need accounts.key if guests sign in by email.`,
		Example: `  demsd pki init --dir dems-pki
  demsd pki issue --dir dems-pki --role node --id n1
  demsd pki issue --dir dems-pki --role frontend --id fe1
  demsd pki all --dir dems-pki --nodes n1,n2,n3 --frontends fe1
  demsd pki token --dir dems-pki --operator alice`,
		RunE: func(command *cobra.Command, _ []string) error { return command.Help() },
	}
	set := command.PersistentFlags()
	set.StringVar(&flags.dir, "dir", defaultPKIDir, "directory with the certificates")
	set.StringVar(&flags.authorityDir, "authority-dir", "",
		"directory with the CA certificate and its private key (default: the same as --dir)")
	command.AddCommand(newPKIInitCommand(&flags), newPKIIssueCommand(&flags), newPKIRenewCommand(&flags),
		newPKIRenewCACommand(&flags), newPKIAllCommand(&flags), newPKITokenCommand(&flags), newPKITokenKeyCommand(&flags))
	return command
}

func newPKIInitCommand(flags *certificateStore) *cobra.Command {
	return &cobra.Command{
		Use:     "init",
		Short:   "Create the cluster's certificate authority (CA)",
		Example: "  demsd pki init --dir dems-pki",
		RunE: func(command *cobra.Command, _ []string) error {
			store := flags.withDefault()
			if err := transport.CreateAuthority(store.authorityDir); err != nil {
				return err
			}
			_, err := fmt.Fprintf(command.OutOrStdout(), "made a certificate authority in %s\n", store.authorityDir)
			return err
		},
	}
}

func newPKIIssueCommand(flags *certificateStore) *cobra.Command {
	var who identity
	issue := &cobra.Command{
		Use:   "issue",
		Short: "Issue or renew a certificate for a node or front end",
		Long: `Issue a certificate for one node or front end, for example a node that you are about to add. The
other servers' files are not changed, and none of those servers needs to be restarted.`,
		Example: `  demsd pki issue --dir dems-pki --role node --id n1
  demsd pki issue --dir dems-pki --role frontend --id fe1`,
		PreRunE: required("id"),
		RunE: func(command *cobra.Command, _ []string) error {
			who.role = transport.Role(strings.ToLower(string(who.role)))
			if who.role != transport.RoleNode && who.role != transport.RoleFrontEnd {
				return usageError{fmt.Errorf("--role %q: use node or frontend", who.role)}
			}
			return flags.withDefault().issue(command.OutOrStdout(), []identity{who})
		},
	}
	issue.Flags().StringVar((*string)(&who.role), "role", "node", "kind of certificate: node or frontend")
	issue.Flags().StringVar(&who.id, "id", "", "the ID of the node or front end (required)")
	return issue
}

func newPKIAllCommand(flags *certificateStore) *cobra.Command {
	var nodes, frontEnds []string
	var apart bool
	all := &cobra.Command{
		Use:   "all",
		Short: "Create the CA and any missing certificates",
		Long: `Create the cluster's certificate authority (CA) and certificates for the listed servers, if they do
not exist yet. Certificates that expire within 60 days are renewed. Other existing files are
verified and kept, so you can safely run the command again, for example to add a server.`,
		Example: `  demsd pki all --dir dems-pki --nodes n1,n2,n3 --frontends fe1
  demsd pki all --authority-dir authority --dir servers --apart --nodes n1,n2,n3 --frontends fe1,fe2`,
		RunE: func(command *cobra.Command, _ []string) error {
			wanted, err := identities(nodes, frontEnds)
			if err != nil {
				return usageError{err}
			}
			store := flags.withDefault()
			if !apart {
				return store.complete(command.OutOrStdout(), wanted)
			}
			if err := store.checkSharedAuthority(command.ErrOrStderr(), wanted); err != nil {
				return err
			}
			for _, who := range wanted {
				own := certificateStore{store.authorityDir, filepath.Join(store.dir, who.id)}
				if err := own.complete(command.OutOrStdout(), []identity{who}); err != nil {
					return err
				}
			}
			return nil
		},
	}
	all.Flags().StringSliceVar(&nodes, "nodes", nil, "node IDs, such as n1,n2,n3")
	all.Flags().StringSliceVar(&frontEnds, "frontends", nil, "front end IDs, such as fe1,fe2")
	all.Flags().BoolVar(&apart, "apart", false,
		"put each server's files in a separate subdirectory of --dir, named after the server")
	return all
}

// identities combines the IDs in nodes and frontEnds. It rejects invalid and duplicate IDs, and an empty list.
func identities(nodes, frontEnds []string) ([]identity, error) {
	var all []identity
	taken := map[string]bool{"ca": true} // its files would collide with ca.crt and ca.key
	for i, id := range slices.Concat(nodes, frontEnds) {
		if err := checkID(id); err != nil {
			return nil, err
		}
		if taken[id] {
			return nil, fmt.Errorf("ID %q is taken; every server needs a different ID", id)
		}
		taken[id] = true
		role := transport.RoleNode
		if i >= len(nodes) {
			role = transport.RoleFrontEnd
		}
		all = append(all, identity{role, id})
	}
	if len(all) == 0 {
		return nil, errors.New("--nodes or --frontends is required")
	}
	return all, nil
}

// withDefault returns a copy of s in which authorityDir defaults to dir.
func (s *certificateStore) withDefault() certificateStore {
	return certificateStore{authorityDir: cmp.Or(s.authorityDir, s.dir), dir: s.dir}
}

// withMachineDefault is like withDefault, for commands that need existing keys. On a server set up with demsd setup, it
// returns that server's directories, unless the user has chosen a directory or defaultPKIDir exists.
func (s *certificateStore) withMachineDefault(command *cobra.Command) certificateStore {
	authorityDir, dir, isSetUp := host.KeyDirs(os.Getenv(rootVariable))
	isChosen := command.Flags().Changed("dir") || s.dir != defaultPKIDir || s.authorityDir != ""
	if _, err := os.Stat(defaultPKIDir); isSetUp && !isChosen && errors.Is(err, fs.ErrNotExist) {
		return certificateStore{authorityDir, dir}
	}
	return s.withDefault()
}

// servers returns the nodes and front ends that have a certificate in s.dir. If other .crt files there are not valid
// server certificates, it returns an error about them together with the servers that it did find.
func (s certificateStore) servers() (all []identity, err error) {
	files, err := fs.Glob(os.DirFS(filepath.Clean(s.dir)), "*.crt")
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		who := identity{transport.RoleNode, strings.TrimSuffix(filepath.Base(file), ".crt")}
		if who.id == "ca" {
			continue
		}
		if _, err := transport.Expires(s.dir, who.role, who.id); err != nil {
			who.role = transport.RoleFrontEnd
		}
		if _, stray := transport.Expires(s.dir, who.role, who.id); stray != nil {
			err = errors.Join(err, stray)
			continue
		}
		all = append(all, who)
	}
	if len(all) == 0 && err == nil {
		return nil, fmt.Errorf("%w is in %s", errNoCertificate, s.dir)
	}
	return all, err
}

// isNotDue reports whether the certificate of who is valid for long enough that it needs no renewal yet.
func (s certificateStore) isNotDue(who identity) bool {
	expires, err := transport.Expires(s.dir, who.role, who.id)
	return err == nil && time.Until(expires) >= transport.RenewalPeriod
}

// issue creates or renews the certificates of servers, and prints a line to out for each.
func (s certificateStore) issue(out io.Writer, servers []identity) error {
	for _, who := range servers {
		if err := transport.Issue(s.authorityDir, s.dir, who.role, who.id); err != nil {
			return err
		}
		if _, err := fmt.Fprintf(out, "made a certificate for %s %s in %s\n", who.role, who.id, s.dir); err != nil {
			return err
		}
	}

	// A certificate never outlives the CA. Warn if the CA's expiry has shortened the new ones.
	if len(servers) == 0 || s.canExtend(servers[0]) {
		return nil
	}
	expires, err := transport.AuthorityExpires(s.authorityDir)
	if err == nil {
		_, err = fmt.Fprintf(out, "warning: the certificates are valid only until %s, when the certificate authority (CA) expires. %s\n",
			expires.Format(time.DateOnly), renewCAAdvice)
	}
	return err
}

// complete makes sure that each server in wanted has a usable certificate. It creates the CA, the token-signing key and
// the certificates if they are missing, renews certificates that expire soon, and checks that the others can be loaded.
// The IDs in wanted must be distinct.
func (s certificateStore) complete(out io.Writer, wanted []identity) error {
	var due []identity
	issued := false
	for _, who := range wanted {
		expires, err := transport.Expires(s.dir, who.role, who.id)
		if err != nil {
			return err
		}
		issued = issued || !expires.IsZero()
		if time.Until(expires) < transport.RenewalPeriod {
			due = append(due, who)
			continue
		}

		credentials, err := transport.LoadCredentials(s.dir, who.role, who.id)
		if err != nil {
			return err
		}
		if len(credentials.Problems()) > 0 && s.canExtend(who) { // the CA was renewed, but s.dir still has the old ca.crt
			due = append(due, who)
		}
	}
	if len(due) == 0 {
		_, err := fmt.Fprintf(out, "every certificate is there in %s\n", s.dir)
		return errors.Join(err, s.ensureSigningKeys(wanted))
	}
	if err := s.ensureAuthority(issued); err != nil {
		return err
	}
	return errors.Join(s.issue(out, due), s.ensureSigningKeys(wanted))
}

// ensureAuthority creates the CA if it is missing. issued says whether s.dir already has server certificates. If it has
// those or a ca.crt, ensureAuthority fails instead, because a new CA would not match them.
func (s certificateStore) ensureAuthority(issued bool) error {
	if _, err := os.Stat(filepath.Join(s.authorityDir, "ca.crt")); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if _, err := os.Stat(filepath.Join(s.dir, "ca.crt")); issued || err == nil {
		return fmt.Errorf("there are certificates in %s, but their CA is not in %s: move the CA's two files back, "+
			"or remove all certificates to create new ones", s.dir, s.authorityDir)
	}
	return transport.CreateAuthority(s.authorityDir)
}
