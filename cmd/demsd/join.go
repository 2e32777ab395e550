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
		Short: "Create an invitation for an additional server",
		Long: `Create an invitation that lets a new server join the cluster with demsd join. Run this command as
root on any server that was set up with demsd setup or demsd join.

The invitation is written to standard output, and contains the cluster's keys, members and settings.
It never expires, and must be kept as secret as the keys themselves. Pipe it straight to demsd join,
and do not keep a copy.

The first time you run this command, it restarts the node so that other machines can connect to it.
Requests are delayed during the restart.`,
		Example: "  " + joinLine + "\n  ssh root@first demsd invite --address 10.0.0.1 | ssh root@second demsd join",
		RunE: func(command *cobra.Command, _ []string) error {
			if isTerminal(command.OutOrStdout()) {
				return usageError{errors.New("the invitation contains the cluster's keys, so it cannot be printed " +
					"to a terminal. Pipe it instead:\n  " + joinLine)}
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
		"HOST or HOST:PORT at which other servers can reach this one (UDP; default: the previous setting, or the "+
			"machine's only address)")
	return command
}

func newJoinCommand() *cobra.Command {
	var options host.JoinOptions
	var timeout time.Duration
	command := &cobra.Command{
		Use:   "join",
		Short: "Add this machine to an existing cluster as another server",
		Long: `Add this machine to an existing cluster, using the output of demsd invite. Run this command as root
on a server that has the Debian package installed.

The command first checks the version, the clock, the disk, the ports, and UDP connectivity in both
directions. It then starts a node and a front end, turns on hourly backups, and waits until the node
is a voting member. Finally, it tells you what to add to DNS or to your load balancer. Sales
continue throughout. A cluster of two servers stops if either one fails, so add the third server
straight away.

You can safely run the command again, even after an interruption. It never overwrites data. If the
command fails before the new node has become a voting member, it removes that node from the cluster
again. If that cleanup also fails, the node is removed the next time you run demsd join.

The command refuses to run on a clone of an existing server. It also refuses to run on a server that
was rolled back to a disk snapshot, if another server has joined the cluster since that snapshot was
taken. To add such a machine as a new server, pass --set-aside. This removes the machine's previous
node from the cluster, unless that node is still running on another machine.`,
		Example: "  " + joinLine + "\n  " + joinLine + " --set-aside",
		RunE: func(command *cobra.Command, _ []string) error {
			if isTerminal(command.InOrStdin()) {
				return usageError{errors.New("the invitation cannot be read from a terminal. Pipe it in " +
					"instead:\n  " + joinLine)}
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
		"HOST or HOST:PORT at which other servers can reach this one (UDP; default: the local address used to "+
			"reach them, with port 7000)")
	set.BoolVar(&options.SetAside, "set-aside", false,
		"stop this machine's previous node and front end, and rename their data and keys instead of deleting them")
	set.DurationVar(&timeout, "timeout", restoreTimeout, "how long to wait for the node to receive the cluster's data")
	set.String("listen", "", "HOST:PORT for HTTPS (default: the same as on the inviting server)")
	set.String("redirect-listen", "",
		"HOST:PORT on which HTTP is redirected to HTTPS (default: the same as on the inviting server)")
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
			return usageError{fmt.Errorf("--%s %q: use HOST:PORT", name, value)}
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

// interruptible returns a reader that reads from input, but fails as soon as ctx is done, even while a read of input is
// blocked.
func interruptible(ctx context.Context, input io.Reader) io.Reader {
	reader, writer := io.Pipe()
	context.AfterFunc(ctx, func() { writer.CloseWithError(errors.New("interrupted")) })
	go func() { // if input stays blocked, this goroutine lasts until the process exits
		_, err := io.Copy(writer, input)
		writer.CloseWithError(err)
	}()
	return reader
}
