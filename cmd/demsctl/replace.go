package main

import (
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/internal/wait"
)

// replacementInterval is how often the cluster status is polled while a node is being replaced, added or removed.
const replacementInterval = 200 * time.Millisecond

// patience holds the flags of a command that waits for a node.
type patience struct {
	wait  bool
	limit time.Duration
}

func addPatience(command *cobra.Command, usage string) *patience {
	p := new(patience)
	command.Flags().BoolVar(&p.wait, "wait", true, usage)
	command.Flags().DurationVar(&p.limit, "wait-timeout", 2*time.Minute, "maximum time to wait")
	return p
}

func (p *patience) check() error {
	if p.limit <= 0 {
		return fmt.Errorf("--wait-timeout %v: use a positive duration, such as 2m", p.limit)
	}
	return nil
}

func clusterReplaceCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "replace NODE",
		Short: "Rebuild a node from the other nodes' data",
		Long: `Rebuild a node: remove it from the cluster, clear its data, and add it again with a copy of the
other nodes' data. You can replace any node, including one that is healthy or in quarantine.

The node's old data is not cleared until a majority of the cluster's nodes have the complete
history. The node itself does not count as one of them. The node becomes a voting member again as
soon as its new data has been verified. It then fetches the history in the background.

The command waits until the node is a voting member, and shows its progress if standard error is a
terminal. If the wait is cut short by --wait-timeout or a signal, the exit status is 4 and the
replacement continues in the background.`,
		Example: `  demsctl cluster replace n2
  demsctl cluster replace n2 --wait=false`,
	}
	patience := addPatience(command, "wait until the node is a voting member again")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		if err := patience.check(); err != nil {
			return err
		}
		api, err := p.Connect()
		if err != nil {
			return err
		}
		id := nodeID(arguments[0])
		if !patience.wait {
			replacing, err := api.ReplaceNode(command.Context(), id)
			if err != nil {
				return err
			}
			return p.Emit(replacing.Body, func(page io.Writer) {
				fmt.Fprintf(page, "Accepted: %s is being replaced\n", id)
			})
		}
		node, err := replace(p, command.Context(), api, id, patience.limit)
		if err != nil {
			return err
		}
		return p.EmitValue(node, func(page io.Writer) {
			fmt.Fprintf(page, "Replaced: %s is %s\n", id, describeNode(node))
		})
	}
	return command
}

// replace requests the replacement of the node id, waits until it is a voting member again, and returns its status.
func replace(p *cli.Program, ctx context.Context, api *client.Client, id cluster.NodeID,
	limit time.Duration) (*cluster.NodeView, error) {
	least, err := nextIncarnation(ctx, api, id)
	if err != nil {
		return nil, err
	}
	if _, err := api.ReplaceNode(ctx, id); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for last := ""; ; {
		view, err := api.ClusterStatus(ctx)
		if err != nil && !cli.Passes(err) {
			return nil, err
		}
		if node := nodeOf(view, id); node != nil {
			now := describeNode(node) + describeFetching(view, node)
			if now != last {
				last = now
				if p.Chatty {
					fmt.Fprintf(p.Stderr, "demsctl: %s is %s\n", id, cli.Printable(now))
				}
			}
			if node.State == cluster.Healthy && node.Suffrage == cluster.Voter && node.Incarnation >= least {
				return node, nil
			}
		}
		if !wait.For(ctx, replacementInterval) {
			return nil, &client.Error{Code: dems.Indeterminate, Detail: fmt.Sprintf(
				"%s is being replaced and is not a voting member yet (%s). This continues in the background; "+
					"check demsctl cluster status.", id, last)}
		}
	}
}

// describeFetching names the nodes whose history a replacement may be waiting for; "" if there are none.
func describeFetching(view *client.ClusterView, replaced *cluster.NodeView) string {
	var fetching []string
	for _, node := range view.Nodes {
		if node.ID != replaced.ID && node.Problems.Has(cluster.HistoryMissing) {
			fetching = append(fetching, string(node.ID))
		}
	}

	if len(fetching) == 0 || replaced.State != cluster.Incorrect {
		return ""
	}
	return ", while history is being fetched by " + strings.Join(fetching, ", ")
}

// nextIncarnation returns the lowest incarnation that the node id can have once it has been replaced, so that replace
// doesn't mistake the old node for the new one. A voter comes back with its incarnation plus one. A node that is no
// longer a voter may already have the new incarnation. The registry is consulted too, because it includes nodes that
// the front end has never reached.
func nextIncarnation(ctx context.Context, api *client.Client, id cluster.NodeID) (uint64, error) {
	view, err := api.ClusterStatus(ctx)
	if err != nil {
		return 0, err
	}
	newest, votes := uint64(0), true
	if node := nodeOf(view, id); node != nil {
		newest, votes = node.Incarnation, node.Suffrage == cluster.Voter
	}
	registry, err := api.Registry(ctx)
	if err != nil {
		return 0, err
	}
	for _, registered := range registry.Nodes {
		if registered.ID == string(id) {
			newest = max(newest, registered.Incarnation)
		}
	}
	if votes {
		newest++
	}
	return newest, nil
}

// nodeOf returns the node id in view, or nil if view is nil or has no such node.
func nodeOf(view *client.ClusterView, id cluster.NodeID) *cluster.NodeView {
	if view == nil {
		return nil
	}
	at := slices.IndexFunc(view.Nodes, func(n cluster.NodeView) bool { return n.ID == id })
	if at < 0 {
		return nil
	}
	return &view.Nodes[at]
}

func describeNode(node *cluster.NodeView) string {
	return fmt.Sprintf("%s, incarnation %d, %s", node.State, node.Incarnation, map[cluster.Suffrage]string{
		cluster.Voter: "a voting member", cluster.Nonvoter: "not a voting member yet", cluster.None: "not a member",
	}[node.Suffrage])
}

// watchNode polls and yields the status of the node id until ctx is done. It yields nil while the cluster has no such
// node. It skips temporary errors, and responses from a front end that doesn't know the members.
func watchNode(ctx context.Context, api *client.Client, id cluster.NodeID) iter.Seq2[*cluster.NodeView, error] {
	return func(yield func(*cluster.NodeView, error) bool) {
		for ctx.Err() == nil {
			view, err := api.ClusterStatus(ctx)
			counts := err == nil && view.Level != 0 || err != nil && !cli.Passes(err)
			if counts && !yield(nodeOf(view, id), err) {
				return
			}
			wait.For(ctx, replacementInterval)
		}
	}
}

// describeProgress returns how far a node is with joining or leaving.
func describeProgress(node *cluster.NodeView) string {
	switch {
	case node.Phase == cluster.Leaving:
		return fmt.Sprintf("%s is leaving.", node.ID)
	case node.Suffrage == cluster.Voter:
		return fmt.Sprintf("%s is %s.", node.ID, describeNode(node))
	}

	text := fmt.Sprintf("%s has not responded at %s yet.", node.ID, node.Address)
	if node.Suffrage == cluster.Nonvoter {
		text = fmt.Sprintf("%s is a non-voting member while it catches up and its data is verified.", node.ID)
	}
	for _, problem := range node.Problems.All() {
		if problem.Code == cluster.Unreachable || problem.Code == cluster.CertificateExpired {
			text += " " + problem.Detail
		}
	}
	return text
}
