package host

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"dems/cmd/demsd/internal/acme"
	"dems/internal/program/input"
	"dems/internal/signin"
)

var (
	// machineVariables are specific to one machine, and are left out of an invitation.
	machineVariables = []string{
		"DEMSD_ID", "DEMSD_PEERS", "DEMSD_NODES", "DEMSD_DATA_DIR", "DEMSD_PKI_DIR", "DEMSD_ACME_DIR", "DEMSD_PID_DIR",
		"DEMSD_MEMBERS_FILE", "DEMSD_SOCKET", "DEMSD_BACKUP_STAMP", "DEMS_SOCKET", "DEMS_KEY", "DEMS_TOKEN", "DEMS_TOKEN_FILE",
	}
	// fileVariables are the variables whose values are paths. An invitation includes those files.
	fileVariables = []string{
		"DEMSD_TLS_CERT", "DEMSD_TLS_KEY", "DEMSD_ACME_CA", "DEMSD_ISSUERS", "DEMSD_ISSUERS_CA_FILE", "DEMS_CA_FILE",
		"DEMSD_SMTP_PASSWORD_FILE", "DEMSD_SMTP_CA_FILE",
	}
)

// pack adds this server's keys, its settings, and the files that the settings refer to, to an invitation. It also adds
// a note on each thing that cannot be transferred.
func (h *Host) pack(ctx context.Context, c *config, into *invitation) error {
	into.Settings, into.Files = map[string]map[string]string{}, map[string][]byte{}
	err := errors.Join(
		into.packFolder(h.Root+authorityDir, authorityDir, "ca.crt", "ca.key", "tokens*.key"),
		into.packFolder(h.Root+pkiDir, pkiDir, "ca.crt", "tokens*.pub"))
	// While the token-signing key is being replaced, guests' tokens depend on the old one. Its private half may be gone,
	// so the new server could not derive the accounts.key that the others use.
	if h.has(path.Join(pkiDir, signin.KeyFile)) {
		err = errors.Join(err, into.packFolder(h.Root+pkiDir, pkiDir, signin.KeyFile))
	}
	if c.usesACME() {
		err = errors.Join(err, into.packFolder(h.acmeFolder(c), acmeDir, acme.AccountFile, "*.pem"))
	}

	for _, conf := range []string{nodeConf, frontEndConf, clientConf, backupConf} {
		err = errors.Join(err, h.packSettings(conf, into))
	}
	if issuers := c.frontEnd.Get("DEMSD_ISSUERS"); issuers != "" && err == nil {
		err = h.packKeysOfIssuers(issuers, into)
	}

	if settings := into.Settings[backupConf]; settings["DEMSCTL_COPY"] != "" || settings["DEMSCTL_COPY_LOG"] != "" {
		into.note("The SSH key or rclone configuration for copying backups is not transferred to this server. Give root "+
			"here the access that the commands in %s need, and test it: systemctl start %s", backupConf, backupUnit)
	}
	if settings := into.Settings[frontEndConf]; settings["DEMSD_TLS_CERT"] != "" {
		into.note("Certificate renewal is not transferred to this server. Copy each new certificate to %s, and "+
			"its private key to %s.",
			settings["DEMSD_TLS_CERT"], settings["DEMSD_TLS_KEY"])
	}
	for _, unit := range []string{relayUnit, mirrorUnit} {
		if h.isActive(ctx, unit) {
			into.note("%s is not transferred to this server: it runs only on the inviting server.", unit)
		}
	}
	return err
}

func (i *invitation) note(format string, arguments ...any) {
	i.Notes = append(i.Notes, fmt.Sprintf(format, arguments...))
}

// packFolder adds the files in dir that match patterns, to be written to the directory target on the new server. Each
// pattern must match at least one file. packFolder follows no symbolic link out of dir, because it runs as root, and
// the services' user may be able to create links there.
func (i *invitation) packFolder(dir, target string, patterns ...string) error {
	folder, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer folder.Close()

	for _, pattern := range patterns {
		names, _ := fs.Glob(folder.FS(), pattern) // the patterns are valid
		if len(names) == 0 {
			return fmt.Errorf("%s has no %s, which every server needs: run demsd setup again", dir, pattern)
		}
		for _, name := range names {
			if i.Files[path.Join(target, name)], err = folder.ReadFile(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// packFile adds the file with the path name to an invitation, and returns its path on the new server. A file from
// outside configDir goes below copiesDir.
func (h *Host) packFile(name string, into *invitation) (target string, err error) {
	target = path.Join("/", strings.TrimPrefix(name, h.Root+"/"))
	if !strings.HasPrefix(target, configDir+"/") {
		target = copiesDir + target
	}
	into.Files[target], err = input.ReadFile(name)
	return target, err
}

// packSettings adds the variables of the configuration file conf to an invitation, with the files that they refer to.
func (h *Host) packSettings(conf string, into *invitation) error {
	file, err := input.ReadEnvFile(h.Root + conf)
	if err != nil {
		return err
	}
	values := file.Values()
	for _, name := range machineVariables {
		delete(values, name)
	}

	for name, value := range values {
		switch {
		case !strings.HasSuffix(name, "_LISTEN") || isLoopback(localAddress(value)):
			// Keep the variable. It is not a listening address, or it is one that works on any machine, such as :9100
			// or 127.0.0.1:9100.
		case name == "DEMSD_LISTEN" || name == "DEMSD_REDIRECT_LISTEN":
			values[name] = ":" + portOf(value)
		default:
			// The value specifies this server's own host, which the new server cannot listen on. Keeping only the port
			// could expose a private service, such as the metrics, to the internet.
			delete(values, name)
			into.note("%s contains an address of the inviting server, so it is "+
				"not transferred. Set it in %s.", name, conf)
		}
	}

	for _, name := range fileVariables {
		if values[name] == "" {
			continue
		}
		if values[name], err = h.packFile(values[name], into); err != nil {
			return fmt.Errorf("%s in %s: %w", name, conf, err)
		}
	}
	into.Settings[conf] = values
	return nil
}

// packKeysOfIssuers adds the key files of the identity providers to an invitation. issuers is the path of the file that
// lists the providers (--issuers). The invitation's copy of that file is rewritten, so that it points to the key files'
// paths on the new server.
func (h *Host) packKeysOfIssuers(issuers string, into *invitation) error {
	target := into.Settings[frontEndConf]["DEMSD_ISSUERS"]
	var entries []map[string]any
	if err := json.Unmarshal(into.Files[target], &entries); err != nil {
		return fmt.Errorf("%s: %w", issuers, err)
	}

	for _, entry := range entries {
		name, _ := entry["keys"].(string)
		name = input.Trim(name)
		if name == "" {
			continue
		}
		if !path.IsAbs(name) {
			name = path.Join(path.Dir(issuers), name)
		}

		copied, err := h.packFile(name, into)
		if err != nil {
			return fmt.Errorf("%s: %w", issuers, err)
		}
		entry["keys"], _ = filepath.Rel(path.Dir(target), copied) // cannot fail, because both paths are absolute
	}

	var err error
	into.Files[target], err = json.Marshal(entries, json.Deterministic(true), jsontext.WithIndent("  "))
	return err
}
