package main

import (
	"context"
	"fmt"
	"io"
	"iter"

	"dems/client"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/wait"
)

// watchNode yields the status of a node until ctx ends: nil while the cluster has no such node. It
// skips failures that may pass, and answers of a front end that does not know the members.
func watchNode(ctx context.Context, api *client.Client, id cluster.NodeID) iter.Seq2[*cluster.NodeView, error] {
	return func(yield func(*cluster.NodeView, error) bool) {
		for ctx.Err() == nil {
			view, err := api.ClusterStatus(ctx)
			counts := err == nil && feature.Has(view.Level, feature.Topology) || err != nil && !passes(err)
			if counts && !yield(nodeOf(view, id), err) {
				return
			}
			wait.For(ctx, replacementInterval)
		}
	}
}

// progress prints the steps of a change, each when it begins.
type progress struct {
	writer io.Writer
	last   string // whole sentences
}

func (p *program) newProgress() *progress {
	writer := p.stderr
	if p.output == "json" && !p.chatty { // a program expects nothing but a problem there
		writer = io.Discard
	}
	return &progress{writer: writer, last: "No front end has shown its progress."}
}

func (p *progress) show(step string) {
	if step != p.last {
		p.last = step
		fmt.Fprintf(p.writer, "demsctl: %s\n", printable(step))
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

	text := fmt.Sprintf("%s is awaited at %s.", node.ID, node.Address)
	if node.Suffrage == cluster.Nonvoter {
		text = fmt.Sprintf("%s is a nonvoter: it catches up and has its state checked.", node.ID)
	}
	for _, problem := range node.Problems.All() {
		if problem.Code == cluster.Unreachable || problem.Code == cluster.CertificateExpired {
			text += " " + problem.Detail
		}
	}
	return text
}
