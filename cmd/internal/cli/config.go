package cli

import (
	"cmp"
	"errors"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"dems/internal/program/input"
)

// MachineConfig is the default for DEMS_CONFIG. demsd setup writes this file, and only root can read it.
const MachineConfig = "/etc/dems/demsctl.conf"

// Getenv is like os.Getenv, but defaults DEMS_CONFIG to MachineConfig. The default is applied here so that tests, which
// supply their own function, never read the machine's real configuration.
func Getenv(name string) string {
	if name == "DEMS_CONFIG" {
		return cmp.Or(os.Getenv(name), MachineConfig)
	}
	return os.Getenv(name)
}

// ReadConfig adds the variables of the file in DEMS_CONFIG to those of the environment, which take precedence. If command or
// the environment specifies a front end, the file is ignored, so its credentials never reach another cluster. The variables
// of command's flags begin with prefix.
func (p *Program) ReadConfig(command *cobra.Command, prefix string) error {
	path := p.Setting("DEMS_CONFIG")
	inEnvironment := p.Setting(prefix+"ENDPOINT")+p.Setting("DEMS_ENDPOINTS")+p.Setting("DEMS_ENDPOINT") != ""
	if path == "" || inEnvironment || command.Flags().Changed("endpoint") {
		return nil
	}

	file, err := input.ReadEnvFile(path)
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
