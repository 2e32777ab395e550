package drills

import (
	"github.com/spf13/cobra"

	"dems/drill/load"
	"dems/internal/program/commandline"
)

// acceptLegacyBenchFlags keeps --hot and --keys, which bench had in the prototype (commit 0efb4f2), as deprecated
// flags.
func acceptLegacyBenchFlags(command *cobra.Command, config *load.Config) {
	hot := command.Flags().Bool("hot", false, "")
	commandline.Deprecate(command, "hot", "use --events 1")

	keys := command.Flags().Bool("keys", true, "")
	commandline.Deprecate(command, "keys", "leave it out; bench then sends idempotency keys, as clients do")

	commandline.Before(command, func() error {
		if *hot {
			config.Events = 1
		}
		config.WithoutKeys = !*keys
		return nil
	})
}
