package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"dems/cmd/demsd/internal/host"
	"dems/internal/program/commandline"
)

const joinLine = "ssh root@first demsd invite | ssh root@second demsd join"

func newInviteCommand() *cobra.Command {
	var address string
	command := &cobra.Command{
		Use:   "invite",
		Short: "Write an invitation for a further server",
		Long: `invite is for root on any server of demsd setup or demsd join. It writes the cluster's keys,
members and settings to its standard output, for demsd join on a new server. The invitation is as
secret as the keys and never expires, so send it through a pipe, and keep no copy.

The first invite restarts the node, so that it listens to other machines. Requests wait meanwhile.`,
		Example: "  " + joinLine + "\n  ssh root@first demsd invite --address 10.0.0.1 | ssh root@second demsd join",
		RunE: func(command *cobra.Command, _ []string) error {
			if isTerminal(command.OutOrStdout()) {
				return usageError{errors.New("the invitation has the cluster's keys, and is not shown at a terminal:\n  " + joinLine)}
			}
			if err := checkOwnAddress(address); err != nil {
				return err
			}

			ctx, stop := commandline.UntilHangup(command.Context())
			defer stop()
			machine := newHost(command, time.Minute)
			machine.Out = command.ErrOrStderr()
			return machine.Invite(ctx, address, command.OutOrStdout())
		},
	}
	command.Flags().StringVar(&address, "address", "",
		"HOST or HOST:PORT at which other servers reach this one (UDP; default: as before, or the machine's only address)")
	return command
}

func newJoinCommand() *cobra.Command {
	var options host.JoinOptions
	var timeout time.Duration
	command := &cobra.Command{
		Use:   "join",
		Short: "Make this machine a further server of a box office",
		Long: `join is for root on a server with the Debian package, and reads the output of demsd invite.
It first checks the version, the clock, the disk, the ports, and UDP in both directions. Then it
starts a node, a front end and the backups, waits until the node votes, and says what to add to DNS or
to your load balancer.
Sales go on meanwhile. Two servers are less safe than one, so go on to the third at once.

You can run it again, also after an interruption. It never overwrites data. If it fails before the new
node votes, it takes that node out of the cluster again, or else the next demsd join does.

It refuses a clone of a member, and a server that has gone back to a snapshot from before the joins.
With --set-aside, such a machine joins as a new server. Its former node is removed unless it still
runs elsewhere.`,
		Example: "  " + joinLine + "\n  " + joinLine + " --set-aside",
		RunE: func(command *cobra.Command, _ []string) error {
			if isTerminal(command.InOrStdin()) {
				return usageError{errors.New("the invitation comes through a pipe, and not from a terminal:\n  " + joinLine)}
			}
			if err := parseJoinFlags(command, &options); err != nil {
				return err
			}

			ctx, stop := commandline.UntilHangup(command.Context())
			defer stop()
			return newHost(command, timeout).Join(ctx, interruptible(ctx, command.InOrStdin()), options)
		},
	}

	set := command.Flags()
	set.StringVar(&options.Address, "address", "",
		"HOST or HOST:PORT at which other servers reach this one (UDP; default: the address that leads to them, port 7000)")
	set.BoolVar(&options.SetAside, "set-aside", false, "stop this machine's former node and front end, and keep their data and keys under other names")
	set.DurationVar(&timeout, "timeout", restoreTimeout, "how long the node may take to get the data")
	set.String("listen", "", "HOST:PORT of HTTPS (default: as on the inviting server)")
	set.String("redirect-listen", "", "HOST:PORT that redirects to HTTPS (default: as on the inviting server)")
	return command
}

func parseJoinFlags(command *cobra.Command, options *host.JoinOptions) error {
	options.FrontEnd = map[string]string{}
	for _, name := range []string{"listen", "redirect-listen"} {
		value := command.Flag(name).Value.String()
		if value == "" {
			continue
		}
		if _, _, err := net.SplitHostPort(value); err != nil {
			return usageError{fmt.Errorf("--%s %q: write HOST:PORT", name, value)}
		}
		options.FrontEnd[variableOf(name)] = value
	}
	return checkOwnAddress(options.Address)
}

func checkOwnAddress(address string) error {
	if err := host.CheckAddress(address); address != "" && err != nil {
		return usageError{fmt.Errorf("--address %w", err)}
	}
	return nil
}

func isTerminal(stream any) bool {
	file, isFile := stream.(*os.File)
	return isFile && term.IsTerminal(int(file.Fd()))
}

// interruptible returns a reader of input that fails when ctx ends, also while input blocks.
func interruptible(ctx context.Context, input io.Reader) io.Reader {
	reader, writer := io.Pipe()
	context.AfterFunc(ctx, func() { writer.CloseWithError(errors.New("interrupted")) })
	go func() { // ends with the process after Ctrl-C
		_, err := io.Copy(writer, input)
		writer.CloseWithError(err)
	}()
	return reader
}
