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
	// CommittedFile is the name of the file in the data directory that stores the lineage.
	CommittedFile = "committed"
	// writeDelay is how long after a commit the file is written. The response has been sent by then, and one write
	// covers all commits in that time.
	writeDelay = 10 * time.Millisecond
	// maxFileBytes bounds the content of the file: four numbers for each span, and the incarnation.
	maxFileBytes = (4*lineage.MaxSpans + 2) * binary.MaxVarintLen64
)

// Committed records the lineage of the entries that a node has applied, across restarts, because Raft does not store
// its commit index. A lineage has one span, a range of indexes, for each term. Committed is safe for concurrent use.
//
// Its file is never synced. If the file is outdated, damaged or missing, the node knows of fewer committed entries. But
// the file never lists an entry that a crash can remove from the log, because entries are durable before they are
// applied.
type Committed struct {
	path        string
	incarnation uint64
	log         raft.LogStore
	grown       wait.Signal  // tells Run that spans has changed
	lost        lineage.Span // see Lost

	// IsAlone reports whether the cluster has no other node. The file is then the only way to notice that the Raft log
	// has lost entries, so Add writes it before the entry is acknowledged. IsAlone may be nil, and must be set before
	// the first entry is applied.
	IsAlone func() bool

	writing chan struct{} // a lock for the next two fields: holds an element while write runs
	file    *os.File      // nil until the first write, and after one that failed
	written uint64        // the last index in the file

	mu    sync.Mutex
	spans lineage.Lineage
}

// stored is the content of CommittedFile.
type stored struct {
	incarnation uint64 // identifies a file that an older version left behind when it replaced the node
	spans       lineage.Lineage
}

func storedFields(c *cluster.Codec, s *stored) {
	c.Uint(&s.incarnation)
	lineage.Fields(c, &s.spans)
}

// OpenCommitted reads the lineage that the data directory dir has for incarnation, and checks it against log and
// newest. newest is the newest Raft snapshot, or nil.
func OpenCommitted(dir string, incarnation uint64, log raft.LogStore, newest *raft.SnapshotMeta) *Committed {
	c := &Committed{
		path: filepath.Join(dir, CommittedFile), incarnation: incarnation, log: log, grown: wait.NewSignal(),
		writing: make(chan struct{}, 1),
	}

	switch spans := ReadCommitted(dir, incarnation); {
	case containsEnd(log, newest, spans.End()):
		c.spans = spans
	case endsBefore(log, newest, spans.End()): // raft.db was rolled back or truncated
		c.lost = spans.End()
	default:
		// The file is missing, or describes a different log. If it cannot be removed, the first write replaces it.
		_ = os.Remove(c.path)
	}

	if newest != nil {
		c.Add(newest.Index, newest.Term)
	}
	return c
}

// ReadCommitted returns the lineage in the file in dir. It returns nil if the file is missing or damaged, or belongs to
// an incarnation other than incarnation. An incarnation of 0 matches any.
func ReadCommitted(dir string, incarnation uint64) lineage.Lineage {
	file, ok := readStored(filepath.Join(dir, CommittedFile))
	isOfAnother := incarnation != 0 && file.incarnation != incarnation
	if !ok || isOfAnother {
		return nil
	}
	return file.spans
}

// Lost returns the last span of the stored lineage if, when the node started, its Raft log and snapshot ended before
// that span did. The node has then lost entries that it had applied. Otherwise Lost returns the zero Span.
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

// isBefore reports whether a log whose last entry has term and index is less up to date than one that ends with span.
// This is the comparison that Raft uses in elections.
func isBefore(term, index uint64, span lineage.Span) bool {
	return cmp.Or(cmp.Compare(term, span.Term), cmp.Compare(index, span.Last)) < 0
}

// containsEnd reports whether log has the last entry of span, or the snapshot newest covers it. That can be false if
// the directory was copied while its node was running, because its files are then from different moments.
func containsEnd(log raft.LogStore, newest *raft.SnapshotMeta, span lineage.Span) bool {
	if newest != nil && span.Last <= newest.Index {
		return span.Term <= newest.Term
	}

	var entry raft.Log
	return log.GetLog(span.Last, &entry) == nil && entry.Term == span.Term
}

// readStored reads the file at path: a CRC-32, and then the content, prefixed with its length. The file is overwritten
// without being truncated, so bytes of a longer, earlier version may follow.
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

// Add records that the entry with index and term is committed, and therefore all entries before it.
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
	case index <= end.Last || term < end.Term: // already known: the log is being replayed after a restart
		return
	case term == end.Term && len(c.spans) > 0:
		c.spans[len(c.spans)-1].Last = index
	default:
		c.spans = append(c.spans, c.spanUpTo(end.Last, index, term))
		c.spans = c.spans[max(0, len(c.spans)-lineage.MaxSpans):]
	}
	c.grown.Set()
}

// spanUpTo returns the span of the entries of term that ends at index. It begins no earlier than after+1, and includes
// earlier entries only if they are still in the log.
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

// termStartTime returns the time of entry in Unix milliseconds if it is the first of its term, and otherwise 0. Raft
// appends a no-op entry when a leader is elected, and at no other time.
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
		_ = c.write() // an outdated file is harmless; see Committed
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

// write stores the lineage, if it has grown. It overwrites the file in place, because some file systems sync a file
// when it is renamed or truncated.
func (c *Committed) write() error {
	c.writing <- struct{}{}
	defer func() { <-c.writing }()

	spans := c.Lineage()
	end := spans.End()
	// Until the node has applied the lost entries again, the old file stays, so that Lost still reports them after
	// another restart.
	if end.Last == c.written || isBefore(end.Term, end.Last, c.lost) {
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
		_ = c.file.Close() // a lost write is harmless; see Committed
		c.file = nil
	}
}
