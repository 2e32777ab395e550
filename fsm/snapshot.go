package fsm

import (
	"hash/crc32"
	"io"
	"slices"

	"dems/cluster"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// Snapshot is the state at one index. It shares memory with the machine, copy on write, so it may be used from another
// goroutine while Apply continues. Its methods only read and may run concurrently with each other.
type Snapshot struct {
	state // nothing changes it, and its keys cannot be searched

	live *Machine // the same state with the machine's indexes; nil unless SnapshotWithIndexes took it
}

// Snapshot takes a snapshot in well under a millisecond, however large the state is. After it, the
// first change of each event and customer copies what it changes. No other method may run
// meanwhile.
func (m *Machine) Snapshot() *Snapshot {
	s := &Snapshot{state: m.state}
	s.states, s.catalogue = slices.Clone(m.states), m.catalogue.copy()
	s.customers = customerTable{Table: m.customers.Table, forgottenAt: slices.Clone(m.customers.forgottenAt)}
	s.orders = orderTable{Table: m.orders.Table}
	s.contacts = m.contacts.records()
	s.cutoffs = m.cutoffs.copy()
	s.outbox = m.outbox.copy()
	s.guestRecords = m.guestRecords.copy()
	s.keys, s.sessions.open = m.keys.copy(), slices.Clone(m.sessions.open)
	s.registry.nodes, s.registry.frontEnds = slices.Clone(m.registry.nodes), slices.Clone(m.registry.frontEnds)
	s.cluster.statuses, s.cluster.verdicts = slices.Clone(m.cluster.statuses), slices.Clone(m.cluster.verdicts)
	s.history = m.History()
	s.revocations.held = *m.revocations.held.Copy()
	m.generation++
	m.share()
	return s
}

// docs/internals/formats.md describes the snapshot format: a head, blocks of records, and a trailer.
const (
	snapshotMagic   = "DEMSSNAP"
	snapshotVersion = 2         // at level 1; it increases by one with each level
	blockBytes      = 256 << 10 // a block ends with the record that reaches this size
	maxBlockBytes   = 1 << 30
	blockHeadBytes  = 5 // kind, length
	checksumBytes   = 4
	trailerBytes    = 1 + 16 + 16 // kind, state digest, checksum of everything before
)

// SnapshotHeadBytes is how much of a snapshot LevelOfSnapshot needs.
const SnapshotHeadBytes = len(snapshotMagic) + 1

// LevelOfSnapshot returns the feature level of the snapshot that begins with head, or 0 if head is not the
// beginning of a snapshot.
func LevelOfSnapshot(head []byte) cluster.Level {
	if len(head) < SnapshotHeadBytes || string(head[:len(snapshotMagic)]) != snapshotMagic {
		return 0
	}
	return cluster.Level(max(0, int(head[len(snapshotMagic)])-snapshotVersion+1))
}

// blockKind says which records a block has. Blocks are in the order of their kinds. The trailer is not a block, and
// comes last despite its number.
type blockKind byte

const (
	headBlock blockKind = iota + 1
	cityBlock
	eventBlock // events, each followed by its bookings
	customerBlock
	sessionBlock
	batchBlock
	keyBlock
	nodeBlock
	frontEndBlock
	memberBlock
	statusBlock
	verdictBlock
	incidentBlock
	trailerKind
	revocationBlock
	topologyBlock // this and the following are of level 2
	extendedHeadBlock
	segmentBlock
	revisionBlock
	holdBlock
	waitBlock
	ownedKeyBlock
	catalogueBlock // this and the following are of level 3
	eventIndexBlock
	forgottenBlock
	codeKeysBlock
	checkInBlock
	orderBlock
	lastOrderRevisionBlock // this and the following are of level 4
	saltBlock
	refusedKeyBlock
	planBlock
	takenPlacesBlock
	failureBlock // of level 5
	typesBlock   // of level 7

	contactVersionsBlock // this and the following are of level 10
	contactBlock
	outboxSummaryBlock
	outboxRecordBlock

	proofCutoffBlock // this and the following are of level 11
	unsentOfferBlock
	guestSecretBlock
	guestMarkBlock
	blockKindCount
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// WriteTo writes the snapshot. It holds one block in memory, 16 bytes for each customer or contact and 8 for each order.
// Equal states give equal bytes. It does not compare Recompute with Digest; callers that pass a snapshot on do so
// first.
func (s *Snapshot) WriteTo(w io.Writer) (int64, error) {
	block := cluster.NewWriter(make([]byte, 0, blockBytes+blockBytes/4))
	out := &snapshotWriter{to: w, hasher: xxh3.New(), block: *block}
	out.write(append([]byte(snapshotMagic), snapshotVersion+byte(s.Level()-cluster.Level1)))
	writeBlocks(out, &s.state)
	out.closeBlock()

	digest := s.Digest()
	out.write(append([]byte{byte(trailerKind)}, digest[:]...))
	checksum := out.hasher.Sum128().Bytes()
	out.write(checksum[:])
	return out.written, out.err
}

// writeBlocks writes the records of m in the order of their kinds, and leaves out the kinds that its level lacks.
func writeBlocks(out *snapshotWriter, m *state) {
	out.writeHead(m)
	out.writeEvents(m)
	out.writeCustomers(m)
	out.writeSessions(m)

	// Keys that were stored at level 1 have no owner. Their queue sorts first, and has a kind of block of its own.
	queues := m.keys.inOrder()
	if len(queues) > 0 && queues[0].owner == nobody {
		out.writeKeys(keyBlock, nobody, &queues[0].kept)
		queues = queues[1:]
	}
	out.writeLists(m)

	if feature.Has(m.Level(), feature.BoxOffice) {
		out.writeTopologyAndHistory(m)
		out.writeRevisions(m)
		out.writeHolds(m)
		out.writeWaits(m)
	}
	for _, q := range queues {
		out.writeKeys(ownedKeyBlock, q.owner, &q.kept)
	}
	if feature.Has(m.Level(), feature.Catalogue) {
		out.writeCatalogue(m)
		out.writeForgotten(m)
	}
	if feature.Has(m.Level(), feature.Orders) {
		out.record(codeKeysBlock, func(c *cluster.Codec) { codeKeysFields(c, &m.codes) })
		out.writeCheckIns(m)
		out.writeOrders(m)
	}
	if feature.Has(m.Level(), feature.Tickets) {
		out.record(lastOrderRevisionBlock, func(c *cluster.Codec) { lastOrderRevisionFields(c, m) })
		putAll(out, saltBlock, m.codes.salts, saltFields)
		out.writeRefusedKeys(queues)
		out.writePlans(m)
		out.writeTakenPlaces(m)
	}
	putAll(out, failureBlock, m.failures, func(c *cluster.Codec, f *failure) { failureFields(c, f, m.Level()) })
	if feature.Has(m.Level(), feature.TicketTypes) {
		out.writeTypes(m)
	}
	out.writeContacts(&m.contacts)
	out.writeOutbox(&m.outbox)
	out.writeCutoffs(&m.cutoffs)
	out.writeUnsentOffers(&m.outbox)
	out.writeGuests(&m.guestRecords)
}
