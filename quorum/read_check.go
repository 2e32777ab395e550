package quorum

import (
	"slices"

	"dems/cluster"
)

// Reads bypass the log, so the nodes see no votes on them. A front end that gets a wrong result therefore sends the
// nodes a hint, which has the suspect and the read. A hint proves nothing. After several, each other voter checks the
// suspect: it has all voters repeat the read at one log index, and compares the digests of their results. Each voter's
// digest is a sample.

// WrongReads is how many hints start a check. The check ends after that many wrong results, or that many right ones in a row.
const WrongReads = 3

// CheckOutcome is what the samples of a read show about a suspect.
type CheckOutcome uint8

// The outcomes.
const (
	CheckInconclusive CheckOutcome = iota // other samples may show more
	CheckCleared                          // the suspect's result is the same, or cannot be compared
	CheckReproduced                       // the suspect's result is wrong
)

// CheckRead judges the sample suspect on behalf of the voter whose sample is own. all has at most one sample of each
// node, and includes those two.
//
// A correct voter never finds a correct suspect wrong, whatever the others claim: it requires a difference from its own
// result, at the same index and with the same build of DEMS (Sample.Program).
func CheckRead(voters Voters, own, suspect cluster.Sample, all []cluster.Sample) CheckOutcome {
	switch {
	case !suspect.Program.Matches(own.Program): // another build may return other results, even after a replacement
		return CheckCleared
	case suspect.Index != own.Index:
		return CheckInconclusive
	case suspect.Digest == own.Digest:
		return CheckCleared
	}

	agreeing := slices.DeleteFunc(slices.Clone(all), func(s cluster.Sample) bool {
		return s.Index != own.Index || s.Digest != own.Digest || !voters.Counts(s.Voter.Node, s.Voter.Number)
	})
	if len(agreeing) < voters.Majority() { // own may be the wrong one
		return CheckInconclusive
	}
	return CheckReproduced
}
