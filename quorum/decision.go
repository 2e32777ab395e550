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
	Each    []CommandResult // unless Whole: one for each command
}

// CommandResult is the result of one command that a majority agrees on.
type CommandResult struct {
	Result   dems.Result
	Agreeing int // voters with this result; 0 where there is no majority; 1 if the whole batch has one
}

// Decide returns the decision for count, a result of Count in which Won is set.
func (t *Tally) Decide(voters Voters, count *Count) Decision {
	var buffer [2 * maxBallots]*Ballot
	valid := t.appendValid(buffer[:0], voters)
	return Decision{
		Index: count.Winner.Index, State: valid.majorityState(count.Winner.Index, voters),
		Whole: true, Results: count.Winner.Results, Bytes: count.Winner.Bytes,
	}
}

// DecideEach decides a split vote command by command: nodes that were wrong about different commands
// still leave a majority for every command. entry is the digest of the entry that was proposed, and commands is
// the number of its commands. Nothing is decided unless the voters with the most common state, together with those that
// no longer know theirs, are a majority.
func (t *Tally) DecideEach(voters Voters, entry cluster.Digest, commands int) Decision {
	valid := t.appendValid(nil, voters)
	index := valid.mostVotedIndex()

	var resultsByNode [][]dems.Result
	for _, ballot := range valid.withCommonState(index, voters) {
		// Results that are missing or damaged do not count. Nor do those of another entry with this batch's number,
		// because they belong to other commands.
		results, executed, err := cluster.DecodeExecuted(valid.resultsOf(ballot))
		if err == nil && executed == entry && len(results) == commands {
			resultsByNode = append(resultsByNode, results)
		}
	}

	d := Decision{Index: index, State: valid.majorityState(index, voters), Each: make([]CommandResult, commands)}
	for position := range d.Each {
		d.Each[position] = majorityResult(resultsByNode, position, voters)
	}
	return d
}

// majorityResult returns the result that a majority of voters has for the command at position, or the zero one.
func majorityResult(resultsByNode [][]dems.Result, position int, voters Voters) (decided CommandResult) {
	agreeing := map[string]int{} // by the encoded result
	for _, results := range resultsByNode {
		encoded := string(cluster.AppendResult(nil, &results[position]))
		agreeing[encoded]++
		if agreeing[encoded] >= voters.Majority() { // the loop continues, to count all that agree
			decided = CommandResult{Result: results[position], Agreeing: agreeing[encoded]}
		}
	}
	return decided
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

// Judge compares b with the decision. A node with another state, or one that contradicts itself, is wrong about all
// requests of the batch.
func (d *Decision) Judge(b *Ballot) Judgment {
	switch {
	case b.Index != d.Index || !d.Decided(): // only a majority on the same entry can prove a ballot right or wrong
		return Unrelated
	case b.Contradicted || statesDiffer(b.State, d.State):
		return Wrong
	case d.Whole && b.Results == d.Results:
		return Right
	}
	return Different
}

// Comparison is the outcome of comparing a node's result for one command (Answered) with the majority's (Expected).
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

// Compare compares results, a node's encoded results for the batch, with the decision, command by command. If the
// results cannot be read or do not fit the batch, all of them are wrong, and Answered is empty.
func (d *Decision) Compare(results []byte) []Comparison {
	each := d.Commands()
	// The majority has executed no command, for example because the batch's session is unknown. There are no individual
	// results then, so the bytes are compared as a whole.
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
			all[i].Judgment = Unrelated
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
