package cli

import (
	"cmp"
	"errors"
	"io/fs"

	"dems/internal/program/envfile"
)

// MachineConfig is the default of DEMS_CONFIG. demsd setup writes it, for root alone.
const MachineConfig = "/etc/dems/demsctl.conf"

// ReadConfig adds the variables of the file in DEMS_CONFIG to those of the environment, which take precedence.
// If the environment names a front end, the file is ignored, so its credentials never reach another cluster.
func (p *Program) ReadConfig() error {
	path := p.Setting("DEMS_CONFIG")
	if path == "" || p.Setting("DEMSCTL_ENDPOINT")+p.Setting("DEMS_ENDPOINTS")+p.Setting("DEMS_ENDPOINT") != "" {
		return nil
	}

	file, err := envfile.Read(path)
	switch {
	case path == MachineConfig && errors.Is(err, fs.ErrPermission):
		p.LacksRoot = true
		return nil
	case err != nil:
		return err
	case path != MachineConfig && file == "":
		return errors.New("DEMS_CONFIG: " + path + " is missing or empty")
	}

	values, environment := file.Values(), p.Getenv
	if p.HasCredentials() {
		delete(values, "DEMS_TOKEN")
		delete(values, "DEMS_TOKEN_FILE")
		delete(values, "DEMS_KEY")
	}
	p.Socket = values["DEMS_SOCKET"]
	p.Getenv = func(name string) string { return cmp.Or(environment(name), values[name]) }
	return nil
}

// HasCredentials reports whether a token or a key is set.
func (p *Program) HasCredentials() bool {
	return p.Setting("DEMS_TOKEN")+p.Setting("DEMS_TOKEN_FILE")+p.Setting("DEMS_KEY") != ""
}
