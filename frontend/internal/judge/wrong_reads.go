package judge

import (
	"context"
	"fmt"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// hintLimit is how many hints may wait for one node, and hintPause is the pause after sending them. Any more are
	// dropped, because these are enough to start a check.
	hintLimit = 2 * quorum.WrongReads
	hintPause = 100 * time.Millisecond
)

// WrongRead counts a strike because voter has returned a wrong result for read, and sends the nodes a hint.
func (j *Judge) WrongRead(voter cluster.Incarnation, read cluster.Read, evidence quorum.Evidence) {
	if !j.members.View().Incarnations.Counts(voter.Node, voter.Number) { // it has been replaced meanwhile
		return
	}
	j.CountWrong(voter, evidence)
	j.readProblems.count(voter, time.Now())
	j.Hint(voter, read)
	j.countSuspicious(voter, read, false)
}

// WrongAnswer is WrongRead for a query, for which voter has returned answered, and the majority expected.
func (j *Judge) WrongAnswer(voter cluster.Incarnation, query *cluster.Query, expected, answered cluster.Answer) {
	evidence := quorum.Evidence{Expected: describeAnswer(query, expected), Answered: describeAnswer(query, answered)}
	j.WrongRead(voter, cluster.Read{Kind: cluster.QueryRead, Query: *query}, evidence)
}

// Hint tells the other voters that the result of suspect for read may have been wrong. It counts no strike, and does
// not wait.
func (j *Judge) Hint(suspect cluster.Incarnation, read cluster.Read) {
	for _, n := range j.members.View().Voters {
		if !n.Is(suspect.Node) {
			j.hints.Add(n, cluster.Hint{Suspect: suspect, Read: read})
		}
	}
}

func (j *Judge) sendHints(ctx context.Context, n *members.Node, hints []cluster.Hint) {
	for _, hint := range hints {
		ctx, cancel := context.WithTimeout(ctx, members.NodeTimeout)
		if err := n.Replica.Hint(ctx, hint); err != nil {
			j.logger.Debug("hint", "node", n.Address, "error", err)
		}
		cancel()
	}
	wait.For(ctx, hintPause)
}

// describeAnswer returns a summary of a node's answer to query, for people to read.
func describeAnswer(query *cluster.Query, answer cluster.Answer) string {
	if query.Kind == cluster.OperationQuery {
		if results, err := cluster.DecodeResults(answer.Result); err == nil && len(results) == 1 {
			return fmt.Sprintf("%s at version %d", describeResult(&results[0]), answer.Version)
		}
	}
	return fmt.Sprintf("an answer with the digest %.8s at version %d", cluster.DigestOf(answer.Result), answer.Version)
}
