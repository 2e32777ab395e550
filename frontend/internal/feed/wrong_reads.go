package feed

import (
	"context"
	"slices"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/quorum"
)

// Judge counts the nodes' wrong reads. judge.Judge implements it, and documents the methods.
type Judge interface {
	WrongRead(voter cluster.Incarnation, read cluster.Read, evidence quorum.Evidence)
	MissedRead(voter cluster.Incarnation, read cluster.Read)
	Linger(ctx context.Context, n *members.Node, read cluster.Read) (request context.Context, cancel func())
}

// otherThan returns the evidence of a wrong read of what, such as "export".
func otherThan(what string) quorum.Evidence {
	return quorum.Evidence{Expected: "the majority's " + what, Answered: "another " + what}
}

func voterOf(witness cluster.Witness) cluster.Incarnation {
	return cluster.Incarnation{Node: witness.Node, Number: witness.Incarnation}
}

// judgeHistories counts the wrong ones among the voters' replies to request. replies has those that have arrived, and
// late delivers the others until it is closed.
func (f *Follower) judgeHistories(
	request cluster.HistoryRequest, majority int, replies quorum.HistoryReplies, late <-chan *cluster.HistoryReply,
) {
	for reply := range late {
		replies = append(replies, reply)
	}
	for _, reply := range replies {
		if replies.Contradict(reply, majority) {
			read := cluster.Read{Kind: cluster.HistoryRead, Known: request.Known}
			f.judge.WrongRead(voterOf(reply.Witness), read, otherThan("history"))
		}
	}
}

// judge compares a voter's export with right, the majority's, after the transfer. got is the voter's summary, or nil.
func (r *exportRun) judge(got *voterSummary, right *cluster.ExportSummary) {
	if got == nil {
		return
	}

	read := cluster.Read{Kind: cluster.ExportRead, Export: cluster.ExportRequest{City: r.request.City}}
	wrongPart, hasWrongPart := r.wrongParts.Load(got.voter.Node)
	switch {
	case got.hasMissed || got.hasTimedOut:
		r.follower.judge.MissedRead(got.voter, read)
	case got.hasPanicked:
		r.follower.judge.WrongRead(got.voter, read, otherThan("export"))
	case got.Position != right.Position:
		// The node has probably exported another state, but its position may be wrong, too. Only a check can tell.
		r.follower.judge.MissedRead(got.voter, read)
	case !slices.Equal(got.Parts, right.Parts):
		r.follower.judge.WrongRead(got.voter, read, otherThan("export"))
	case hasWrongPart: // it has announced the right digests, but delivered other lines
		read.Parts = wrongPart.(uint64) + 1
		r.follower.judge.WrongRead(got.voter, read, otherThan("export"))
	}
}
