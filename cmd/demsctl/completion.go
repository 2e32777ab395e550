package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/drill"
)

// completionTimeout bounds how long a completion waits for the cluster.
const completionTimeout = 2 * time.Second

// offerValues registers shell completions for the arguments and flags of command and its subcommands. Cobra keeps these
// functions in memory permanently, so they are registered only when a completion is requested.
func offerValues(p *cli.Program, command *cobra.Command) {
	command.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	command.ValidArgsFunction = func(command *cobra.Command, given []string, _ string) (
		[]string, cobra.ShellCompDirective) {
		wanted := strings.Fields(command.Use)[1:]
		if len(wanted) > 0 && wanted[0] == "EVENT" && len(given) == 1 && !strings.Contains(given[0], "/") {
			return values(p, command, "type")
		}
		if len(given) >= len(wanted) {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return values(p, command, strings.Trim(wanted[len(given)], "[]"))
	}
	command.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		// This fails only if the flag is already registered, which happens when commands share a flag.
		_ = command.RegisterFlagCompletionFunc(flag.Name,
			func(command *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
				return values(p, command, flag.Name)
			})
	})
	for _, sub := range command.Commands() {
		offerValues(p, sub)
	}
}

// values returns the possible values of an argument or a flag.
func values(p *cli.Program, command *cobra.Command, name string) ([]string, cobra.ShellCompDirective) {
	var known []string
	switch name {
	case "FILE", "ca-file", "log-dir", "data-dir", "keep", "cursor", "secret-file":
		return nil, cobra.ShellCompDirectiveDefault
	case "KIND":
		known = cli.Names(cluster.FaultKinds())
	case "SCENARIO":
		known = append(drill.Scenarios(), drill.All, drill.SharedBug)
	case "TYPE", "type":
		known = typeNames(p, command.Context())
	case "bookings":
		known = cli.Names([]dems.BookingPolicy{dems.Rebook, dems.CancelBookings, dems.Refuse, dems.Archive})
	case "monthly-limit":
		known = []string{noLimit}
	case "clear":
		known = detailNames()
	case "output":
		known = []string{"table", "json"}
	case "direction":
		known = []string{"incoming", "outgoing", "both"}
	case "mix":
		known = []string{"book", "read", "mixed"}
	case "CITY", "city":
		for _, city := range registered(p, command.Context()).Cities {
			known = append(known, city.City.String()+"\t"+city.Name)
		}
	case "NODE", "peers":
		known = nodeIDs(p, command.Context())
	}
	return known, cobra.ShellCompDirectiveNoFileComp
}

// nodeIDs returns the IDs of the nodes, from two sources. Every role can read the registry, but only the cluster status
// lists nodes that were added and have not joined yet.
func nodeIDs(p *cli.Program, ctx context.Context) (ids []string) {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	for _, node := range registered(p, ctx).Nodes {
		ids = append(ids, node.ID)
	}

	api, err := p.Connect()
	if err != nil {
		return ids
	}
	view, err := api.ClusterStatus(ctx)
	if err != nil {
		return ids
	}

	for _, node := range view.Nodes {
		if node.ID != "" && !slices.Contains(ids, string(node.ID)) {
			ids = append(ids, string(node.ID))
		}
	}
	return ids
}

// registered returns the cluster's registry, or an empty one if the cluster does not respond.
func registered(p *cli.Program, ctx context.Context) *client.RegistryView {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	api, err := p.Connect()
	if err == nil {
		var view *client.RegistryView
		if view, err = api.Registry(ctx); err == nil {
			return view
		}
	}
	return &client.RegistryView{}
}
