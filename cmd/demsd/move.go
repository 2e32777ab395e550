package main

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"dems/cmd/demsd/internal/host"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
)

func newMoveCommand() *cobra.Command {
	var timeout time.Duration
	command := &cobra.Command{
		Use:   "move ADDRESS...",
		Short: "Record the new addresses of servers",
		Long: `move is for root on any server of demsd setup or demsd join, after servers have got new addresses.
Name each new address as HOST or HOST:PORT, in any order. Those servers have to run. It finds out
which node is where, tells the nodes, and has the cluster record that. It also works if all addresses
have changed, and no majority is left.`,
		Example: "  demsd move 10.0.1.1 10.0.1.2 10.0.1.3",
		Args:    cobra.ArbitraryArgs,
		RunE: func(command *cobra.Command, arguments []string) error {
			var addresses []string
			for _, argument := range arguments {
				addresses = append(addresses, input.List(argument)...)
			}
			if len(addresses) == 0 {
				return usageError{errors.New("name the new addresses, as in demsd move 10.0.1.1 10.0.1.2")}
			}
			for _, address := range addresses {
				if err := host.CheckAddress(address); err != nil {
					return usageError{err}
				}
			}

			ctx, stop := commandline.UntilHangup(command.Context())
			defer stop()
			return newHost(command, timeout).Move(ctx, addresses)
		},
	}
	command.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "how long the nodes may take to elect a leader")
	return command
}
