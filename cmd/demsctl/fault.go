package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dems/client"
	"dems/cluster"
	"dems/cmd/demsctl/internal/cli"
)

func faultCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "fault NODE KIND",
		Short: "Make a node, or its network, misbehave, for a drill",
		Long: `Make a node, or its network, misbehave, where front ends and nodes were started with
--enable-faults, as demsd dev does. KIND is one of

  wrong-results  its answers are wrong, its state is right
  wrong-state    its state is silently altered, once
  slow           everything it answers is late by --delay
  mute           it answers nothing
  partition      what is sent between it and --peers is lost, as if the cable were cut; it heals by itself after --lasts
  latency        what is sent between it and --peers is late by --delay, and at random by up to --jitter more
  bug            an order with the ID shared-bug panics half-way, and one with shared-hang hangs; give it to every node

A fault ends with "demsctl fault clear", after --requests or --lasts, with the node's process, and
when the node is replaced. An altered state stays altered until the node is replaced. A node that is
cut off from the front ends cannot be told to clear its faults: a partition always needs --lasts. A
fault of the network begins 50 ms after it was injected.`,
		Example: `  demsctl fault n2 wrong-results --requests 3
  demsctl fault n2 slow --delay 200ms
  demsctl fault n2 partition --peers n1,n3 --direction incoming --lasts 5s
  demsctl fault n2 latency --delay 50ms --jitter 20ms --peers frontends
  demsctl fault clear`,
	}
	var fault cluster.Fault
	var direction string
	set := command.Flags()
	set.IntVar(&fault.Requests, "requests", 0, "how many requests it spoils before it is right again; 0: no limit")
	set.DurationVar(&fault.Delay, "delay", 0, "how late a slow node or network is, in whole milliseconds, as in 200ms")
	set.DurationVar(&fault.Jitter, "jitter", 0, "up to how much later still a slow network is, at random")
	set.StringSliceVar(&fault.Peers, "peers", nil,
		"the peers that the fault affects: IDs of nodes, or the word "+cluster.FrontEnds+" (default: everybody)")
	set.StringVar(&direction, "direction", cluster.BothWays.String(),
		"what is lost or late, as the node sees it: incoming, outgoing or both")
	set.DurationVar(&fault.Lasts, "lasts", 0,
		fmt.Sprintf("after how long a fault of the network ends by itself, up to %v", cluster.MaxFaultLasts))
	command.RunE = func(command *cobra.Command, arguments []string) error {
		var ok bool
		if fault.Kind, ok = cluster.ParseFaultKind(strings.ToLower(arguments[1])); !ok {
			return fmt.Errorf("%q is no kind of fault: write %s", arguments[1],
				strings.Join(cli.Names(cluster.FaultKinds()), ", "))
		}
		if fault.Direction, ok = cluster.ParseDirection(strings.ToLower(direction)); !ok {
			return fmt.Errorf("%q is no direction: write incoming, outgoing or both", direction)
		}
		return cli.Show(p, func(api *client.Client, ctx context.Context) (*client.Injected, error) {
			return api.InjectFault(ctx, cluster.NodeID(arguments[0]), fault)
		}, func(page io.Writer, injected *client.Injected) {
			fmt.Fprintf(page, "Injected: %s %s\n", injected.Node, injected.Kind)
		})(command, nil)
	}
	command.AddCommand(&cobra.Command{
		Use:     "clear",
		Short:   "End all faults on all nodes that can be reached",
		Example: "  demsctl fault clear",
		RunE: cli.Show(p, (*client.Client).EndFaults,
			func(page io.Writer, _ *client.FaultsEnded) { fmt.Fprintln(page, "Ended: all faults") }),
	})
	return command
}
