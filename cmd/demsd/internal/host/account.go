package host

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json/v2"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dems/cmd/demsd/internal/acme"
	"dems/internal/program/input"
	"dems/internal/stored/durable"
	"dems/internal/stored/keyfile"
)

// retiredAccount is an ACME account that has to be deactivated, because its key may have been stolen. It is stored as a
// JSON file until the CA has confirmed the deactivation, so that every later setup can try again.
type retiredAccount struct {
	Directory string `json:"directory"`
	CAFile    string `json:"caFile"`
	Key       string `json:"key"` // PEM
}

// retireAccount stores the front end's ACME account, if it has one, as a retiredAccount. The front end must be stopped.
//
// If the server keeps none of its previous domains, the account stays active, and the operator gets a warning. Such a
// server may be a clone, and the original still needs the account.
func (s *setup) retireAccount() error {
	account := retiredAccount{
		Directory: cmp.Or(s.found.frontEnd.Get("DEMSD_ACME_DIRECTORY"), acme.LetsEncrypt), CAFile: s.found.frontEnd.Get("DEMSD_ACME_CA"),
	}
	key, err := acme.StoredAccountKey(s.acmeFolder(s.found), account.Directory)
	if key == nil || err != nil {
		return err
	}

	former := input.List(strings.ToLower(s.found.frontEnd.Get("DEMSD_ACME_DOMAIN")))
	if len(former) > 0 && !slices.ContainsFunc(former, func(name string) bool { return slices.Contains(s.Domains, name) }) {
		s.warnings += fmt.Sprintf("warning: the ACME account of %s stays active, because another server may still "+
			"use it for that domain. Anyone who has the account's key may be able to get certificates for the "+
			"domain.\n", strings.Join(former, " and "))
		return nil
	}

	account.Key = string(key)
	data, err := json.Marshal(account)
	if err != nil {
		return err
	}
	return durable.Write(asideName(s.Root+accountFiles), 0o600, data)
}

func (s *setup) retiredAccounts() []string {
	paths, _ := filepath.Glob(s.Root + accountFiles + ".before-*") // the pattern is valid
	return paths
}

// deactivateAccounts deactivates the retired accounts. That is necessary because a CA remembers for weeks that an
// account has proved control of the domain, and issues new certificates to it without a challenge. A failure is only a
// warning, so that it does not keep the server from starting.
func (s *setup) deactivateAccounts(ctx context.Context) error {
	for _, path := range s.retiredAccounts() {
		if err := deactivate(ctx, path); err != nil {
			s.warnings += fmt.Sprintf("warning: the previous ACME account was not deactivated, so anyone who has "+
				"its key can still get certificates for your domain: %.300q.\n"+
				"To try again, run demsd setup again without --new-keys. To stop trying, delete %s.\n", err, path)
			fmt.Fprintln(s.Out, "  It cannot be deactivated now. The next demsd setup will try again.")
		}
	}
	return nil
}

func deactivate(ctx context.Context, path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var account retiredAccount
	if err := json.Unmarshal(data, &account); err != nil {
		return err
	}

	var roots *x509.CertPool
	if account.CAFile != "" {
		certificates, err := keyfile.ReadCertificates(account.CAFile)
		if err != nil {
			return err
		}
		roots = poolOf(certificates)
	}

	ctx, cancel := context.WithTimeout(ctx, 2*askTimeout)
	defer cancel()
	if err := acme.Deactivate(ctx, account.Directory, roots, []byte(account.Key)); err != nil {
		return err
	}
	return os.Remove(path)
}
