package rollback

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/internal/program/condition"
	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

const (
	// CommittedFile has the lineage of a data folder.
	CommittedFile = "committed"
	// writeDelay is how long after a commit the file is written. The answer has left by then, and one
	// write covers all commits of that time.
	writeDelay = 10 * time.Millisecond
	// maxFileBytes bounds the content of the file: four numbers for each span, and the incarnation.
	maxFileBytes = (4*lineage.MaxSpans + 2) * binary.MaxVarintLen64
)

// Committed is the lineage of the entries that a node has applied, also before its start. Raft stores no
// commit index. It is safe for concurrent use.
//
// Its file is never synced. A file that is old, torn or lost says less, but nothing wrong: an entry is
// durable before it is applied.
type Committed struct {
	path        string
	incarnation uint64
	log         raft.LogStore
	grown       wait.Signal
	lost        lineage.Span // see Lost

	// IsAlone reports whether no other node has the log. The file is then the only proof of a loss, and is written
	// before an entry is acknowledged. It may be nil, and is set before the first entry is applied.
	IsAlone func() bool

	writing chan struct{} // full while the fields below are used
	file    *os.File      // nil until the first write, and after one that failed
	written uint64        // the last index in the file

	mu    sync.Mutex
	spans lineage.Lineage
}

// stored is the content of CommittedFile.
type stored struct {
	incarnation uint64 // an older program leaves the file behind when it empties the folder
	spans       lineage.Lineage
}

func storedFields(c *cluster.Codec, s *stored) {
	c.Uint(&s.incarnation)
	lineage.Fields(c, &s.spans)
}

// OpenCommitted returns what a data folder knows to be committed. Newest is its newest snapshot, or nil.
func OpenCommitted(dir string, incarnation uint64, log raft.LogStore, newest *raft.SnapshotMeta) *Committed {
	c := &Committed{
		path: filepath.Join(dir, CommittedFile), incarnation: incarnation, log: log, grown: wait.NewSignal(),
		writing: make(chan struct{}, 1),
	}

	switch spans := ReadCommitted(dir, incarnation); {
	case containsEnd(log, newest, spans.End()):
		c.spans = spans
	case endsBefore(log, newest, spans.End()):
		c.lost = spans.End()
	default:
		_ = os.Remove(c.path) // if it stays, the first write replaces it
	}

	if newest != nil {
		c.Add(newest.Index, newest.Term)
	}
	return c
}

// ReadCommitted returns what the file in dir says of an incarnation, or of any if that is 0. It returns nil if the
// file is missing or damaged.
func ReadCommitted(dir string, incarnation uint64) lineage.Lineage {
	file, ok := readStored(filepath.Join(dir, CommittedFile))
	isOfAnother := incarnation != 0 && file.incarnation != incarnation
	if !ok || isOfAnother {
		return nil
	}
	return file.spans
}

// Lost returns the span of the last applied entry if the folder lacked that entry at the start, and else the zero one.
func (c *Committed) Lost() lineage.Span { return c.lost }

// endsBefore reports whether log and the newest snapshot both end before span does.
func endsBefore(log raft.LogStore, newest *raft.SnapshotMeta, span lineage.Span) bool {
	if newest != nil && !isBefore(newest.Term, newest.Index, span) {
		return false
	}

	var entry raft.Log
	if last, err := log.LastIndex(); err == nil {
		_ = log.GetLog(last, &entry) // an empty log ends before everything
	}
	return isBefore(entry.Term, entry.Index, span)
}

// isBefore compares the end of a log with that of span, as Raft compares those of a candidate and a voter.
func isBefore(term, index uint64, span lineage.Span) bool {
	return cmp.Or(cmp.Compare(term, span.Term), cmp.Compare(index, span.Last)) < 0
}

// containsEnd reports whether a folder has the last entry of a span. The files of a folder that was copied
// while its node ran are of different moments.
func containsEnd(log raft.LogStore, newest *raft.SnapshotMeta, span lineage.Span) bool {
	if newest != nil && span.Last <= newest.Index {
		return span.Term <= newest.Term
	}

	var entry raft.Log
	return log.GetLog(span.Last, &entry) == nil && entry.Term == span.Term
}

// readStored reads the file: a CRC-32, the content with its length, and the rest of a longer earlier one.
func readStored(path string) (file stored, ok bool) {
	data, err := os.ReadFile(path)
	if err != nil {
		return stored{}, false
	}

	var sum [4]byte
	var content []byte
	reader := cluster.NewReader(data)
	reader.Fixed(sum[:])
	reader.Bytes(&content, maxFileBytes)
	if reader.Err() != nil || binary.LittleEndian.Uint32(sum[:]) != crc32.ChecksumIEEE(content) {
		return stored{}, false
	}

	file, err = cluster.Decode(content, CommittedFile, storedFields)
	return file, err == nil
}

// Add notes that an entry is committed, and so are all before it.
func (c *Committed) Add(index, term uint64) {
	c.extend(index, term)
	if c.IsAlone != nil && c.IsAlone() {
		_ = c.write() // Run tries again, and reports a failure
	}
}

func (c *Committed) extend(index, term uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch end := c.spans.End(); {
	case index <= end.Last || term < end.Term: // the log is applied again after a start
		return
	case term == end.Term && len(c.spans) > 0:
		c.spans[len(c.spans)-1].Last = index
	default:
		c.spans = append(c.spans, c.spanUpTo(end.Last, index, term))
		c.spans = c.spans[max(0, len(c.spans)-lineage.MaxSpans):]
	}
	c.grown.Set()
}

// spanUpTo returns the span that ends with an entry, as far back as the log has it after another index.
func (c *Committed) spanUpTo(after, index, term uint64) lineage.Span {
	var entry raft.Log
	isOfTerm := func(at uint64) bool { return c.log.GetLog(at, &entry) == nil && entry.Term == term }
	earlier := sort.Search(int(index-after-1), func(i int) bool { return isOfTerm(after + 1 + uint64(i)) })
	first := after + 1 + uint64(earlier)

	span := lineage.Span{Term: term, First: first, Last: index}
	if isOfTerm(first) {
		span.Began = termStartTime(&entry)
	}
	return span
}

// termStartTime returns the time of an entry that begins a term, and 0 for every other one. Raft appends an
// empty entry when it has elected a leader, and at no other time.
func termStartTime(entry *raft.Log) uint64 {
	if entry.Type != raft.LogNoop {
		return 0
	}
	return uint64(max(0, entry.AppendedAt.UnixMilli()))
}

// End returns the span of the last committed entry, or the zero one.
func (c *Committed) End() lineage.Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.spans.End()
}

// Lineage returns all spans.
func (c *Committed) Lineage() lineage.Lineage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.spans)
}

// Run writes the file after commits, until ended is closed.
func (c *Committed) Run(ended <-chan struct{}, logger *slog.Logger) {
	defer func() {
		_ = c.write() // an old file says nothing wrong
		c.close()
	}()

	var failure condition.Condition
	for {
		select {
		case <-ended:
			return
		case <-c.grown:
		}

		select {
		case <-ended:
		case <-time.After(writeDelay):
		}

		if err := c.write(); err != nil {
			failure.Report(logger, slog.LevelWarn, "this node cannot record which entries are committed", "error", err)
		} else {
			failure.Clear(logger, "this node can record which entries are committed again")
		}
	}
}

// write overwrites the file in place. Some file systems sync a file that is renamed or truncated.
func (c *Committed) write() error {
	c.writing <- struct{}{}
	defer func() { <-c.writing }()

	spans := c.Lineage()
	end := spans.End()
	if end.Last == c.written || isBefore(end.Term, end.Last, c.lost) { // the proof of a loss has to outlast a restart
		return nil
	}

	content := cluster.Append(nil, &stored{c.incarnation, spans}, storedFields)
	writer := cluster.NewWriter(binary.LittleEndian.AppendUint32(nil, crc32.ChecksumIEEE(content)))
	writer.Bytes(&content, maxFileBytes)

	if c.file == nil {
		file, err := os.OpenFile(c.path, os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		c.file = file
	}

	_, err := c.file.WriteAt(writer.Data(), 0)
	if err != nil {
		c.close()
		return err
	}
	c.written = end.Last
	return nil
}

// close closes the file, if it is open.
func (c *Committed) close() {
	if c.file != nil {
		_ = c.file.Close() // a file that is lost says nothing wrong
		c.file = nil
	}
}
