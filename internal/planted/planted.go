// Package planted says which bug this process has. An ordinary build has none: Has is a constant
// false, so the compiler leaves out the code of all bugs.
//
// In programs built with the tag planted, the environment chooses the bug:
//
//	go build -tags planted -o bin/planted/ ./cmd/...
//	DEMS_BUG=stale-read bin/planted/demsd dev
//
// Such programs show that failure drills and the simulation find bugs, and that the other nodes
// outvote a wrong version. They print a warning when they start. The package starts no goroutine.
package planted

import "slices"

// Bug is the name of a bug that can be planted.
type Bug string

// The bugs.
const (
	// StaleRead makes front ends accept the first answer to a read, even from a node that lags
	// behind.
	StaleRead Bug = "stale-read"
	// DoubleVote makes front ends count the first vote twice, so one of three nodes is a majority.
	DoubleVote Bug = "double-vote"
	// LostRecord makes nodes forget batches and idempotency keys at once, so repeated requests are
	// executed again.
	LostRecord Bug = "lost-record"
	// MonthlyLimit makes nodes count foreign bookings separately and never count down, so customers
	// reach the limit too early.
	MonthlyLimit Bug = "monthly-limit"
	// LateIsWrong makes replica managers treat votes that have not come yet as wrong ones.
	LateIsWrong Bug = "late-is-wrong"
	// Gullible makes replica managers believe accusations that their records do not prove.
	Gullible Bug = "gullible-manager"
	// Blind makes replica managers ignore all votes.
	Blind Bug = "blind-manager"
	// Hasty makes a node empty its data folder when a single peer says that it was removed.
	Hasty Bug = "hasty-removal"
	// Impatient makes the leader begin a replacement before the last one has ended.
	Impatient Bug = "impatient-leader"
	// OldIncarnation makes an emptied node return as the incarnation that was removed.
	OldIncarnation Bug = "old-incarnation"
	// Unproven makes nodes keep snapshots that no majority has confirmed.
	Unproven Bug = "unproven-snapshot"
	// Stranded makes front ends ignore nodes that are not voters in the configuration they know.
	Stranded Bug = "stranded-front-end"
	// Unforgiving makes replica managers never say that a convicted node is right again.
	Unforgiving Bug = "unforgiving-manager"
	// MajorityFounding makes a majority of empty nodes found a cluster without the others.
	MajorityFounding Bug = "majority-founding"
	// SnapshotGap makes followers refuse entries that follow one in their snapshot.
	SnapshotGap Bug = "snapshot-gap"
	// FormerMembers makes a front end that has missed a change count majorities by the former voters.
	FormerMembers Bug = "former-members"
	// Overtaken makes nodes give a freed seat to the last customer on the waiting list.
	Overtaken Bug = "last-served-first"
	// EarlyExpiry makes nodes end holds two seconds before they expire.
	EarlyExpiry Bug = "early-expiry"
	// StuckTransfer makes a leader hand over to a node without a look at it, and pause writes until that
	// node answers.
	StuckTransfer Bug = "stuck-transfer"
	// FormerMonth makes the monthly limit count an event in the month that it had before its date changed.
	FormerMonth Bug = "former-month"
	// AnyTitle makes nodes move the bookings of a removed event with an own ID to events of any title.
	AnyTitle Bug = "any-title"
	// FixedLimit makes nodes apply the default monthly limit, whatever the settings say.
	FixedLimit Bug = "fixed-limit"
	// OversoldCategory makes nodes leave out the held seats when they count those of a category.
	OversoldCategory Bug = "oversold-category"
	// PartialOrder makes nodes end only one item of a held order that expires, or whose event is removed.
	PartialOrder Bug = "partial-order"
	// BlockedLine makes nodes stop serving a waiting list at the first party that does not fit.
	BlockedLine Bug = "blocked-line"
	// SmallestFirst makes nodes serve the smallest waiting party that fits, not the first one.
	SmallestFirst Bug = "smallest-first"
	// SecondScan makes nodes accept a ticket again if another user has checked it in.
	SecondScan Bug = "second-scan"
	// SilentTakeover makes nodes leave out of a change that an order has taken a hold over.
	SilentTakeover Bug = "silent-takeover"
	// ForgetfulExport makes nodes leave out of exports when tickets were checked in.
	ForgetfulExport Bug = "forgetful-export"
	// DoublePlace makes nodes let a request pick a place that is taken.
	DoublePlace Bug = "double-place"
	// MissedGap makes nodes leave the waiting list alone when an order moves to other places and opens a gap.
	MissedGap Bug = "missed-gap"
	// VoidCode makes doors take the code of a replaced or cancelled ticket for that of the event's next one.
	VoidCode Bug = "void-code"
	// KeptCode makes nodes give a replacement the number and the code of the ticket that it replaces.
	KeptCode Bug = "kept-code"
	// SecondReturn makes nodes forget that a guest who stepped out has returned.
	SecondReturn Bug = "second-return"
	// Unsalted makes nodes ignore the salts of leaders, so a history that goes back issues its codes again.
	Unsalted Bug = "unsalted-codes"
)

// All returns every bug that can be planted.
func All() []Bug { return slices.Concat(Bugs(), SyncBugs(), WindowBugs(), CommitBugs()) }

// Bugs returns the bugs that the simulation finds.
func Bugs() []Bug {
	return []Bug{
		StaleRead, DoubleVote, LostRecord, MonthlyLimit,
		LateIsWrong, Gullible, Blind, Hasty, Impatient, OldIncarnation, Unproven, Stranded, Unforgiving,
		MajorityFounding, SnapshotGap, FormerMembers, Overtaken, EarlyExpiry, StuckTransfer,
		FormerMonth, AnyTitle, FixedLimit,
		OversoldCategory, PartialOrder, BlockedLine, SmallestFirst, SecondScan, SilentTakeover, ForgetfulExport,
		DoublePlace, MissedGap, VoidCode, KeptCode, SecondReturn, Unsalted,
	}
}
