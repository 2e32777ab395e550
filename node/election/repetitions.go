package election

import (
	"time"

	"github.com/hashicorp/raft"
)

// repeatInterval is how often an unchanged commit index is repeated to a follower that responds to its heartbeats.
const repeatInterval = time.Second

// repetitionFilter drops most pipelined requests that would tell a follower nothing new. Raft sends the commit index
// after every CommitTimeout, even if it has not changed. That would be half of the messages of an idle cluster.
type repetitionFilter struct {
	told    progress  // the content of the last request that was sent
	toldAt  time.Time // when that request was sent
	askedAt time.Time // when Raft last passed a request, whether it was sent or dropped
}

// progress is what a request tells a follower about the leader's log.
type progress struct {
	last, committed uint64
	// failures is how many messages had failed before the request. After another failure the request is no longer
	// a repetition, because the follower may have restarted and forgotten the commit index.
	failures uint64
}

// drops reports whether request is a repetition that need not be sent. If it reports false, the caller must send it.
func (f *repetitionFilter) drops(request *raft.AppendEntriesRequest, failures uint64, commitTimeout time.Duration) bool {
	tells := progress{last: lastIndexOf(request), committed: request.LeaderCommitIndex, failures: failures}

	// Only requests that come from Raft's timer are dropped. When Raft repeats a request sooner, it may be waiting
	// for the response, as its own leadership transfer does, and would spin if there were none.
	byTimer := time.Since(f.askedAt) >= commitTimeout
	f.askedAt = time.Now()
	if byTimer && len(request.Entries) == 0 && tells == f.told && time.Since(f.toldAt) < repeatInterval {
		return true
	}

	f.told, f.toldAt = tells, time.Now()
	return false
}
