package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
)

func faultCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "fault NODE KIND",
		Short: "Inject a fault into a node or its network, for testing",
		Long: `Inject a fault into a node or its network, to test how the cluster copes. The front ends and nodes
must have been started with --enable-faults, which demsd dev does for you. KIND is one of:

  wrong-results  The node returns wrong results for all reads and writes, but its data stays
                 correct. With --requests, only operations, pages and searches are affected.
  wrong-state    The node's data is silently altered, once.
  slow           The node delays every response by --delay.
  mute           The node stops responding.
  partition      Traffic between the node and --peers is dropped, as if the cable were cut. The
                 connection is restored after the time given by --lasts.
  latency        Traffic between the node and --peers is delayed by --delay, plus a random amount
                 of up to --jitter.
  bug            An order with the ID shared-bug panics halfway through, and an order with the ID
                 shared-hang hangs. Inject this fault into every node.

To clear a fault, run "demsctl fault clear". A fault also clears when it reaches the limit set by
--requests or --lasts, when the node's process exits, or when the node is replaced. However, the
data that wrong-state has altered is repaired only by replacing the node. Five wrong reads remain a
problem in the cluster status for an hour, or until the node is replaced.

A partition always requires --lasts, because "demsctl fault clear" cannot reach a node that is cut
off from the front ends. A fault has already begun when this command returns.`,
		Example: `  demsctl fault n2 wrong-results --requests 3
  demsctl fault n2 slow --delay 200ms
  demsctl fault n2 partition --peers n1,n3 --direction incoming --lasts 5s
  demsctl fault n2 latency --delay 50ms --jitter 20ms --peers frontends
  demsctl fault clear`,
	}
	var fault cluster.Fault
	var direction string
	set := command.Flags()
	set.IntVar(&fault.Requests, "requests", 0,
		"clear the fault after it has affected this many requests; 0 means no limit")
	set.DurationVar(&fault.Delay, "delay", 0, "delay for slow and latency faults, in whole milliseconds, such as 200ms")
	set.DurationVar(&fault.Jitter, "jitter", 0, "maximum random delay that a latency fault adds to --delay")
	set.StringSliceVar(&fault.Peers, "peers", nil,
		"peers that the fault affects: node IDs, or the word "+cluster.FrontEnds+" (default: all peers)")
	set.StringVar(&direction, "direction", cluster.BothWays.String(),
		"which of the node's traffic is dropped or delayed: incoming, outgoing or both")
	set.DurationVar(&fault.Lasts, "lasts", 0,
		fmt.Sprintf("clear a network fault automatically after this long, up to %v", cluster.MaxFaultLasts))
	command.RunE = func(command *cobra.Command, arguments []string) error {
		var ok bool
		if fault.Kind, ok = cluster.ParseFaultKind(strings.ToLower(arguments[1])); !ok {
			return fmt.Errorf("%q is not a kind of fault: use %s", arguments[1],
				strings.Join(cli.Names(cluster.FaultKinds()), ", "))
		}
		if fault.Direction, ok = cluster.ParseDirection(strings.ToLower(direction)); !ok {
			return fmt.Errorf("%q is not a direction: use incoming, outgoing or both", direction)
		}
		for i, peer := range fault.Peers {
			fault.Peers[i] = strings.ToLower(peer)
		}
		return cli.Show(p, func(api *client.Client, ctx context.Context) (*client.Injected, error) {
			return api.InjectFault(ctx, nodeID(arguments[0]), fault)
		}, func(page io.Writer, injected *client.Injected) {
			fmt.Fprintf(page, "Injected: %s %s\n", injected.Node, injected.Kind)
		})(command, nil)
	}
	command.AddCommand(&cobra.Command{
		Use:     "clear",
		Short:   "Clear all faults on all reachable nodes",
		Example: "  demsctl fault clear",
		RunE: cli.Show(p, (*client.Client).EndFaults,
			func(page io.Writer, _ *client.FaultsEnded) { fmt.Fprintln(page, "Ended: all faults") }),
	})
	return command
}
