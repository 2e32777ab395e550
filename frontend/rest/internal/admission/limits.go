package admission

import (
	"cmp"
	"runtime"
	"time"

	"dems"
)

// Limit identifies a row of Limits.
type Limit uint8

// The limits of a front end. Limits describes each of them.
const (
	none Limit = iota
	Requests
	Served
	Reads
	VisitorReads
	Large
	Queued
	Backups
	Consumers
	Exports
	Streams
	Uploads
	Imports
	Watchers
	DoorLists
	Frames
	FrameRate
	PublicRate
	PublicPolls
	Polls
	WaitingPolls
	Handshakes
	limitCount
)

const (
	// UntilDeadline is a value for Row.Patience: the request waits until its context is done.
	UntilDeadline time.Duration = -1
	// RefusalPause is the delay of a rejection if the caller has already had Row.One rejections in the current second.
	// It slows down a client that ignores Retry-After, so that such a client costs little even if it keeps uploading
	// files.
	RefusalPause = 250 * time.Millisecond
	// MaxConnections is the most connections that a front end keeps, however much memory it has.
	MaxConnections = 16384
	// StallTimeout is how long a client may take to read one piece of a large response while other requests are waiting
	// for a slot.
	StallTimeout = time.Second
)

// Row describes a limit on concurrent requests, or on requests per second or per round. Zero means no limit.
//
// A request that does expensive work or sends a large response holds one unit of a limit with isSlot. That unit is
// called its slot.
type Row struct {
	// What describes what is limited, for error messages.
	What     string
	All, One int           // the limit for the whole front end, and for one caller
	Shop     int           // replaces One for a shop, which sends the requests of all its customers
	Address  int           // replaces One for an address, which many visitors may share
	Reserved int           // the part of All that each Rank keeps from those below it; needs a Patience of 0
	Patience time.Duration // how long a request beyond the limit waits; 0: it is rejected immediately

	// advice ends the error message. It has a default.
	advice string
	rate   Limit // a limit per second that Pass.During checks first
	isSlot bool  // it limits expensive work and large responses
	// replaces is set for long-lived requests. On entering this limit, they release the listed ones, and no longer need
	// a slot of Large.
	replaces []Limit
}

// Limits is the table of limits. It must not be modified. A shop always leaves some capacity for other callers, except
// for exports.
var Limits = [limitCount]Row{
	// A request may hold 64 KiB for its body, and as much for its response.
	Requests: {What: "requests in progress", All: 4096, One: 512, Shop: 3584, Reserved: 64},
	// A caller's additional requests wait here, so that other callers' requests don't queue behind all of them.
	Served: {What: "requests being served", One: 8, Shop: 3584, Patience: UntilDeadline},
	// Reads may use only half of Requests, so that a crowd of readers can't prevent bookings or ticket scans.
	Reads: {What: "reads in progress for visitors and staff", All: 2048, Patience: 2 * time.Second},
	// Visitors wait here instead of in Reads, where a shop's reads would have to queue behind them.
	VisitorReads: {What: "reads in progress for visitors", All: 1536, Patience: 2 * time.Second},

	// This bounds memory: a list of 320,000 events occupies 10 MB until the client has read it.
	Large: {What: "long requests", All: 16, One: 4, Shop: 8, Patience: UntilDeadline, isSlot: true},
	// Requests that wait for a slot still count towards Reads. Without this limit, one shop could use up all of Reads.
	Queued: {What: "waiting long requests", One: 512},
	// Each backup or export makes nodes keep an old state in memory.
	Backups: {What: "backups", All: 2, One: 2, Patience: UntilDeadline, isSlot: true},
	Exports: {What: "exports", All: 8, One: 4, Shop: 8, Patience: UntilDeadline, isSlot: true},

	Consumers: {
		What: "change feed consumers", All: 4096, One: 512, Shop: 3584, Reserved: 64,
		advice: "Close one, or use another front end", replaces: []Limit{Requests, Served, Reads, VisitorReads},
	},
	// Each stream may buffer 16 MiB of responses.
	Streams: {
		What: "batch streams", All: 64, One: 8, Shop: 56,
		advice: "Close one, or retry this request later", replaces: []Limit{Served},
	},
	// A vote stream also counts towards Served. Row.One is lower here than there, so that a caller's streams can't block
	// all of its other requests.
	Watchers: {What: "open vote streams", All: 32, One: 4, advice: "Close one, or use another front end"},
	// These requests mostly wait for a read that they share. Many doors may use one ID, and their scans must not queue
	// behind those requests in Served.
	DoorLists: {What: "door lists being read", All: 1024, One: 256, replaces: []Limit{Served}},

	// A caller may have two, because the console may start a new upload before the server has noticed that the previous
	// one was aborted.
	Uploads: {What: "uploaded files", All: 8, One: 2, advice: importAdvice, replaces: []Limit{Served}},
	// A manager's files are processed one at a time, so a retried import sees everything that the first attempt has
	// done.
	Imports: {What: "files being read", All: 2, One: 1, Patience: 5 * time.Second, advice: importAdvice},

	// This leaves most processors free for bookings. Waiting for over a second is pointless, because the camera has a
	// newer frame by then.
	Frames: {
		What: "camera frames being read", All: max(1, runtime.GOMAXPROCS(0)/4), Patience: time.Second,
		advice: "Send the next frame", rate: FrameRate,
	},
	// The console sends up to four frames a second.
	FrameRate: {What: "camera frames per second", One: 20, advice: "Send fewer, or give each door scanner its own ID"},
	// Identical requests share a cached page, so they have a higher limit than distinct ones. It allows for 500
	// visitors behind one address, who each send one request a second, or up to four when they first arrive.
	PublicRate:  {What: "different requests per second without a token", One: 50},
	PublicPolls: {What: "requests per second without a token", One: 2000},

	// Serving a full round takes tens of milliseconds. The patience is below the 15 seconds after which the console sends
	// a request again. See rounds for both limits.
	Polls: {What: "polls per round", All: 768 * runtime.GOMAXPROCS(0), One: 8, Address: 256, Patience: 10 * time.Second},
	// The total is the number of visitors that fit into the memory.
	WaitingPolls: {What: "waiting polls", One: 512, Address: 2000},

	// A higher limit would delay requests on open connections. A lower one would admit new customers more slowly on a
	// machine that has other work. Chromium gives up after 30 seconds, so with more patience, a long queue would serve only
	// clients that have left. Package handshakes enforces this limit.
	Handshakes: {What: "TLS handshakes", All: 8 * runtime.GOMAXPROCS(0), Patience: 25 * time.Second},
}

const importAdvice = "Retry this request later, or use demsctl"

// These say in an error message whether Row.All or Row.One was exceeded.
const ofAll, ofCaller = "this front end", "one caller"

// limitFor returns the limit for the one caller who.
func (r *Row) limitFor(who Caller) int {
	switch {
	case who.IsShop:
		return max(r.One, r.Shop)
	case who.IsAddress:
		return max(r.One, r.Address)
	}
	return r.One
}

// refusal returns the error for a request that exceeds the limit most. whose is ofAll or ofCaller.
func (r *Row) refusal(whose string, most int) error {
	return dems.Errorf(dems.RateLimited, "The limit on %s is %d for %s. %s.",
		r.What, most, whose, cmp.Or(r.advice, "Retry in a moment"))
}
