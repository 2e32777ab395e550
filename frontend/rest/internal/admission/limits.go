package admission

import (
	"cmp"
	"runtime"
	"time"

	"dems"
)

// Limit names a row of Limits.
type Limit uint8

// The limits of a front end.
const (
	none Limit = iota
	Requests
	Served
	Reads
	Large
	Queued
	Backups
	Consumers
	Exports
	Streams
	Uploads
	Imports
	Watchers
	Frames
	FrameRate
	PublicRate
	PublicPolls
	Handshakes
	limitCount
)

const (
	// UntilDeadline is the patience of a request that waits as long as its context lasts.
	UntilDeadline time.Duration = -1
	// RefusalPause delays the refusals of a caller that has had Row.One of them within the second. So a client that
	// ignores Retry-After costs little, even with uploads.
	RefusalPause = 250 * time.Millisecond
	// StallTimeout is how long a reader may take for a piece of a large answer while others wait.
	StallTimeout = time.Second
)

// Row describes a limit. A number that is zero does not apply.
type Row struct {
	What     string
	All, One int           // at a front end, and of one caller
	Shop     int           // replaces One for a shop, which stands for all its customers
	Reserved int           // of All, for those who run the cluster: without a majority, users take all the rest
	Patience time.Duration // how long one more waits

	advice   string
	rate     Limit   // During counts towards it first
	isSlot   bool    // it is for long work and large answers
	replaces []Limit // the request lasts long, so it gives these back, and its answer needs no slot
}

// Limits is the table of limits. Nothing changes it. A shop always leaves some room to others, except for exports.
var Limits = [limitCount]Row{
	// Each may hold a body and an answer of 64 KiB.
	Requests: {What: "requests in progress", All: 4096, One: 512, Shop: 3584, Reserved: 64},
	// More wait, so that the requests of others are not behind them.
	Served: {What: "requests being served", One: 8, Shop: 3584, Patience: UntilDeadline},
	// The other half is for writes, so that no crowd of readers keeps anybody from booking or scanning.
	Reads: {What: "reads in progress for users", All: 2048, Patience: 2 * time.Second},

	// A list of 320,000 events takes 10 MB until it is read.
	Large: {What: "long requests", All: 16, One: 4, Shop: 8, Patience: UntilDeadline, isSlot: true},
	// Otherwise those of a shop could take all Reads.
	Queued: {What: "waiting long requests", One: 512},
	// Each backup or export makes nodes keep an old state in memory.
	Backups: {What: "backups", All: 2, One: 2, Patience: UntilDeadline, isSlot: true},
	Exports: {What: "exports", All: 8, One: 4, Shop: 8, Patience: UntilDeadline, isSlot: true},

	Consumers: {
		What: "change feed consumers", All: 4096, One: 512, Shop: 3584, Reserved: 64,
		advice: "Close one, or use another front end", replaces: []Limit{Requests, Served, Reads},
	},
	// Each may hold 16 MiB of answers.
	Streams: {
		What: "batch streams", All: 64, One: 8, Shop: 56,
		advice: "Close one, or retry this request later", replaces: []Limit{Served},
	},
	// One is below that of Served, so that nobody who watches is kept from everything else.
	Watchers: {What: "open vote streams", All: 32, One: 4, advice: "Close one, or use another front end"},

	// A page asks again before its abandoned upload has ended.
	Uploads: {What: "uploaded files", All: 8, One: 2, advice: importAdvice, replaces: []Limit{Served}},
	// A manager's files take turns, so a repeated import sees all that the first attempt has done.
	Imports: {What: "files being read", All: 2, One: 1, Patience: 5 * time.Second, advice: importAdvice},

	// Most processors are left to bookings. After a second, the camera has a better frame.
	Frames: {
		What: "camera frames being read", All: max(1, runtime.GOMAXPROCS(0)/4), Patience: time.Second,
		advice: "Send the next frame", rate: FrameRate,
	},
	// The console sends up to four.
	FrameRate: {What: "camera frames per second", One: 20, advice: "Send fewer, or give each door scanner its own ID"},
	// Equal requests share their answer. 500 visitors behind one address send one each, and up to four as they arrive.
	PublicRate:  {What: "different requests per second without a token", One: 50},
	PublicPolls: {What: "requests per second without a token", One: 2000},

	// More would make requests on open connections wait longer, and fewer would let new buyers in more slowly on a
	// machine with other work. Package handshakes gives the turns.
	Handshakes: {What: "TLS handshakes", All: 8 * runtime.GOMAXPROCS(0), Patience: time.Minute},
}

const importAdvice = "Retry this request later, or use demsctl import"

// Whose limit a refusal names.
const ofAll, ofCaller = "this front end", "one caller"

// refusal returns the error for a request beyond one of the row's numbers.
func (r *Row) refusal(whose string, most int) error {
	return dems.Errorf(dems.RateLimited, "The limit on %s is %d for %s. %s.",
		r.What, most, whose, cmp.Or(r.advice, "Retry in a moment"))
}
