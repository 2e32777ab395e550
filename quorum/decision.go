package quorum

import (
	"bytes"

	"dems"
	"dems/cluster"
)

// Judgment says how a ballot, or the answer to one request, compares with a decision.
type Judgment uint8

// The judgments.
const (
	Unrelated Judgment = iota // nothing was decided about it, so it is neither right nor wrong
	Right
	Wrong
	Different // the results differ; Decision.Compare finds the requests with wrong ones
)

// Decision is the result of a majority of the voters for a batch: the results of the whole batch
// or, after a split vote, the result of each command.
type Decision struct {
	Index   uint64
	State   cluster.Digest  // the state of a majority; zero where no majority knows its state
	Whole   bool            // a majority has the same results for the whole batch
	Results cluster.Digest  // Whole only
	Bytes   []byte          // Whole only: the encoded results
	Each    []CommandResult // else: one for each command
}

// CommandResult is the result of one command that a majority agrees on.
type CommandResult struct {
	Result   dems.Result
	Agreeing int // voters with this result; 0 where there is no majority; 1 if the whole batch has one
}

// Decide returns the decision of a vote that was won.
func (t *Tally) Decide(voters Voters, count *Count) Decision {
	var room [2 * maxBallots]*Ballot
	return Decision{
		Index: count.Winner.Index, State: majorityState(t.counting(voters, room[:0]), count.Winner.Index, voters),
		Whole: true, Results: count.Winner.Results, Bytes: count.Winner.Bytes,
	}
}

// DecideEach decides a split vote command by command: nodes that were wrong in different places
// still leave a majority for every command. A ballot with another state than the majority's does
// not count, nor do the results of another entry than the one that was proposed. Without a majority
// for the state nothing is decided.
func (t *Tally) DecideEach(voters Voters, entry cluster.Digest, commands int) Decision {
	counting := t.counting(voters, nil)
	index, agreeing := sameState(counting, voters)
	d := Decision{Index: index, State: majorityState(counting, index, voters), Each: make([]CommandResult, commands)}
	var decoded [][]dems.Result
	for _, ballot := range agreeing {
		results, executed, err := cluster.DecodeExecuted(disclosed(counting, ballot))
		if err == nil && executed == entry && len(results) == commands {
			decoded = append(decoded, results)
		}
	}
	for i := range d.Each {
		got := map[string]int{}
		for _, results := range decoded {
			encoded := string(cluster.AppendResult(nil, &results[i]))
			if got[encoded]++; got[encoded] >= voters.Majority() {
				d.Each[i] = CommandResult{Result: results[i], Agreeing: got[encoded]}
			}
		}
	}
	return d
}

// Decided reports whether there is a majority for the batch or for any of its commands.
func (d *Decision) Decided() bool {
	for i := range d.Each {
		if d.Each[i].Agreeing > 0 {
			return true
		}
	}
	return d.Whole
}

// Judge compares a ballot with the decision. A node with another state, or one that contradicts
// itself, is wrong about all requests of the batch.
func (d *Decision) Judge(b *Ballot) Judgment {
	switch {
	case b.Index != d.Index || !d.Decided():
		return Unrelated
	case b.Contradicted || d.differs(b.State):
		return Wrong
	case d.Whole && b.Results == d.Results:
		return Right
	}
	return Different
}

// differs reports whether both states are known and different.
func (d *Decision) differs(state cluster.Digest) bool {
	return d.State != cluster.Digest{} && state != cluster.Digest{} && state != d.State
}

// Comparison is one command's result beside the majority's.
type Comparison struct {
	Judgment           Judgment // Unrelated where the command has no majority
	Expected, Answered dems.Result
}

// Commands returns the result of each command. It returns none if no command was executed.
func (d *Decision) Commands() []CommandResult {
	if !d.Whole {
		return d.Each
	}
	results, err := cluster.DecodeResults(d.Bytes)
	if err != nil {
		return nil
	}
	each := make([]CommandResult, len(results))
	for i := range results {
		each[i] = CommandResult{Result: results[i], Agreeing: 1}
	}
	return each
}

// Compare compares a node's results of a batch with the decision, command by command. If the
// results cannot be read or do not fit the batch, all of them are wrong, and Answered is empty.
func (d *Decision) Compare(results []byte) []Comparison {
	each := d.Commands()
	if d.Whole && len(each) == 0 {
		if bytes.Equal(results, d.Bytes) {
			return []Comparison{{Judgment: Right}}
		}
		return []Comparison{{Judgment: Wrong}}
	}
	answered, err := cluster.DecodeResults(results)
	if err != nil || len(answered) != len(each) {
		answered = nil
	}
	all := make([]Comparison, len(each))
	for i := range each {
		switch expected := &each[i]; {
		case expected.Agreeing == 0:
		case answered == nil:
			all[i] = Comparison{Judgment: Wrong, Expected: expected.Result}
		case bytes.Equal(cluster.AppendResult(nil, &answered[i]), cluster.AppendResult(nil, &expected.Result)):
			all[i].Judgment = Right
		default:
			all[i] = Comparison{Judgment: Wrong, Expected: expected.Result, Answered: answered[i]}
		}
	}
	return all
}
