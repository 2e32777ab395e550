package main

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

const lostAuthorityAdvice = "If you have a copy of the CA's directory, move it back. Otherwise, stop the servers, delete " +
	"all certificates, and run this command again. The data is kept, but everyone needs a new token. With Docker Compose, " +
	"run make down, remove the volumes authority and pki-*, and start again; see docs/operating/containers.md"

// checkSharedAuthority notices that the CA of the servers in the subdirectories of s.dir is lost. Docker deletes it with
// the unused volumes, together with the certificates of spare servers, for which complete would then create a second CA.
//
// It fails if a server in wanted needs a certificate from a missing CA. Otherwise the servers can still run, so it only
// writes to warnings.
func (s certificateStore) checkSharedAuthority(warnings io.Writer, wanted []identity) error {
	copies, err := fs.Glob(os.DirFS(filepath.Clean(s.dir)), "*/ca.crt")
	if err != nil {
		return err
	}

	own := publicKeysIn(filepath.Join(s.authorityDir, "ca.crt"))
	isOwn := func(key string) bool { return slices.Contains(own, key) }
	isDue := func(who identity) bool { return !certificateStore{dir: filepath.Join(s.dir, who.id)}.isNotDue(who) }

	for _, name := range copies {
		path := filepath.Join(s.dir, name)
		if trusted := publicKeysIn(path); len(trusted) == 0 || slices.ContainsFunc(trusted, isOwn) {
			continue
		}

		lost := fmt.Errorf("the certificate authority (CA) of %s is missing from %s, so no certificate or token can be "+
			"issued for that server. %s", filepath.Dir(path), s.authorityDir, lostAuthorityAdvice)
		if len(own) == 0 && slices.ContainsFunc(wanted, isDue) {
			return lost
		}
		_, err := fmt.Fprintln(warnings, "warning:", lost)
		return err
	}
	return nil
}

// publicKeysIn returns the keys of the readable certificates in a PEM file. A CA keeps its key when it is renewed.
func publicKeysIn(path string) (keys []string) {
	content, _ := os.ReadFile(path)
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			keys = append(keys, string(certificate.RawSubjectPublicKeyInfo))
		}
	}
	return keys
}
