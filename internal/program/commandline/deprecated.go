package commandline

import (
	"fmt"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"
)

// Deprecate hides a flag. If it is given, also in the environment, the command prints the advice on standard
// error. With pflag's MarkDeprecated, cobra would print it on standard output.
func Deprecate(command *cobra.Command, name, advice string) {
	flag := command.Flags().Lookup(name)
	flag.Hidden = true

	Before(command, func() error {
		switch {
		case !flag.Changed:
		case logsJSON(command):
			slog.Warn("a flag is deprecated", "flag", "--"+name, "advice", advice)
		default:
			fmt.Fprintf(command.ErrOrStderr(), "%s: --%s is deprecated: %s\n", command.Root().Name(), name, advice)
		}
		return nil
	})
}

func logsJSON(command *cobra.Command) bool {
	format := command.Flag("log-format")
	return format != nil && strings.EqualFold(format.Value.String(), "json")
}

// Before adds a step to the end of a command's PreRunE.
func Before(command *cobra.Command, step func() error) {
	earlier := command.PreRunE
	command.PreRunE = func(command *cobra.Command, arguments []string) error {
		if earlier != nil {
			if err := earlier(command, arguments); err != nil {
				return err
			}
		}
		return step()
	}
}
