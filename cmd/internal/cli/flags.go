package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems/internal/program/commandline"
	"dems/internal/program/input"
)

// AddConnectionFlags adds the flags that say how to reach the cluster.
func (p *Program) AddConnectionFlags(flags *pflag.FlagSet) {
	flags.StringSliceVar(&p.Endpoints, "endpoint", []string{"http://127.0.0.1:8080"},
		"URL of a front end; if you list several, separated by commas, the next is tried when one fails")
	flags.StringVar(&p.CAFile, "ca-file", "",
		"PEM file with the CA certificates for verifying HTTPS front ends (default: the system's CA certificates)")
	flags.DurationVar(&p.Timeout, "timeout", 10*time.Second, "time limit for an operation, including all retries")
	flags.BoolVar(&p.Wait, "wait", false, "keep trying until --timeout if no front end accepts the connection")
}

// ReadFlags takes the flags that command was not given from the environment, where their names begin with prefix. It then
// checks the connection flags.
func (p *Program) ReadFlags(command *cobra.Command, prefix string) error {
	if err := commandline.FromEnvironment(command, prefix, Variables, p.Getenv); err != nil {
		return err
	}

	for i, endpoint := range p.Endpoints {
		p.Endpoints[i] = input.URL(endpoint)
	}
	if p.Timeout <= 0 {
		return fmt.Errorf("--timeout %v: use a positive duration, such as 10s", p.Timeout)
	}
	return nil
}
