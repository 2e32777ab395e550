package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"dems/transport"
)

const renewCAAdvice = "Renew the CA with demsd pki renew-ca; see docs/operating/certificates.md"

func newPKIRenewCommand(flags *certificateStore) *cobra.Command {
	var onlyDue bool
	renew := &cobra.Command{
		Use:   "renew",
		Short: "Renew every server certificate in a directory",
		Long: `Issue new certificates for all servers that have one in the directory. The servers keep their
existing private keys, and this command does not need access to those keys. Servers reload their
certificates automatically, without a restart.

A certificate cannot be valid for longer than the certificate authority (CA) that issued it. If the
CA expires so soon that none of the certificates can be extended, the command fails, and you need to
run demsd pki renew-ca. On a server set up with demsd setup, you can omit --dir and --authority-dir.`,
		Example: "  demsd pki renew --dir dems-pki",
		RunE: func(command *cobra.Command, _ []string) error {
			store := flags.withMachineDefault(command)
			servers, err := store.servers()
			if onlyDue && len(servers) > 0 {
				// Renew despite err, so that an unrelated .crt file cannot cause the servers' certificates to expire.
				return errors.Join(store.renew(command.OutOrStdout(), slices.DeleteFunc(servers, store.isNotDue)), err)
			}
			if err != nil {
				return err
			}
			return store.renew(command.OutOrStdout(), servers)
		},
	}
	renew.Flags().BoolVar(&onlyDue, "due", false, "renew only the certificates that expire within 60 days")
	return renew
}

func newPKIRenewCACommand(flags *certificateStore) *cobra.Command {
	return &cobra.Command{
		Use:   "renew-ca",
		Short: "Extend the certificate authority by ten years",
		Long: `Make the cluster's certificate authority (CA) valid for ten years from now, and renew every server
certificate in the directory. All keys stay the same, so servers that have the new files and servers
that still have the old ones accept each other. Servers reload the files automatically, without a
restart.

If you used demsd setup, run this command on each server, without flags. In a manually deployed
cluster, run it on the machine that has ca.key. Then give each server the new ca.crt and its own new
certificate.`,
		Example: `  demsd pki renew-ca
  demsd pki renew-ca --dir dems-pki`,
		RunE: func(command *cobra.Command, _ []string) error {
			return flags.withMachineDefault(command).renewAuthority(command.OutOrStdout())
		},
	}
}

// renew is like issue for existing certificates. It fails, and changes nothing, if the CA expires so soon that none of
// them can be extended.
func (s certificateStore) renew(out io.Writer, servers []identity) error {
	if len(servers) == 0 || slices.ContainsFunc(servers, s.canExtend) {
		return s.issue(out, servers)
	}

	expires, err := transport.AuthorityExpires(s.authorityDir)
	if err != nil {
		return err
	}
	return fmt.Errorf("nothing was renewed: the certificate authority (CA) expires on %s, and no certificate can outlive it. %s",
		expires.Format(time.DateOnly), renewCAAdvice)
}

// canExtend reports whether the certificate of who expires before the CA. It returns false if either cannot be read.
func (s certificateStore) canExtend(who identity) bool {
	expires, err := transport.Expires(s.dir, who.role, who.id)
	limit, limitErr := transport.AuthorityExpires(s.authorityDir)
	return err == nil && limitErr == nil && expires.Before(limit)
}

// renewAuthority renews the CA, and then the certificates in s.dir, whose validity the old CA may have cut short.
func (s certificateStore) renewAuthority(out io.Writer) error {
	servers, stray := s.servers()
	if errors.Is(stray, errNoCertificate) && s.dir == s.authorityDir {
		// The directory holds only the CA, which is fine. demsd pki renew later copies the new ca.crt to the servers'
		// directories.
		stray = nil
	}
	if len(servers) == 0 && stray != nil {
		return stray
	}

	if err := transport.RenewAuthority(s.authorityDir); err != nil {
		return err
	}
	expires, err := transport.AuthorityExpires(s.authorityDir)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "renewed the certificate authority in %s until %s\n", s.authorityDir, expires.Format(time.DateOnly))
	if err != nil {
		return err
	}
	return errors.Join(s.issue(out, servers), stray)
}
