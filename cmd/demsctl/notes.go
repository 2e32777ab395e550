package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"dems"

	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/internal/feature"
	"dems/internal/stored/legacy"
)

// noteTwoVoters warns if the addition or removal of a node leaves two voters.
func noteTwoVoters(p *cli.Program, ctx context.Context, api *client.Client, changed cluster.NodeID) {
	view, err := api.ClusterStatus(ctx)
	if err != nil { // the change itself has succeeded, so just skip the note
		return
	}

	voters := 0
	for _, node := range view.Nodes {
		if node.Phase == cluster.Joined || node.Phase == cluster.Joining && node.ID == changed {
			voters++
		}
	}
	if voters == 2 {
		p.Note("with two voting members, the cluster cannot tolerate a failure and no node can be moved. Add a " +
			"third with demsctl cluster add.")
	}
}

// noteTrouble prints the summary of the cluster's problems, for a manager, who is not allowed to see the status.
func noteTrouble(p *cli.Program, ctx context.Context, api *client.Client) {
	if view, err := api.Trouble(ctx); err == nil && view.Trouble != "" {
		p.Note(view.Trouble)
	}
}

// noteUnconfirmed says what to do if the front end reaches no majority of the voters, or knows none.
func noteUnconfirmed(p *cli.Program, view *client.ClusterView) {
	voters, unreachable := 0, 0
	for _, node := range view.Nodes {
		if node.Suffrage == cluster.Voter {
			voters++
		}
		for _, problem := range node.Problems.All() {
			switch {
			case problem.Code == cluster.Survivor: // the advice below doesn't apply to this problem
				return
			case problem.Code == cluster.CertificateExpired || problem.Cause != "":
				return // the node is running at its address, and the problem has the right advice
			case problem.Code == cluster.Unreachable && node.Suffrage == cluster.Voter:
				unreachable++
			}
		}
	}

	if 2*unreachable >= voters {
		p.Note("the list of members is not confirmed by a majority. Start the nodes that are down. If servers set " +
			"up with demsd setup or demsd join have new addresses, run demsd move with those addresses on any of " +
			"them. Only if they are permanently lost, see demsd go-alone --help. If the nodes of a manually " +
			"deployed cluster have changed, start the front end with the current ones in --nodes. For other " +
			"cases, see docs/operating/disaster-recovery.md.")
	}
}

// noteConversion prints a note if the verified backup at path is in the legacy format (commit 0efb4f2). Its digest then
// differs from the one shown, which is that of the converted data.
func noteConversion(p *cli.Program, path string) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() { // a pipe cannot be read again
		return
	}
	file, err := os.Open(path)
	if err != nil {
		return
	}
	defer file.Close() // only read

	if old, err := legacy.OpenBackup(file); err == nil {
		p.Note(fmt.Sprintf("this is a backup from DEMS %s. The digest shown is for the converted data; the "+
			"original digest %s was verified.", legacy.Version, old.ID.Digest))
	}
}

// noteClosingTime says when sales close after an update that has moved an event. It is a warning if the closing time has
// stayed, because it had passed, or because the cluster's level doesn't move it.
func noteClosingTime(ctx context.Context, p *cli.Program, api *client.Client, asked *dems.Command, result *client.Result) {
	closes := result.Event.Closes
	dates := []dems.Parameter{dems.ParamDate, dems.ParamEndDate, dems.ParamStartTime, dems.ParamEndTime}
	isMoved := result.Outcome == dems.Updated && slices.ContainsFunc(dates, asked.Patch.Changes)
	if !isMoved || closes.IsZero() || asked.Patch.Changes(dems.ParamCloses) {
		return
	}

	if movesCloses, _ := hasFeature(ctx, api, feature.MovingCloses); movesCloses && closes.After(time.Now()) {
		p.Note(fmt.Sprintf("sales close at %s.", closes.UTC().Format(time.RFC3339)))
		return
	}
	p.Note(fmt.Sprintf("warning: the closing time has not moved with the event, so sales are closed from %s. To change "+
		"that, run event add again with --closes or --clear closes.", closes.UTC().Format(time.RFC3339)))
}
