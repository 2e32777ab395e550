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
		Short: "Update the cluster after server addresses have changed",
		Long: `Update the cluster after servers have moved to new addresses. Run this command as root on any server
that was set up with demsd setup or demsd join.

Pass each new address as HOST or HOST:PORT, in any order. The servers at those addresses must be
running. The command finds out which node is at each address, tells the nodes where to find each
other, and records the new addresses in the cluster. It works even if every address has changed and
the nodes can no longer form a majority.`,
		Example: "  demsd move 10.0.1.1 10.0.1.2 10.0.1.3",
		Args:    cobra.ArbitraryArgs,
		RunE: func(command *cobra.Command, arguments []string) error {
			var addresses []string
			for _, argument := range arguments {
				addresses = append(addresses, input.List(argument)...)
			}
			if len(addresses) == 0 {
				return usageError{errors.New("specify the new addresses, for example: demsd move 10.0.1.1 10.0.1.2")}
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
	command.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "how long to wait for the nodes to elect a leader")
	return command
}
