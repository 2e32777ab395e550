package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// snapshotReader reads a snapshot block by block into a machine. The files restore_*.go have its methods for the records:
//
//   - A take method reads one record, and puts it into the machine.
//   - A read method decodes one record, and makes the checks that ReadOutline shares with Restore. It exists for the
//     records that ReadOutline does not keep.
//
// A malformed record reads as zeros, which may fail a check with a misleading error. So takeBlock reports the codec's
// error in preference to that of the take method.
type snapshotReader struct {
	from    io.Reader
	hasher  *xxh3.Hasher // of everything read
	payload bytes.Buffer // of the block that is being read
	machine *Machine
	take    [blockKindCount]func(*cluster.Codec) error // reads one record of a kind

	level    cluster.Level // derived from the snapshot's format version
	kind     blockKind     // of the last block
	cities   int           // read so far
	event    *event        // the last one
	bookings uint64        // of it, still to come
	number   uint64        // of its last booking

	named          uint32 // number of the event at which nextEvent continues its search
	lastCustomer   *customer
	lastOwner      dems.UserID // of a key
	lastEventIndex position
	nextGroup      uint64 // of forgottenAt
	lastOrder      *order
	lastTypes      typesRecord
	lastContact    uint64 // its revision
	indexed        bool

	results resultChecker
}

func newSnapshotReader(r io.Reader, cities dems.Cities) *snapshotReader {
	m := New(cities)
	in := &snapshotReader{from: r, hasher: xxh3.New(), machine: m}
	failureAtLevel := func(c *cluster.Codec, f *failure) { failureFields(c, f, in.level) }
	in.take = [blockKindCount]func(*cluster.Codec) error{
		headBlock:              in.takeHead,
		cityBlock:              in.takeCity,
		eventBlock:             in.takeEventOrBooking,
		customerBlock:          in.takeCustomer,
		sessionBlock:           takeInto(&m.sessions.open, m.limits.sessions, sessionFields),
		batchBlock:             in.takeBatch,
		keyBlock:               in.takeKey,
		nodeBlock:              takeInto(&m.registry.nodes, m.limits.registrations, registrationFields),
		frontEndBlock:          takeInto(&m.registry.frontEnds, m.limits.registrations, registrationFields),
		memberBlock:            takeInto(&m.cluster.members, m.limits.registrations, memberFields),
		statusBlock:            takeInto(&m.cluster.statuses, m.limits.registrations, statusFields),
		verdictBlock:           takeInto(&m.cluster.verdicts, m.limits.registrations*m.limits.registrations, verdictFields),
		incidentBlock:          takeInto(&m.cluster.incidents, m.limits.incidents, cluster.RecordedIncidentFields),
		revocationBlock:        in.takeRevocation,
		topologyBlock:          in.takeTopology,
		extendedHeadBlock:      in.takeExtendedHead,
		segmentBlock:           takeInto(&m.history.Sealed, 1<<31-1, cluster.SegmentFields),
		revisionBlock:          in.takeRevision,
		holdBlock:              in.takeHold,
		waitBlock:              in.takeWait,
		ownedKeyBlock:          in.takeKey,
		catalogueBlock:         in.takeCatalogue,
		eventIndexBlock:        in.takeEventIndex,
		forgottenBlock:         in.takeForgotten,
		codeKeysBlock:          in.takeCodeKeys,
		checkInBlock:           in.takeCheckIn,
		orderBlock:             in.takeOrder,
		lastOrderRevisionBlock: in.takeLastOrderRevision,
		saltBlock:              takeInto(&m.codes.salts, 1<<31-1, saltFields),
		refusedKeyBlock:        in.takeKey,
		planBlock:              in.takePlan,
		takenPlacesBlock:       in.takeTakenPlaces,
		failureBlock:           takeInto(&m.failures, cluster.MaxRefusals, failureAtLevel),
		typesBlock:             in.takeTypes,
		contactVersionsBlock:   in.takeContactVersions,
		contactBlock:           in.takeContact,
		outboxSummaryBlock:     in.takeOutboxSummary,
		outboxRecordBlock:      in.takeOutboxRecord,
		proofCutoffBlock:       in.takeCutoff,
		unsentOfferBlock:       in.takeUnsentOffer,
		guestSecretBlock:       in.takeGuestSecret,
		guestMarkBlock:         in.takeGuestMark,
	}
	return in
}

// newerError says that a snapshot has a level that this binary does not know.
type newerError struct{ level cluster.Level }

func (e newerError) Error() string {
	return fmt.Sprintf("the snapshot is of level %d: %v", e.level, cluster.ErrNewer)
}

func (e newerError) Unwrap() []error { return []error{ErrSnapshot, cluster.ErrNewer} }

func bad(format string, arguments ...any) error {
	return fmt.Errorf("%w: %s", ErrSnapshot, fmt.Sprintf(format, arguments...))
}

// readAll reads everything and returns the digest that the snapshot carries.
func (in *snapshotReader) readAll() (cluster.Digest, error) {
	head := make([]byte, len(snapshotMagic)+1)
	if err := in.read(head); err != nil {
		return cluster.Digest{}, err
	}
	if string(head[:len(snapshotMagic)]) != snapshotMagic {
		return cluster.Digest{}, bad("this is no snapshot")
	}
	in.level = LevelOfSnapshot(head)
	if in.level > cluster.MaxLevel {
		return cluster.Digest{}, newerError{in.level}
	}
	if version := head[len(snapshotMagic)]; in.level == 0 {
		return cluster.Digest{}, bad("it has version %d, and this program reads version %d", version, snapshotVersion)
	}
	for {
		kind, err := in.readBlock()
		if err != nil {
			return cluster.Digest{}, err
		}
		if kind == trailerKind {
			digest, err := in.readTrailer()
			if err != nil {
				return cluster.Digest{}, err
			}
			in.machine.customers.counts = seatCountsOf(&in.machine.customers, nil)
			return digest, in.index()
		}
		if err := in.takeBlock(kind); err != nil {
			return cluster.Digest{}, err
		}
	}
}

func (in *snapshotReader) read(data []byte) error {
	if _, err := io.ReadFull(in.from, data); err != nil {
		return truncated(err)
	}
	_, _ = in.hasher.Write(data) // never fails
	return nil
}

func truncated(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return bad("it is truncated")
	}
	return fmt.Errorf("read snapshot: %w", err)
}

// readBlock reads the next block into payload and checks its checksum. If the trailer comes next, it reads only its
// first byte, and returns trailerKind.
func (in *snapshotReader) readBlock() (blockKind, error) {
	var head [blockHeadBytes]byte
	if err := in.read(head[:1]); err != nil {
		return 0, err
	}
	kind := blockKind(head[0])
	if kind == trailerKind {
		return kind, nil
	}
	if kind >= blockKindCount || in.take[kind] == nil || kind < in.kind {
		return 0, bad("a block of kind %d after one of kind %d", kind, in.kind)
	}
	if err := in.read(head[1:]); err != nil {
		return 0, err
	}
	length := int64(binary.LittleEndian.Uint32(head[1:]))
	if length == 0 || length > maxBlockBytes {
		return 0, bad("a block of %d bytes", length)
	}
	in.payload.Reset()
	// CopyN grows the buffer as data arrives, so a corrupt length cannot cause a large allocation.
	if _, err := io.CopyN(&in.payload, in.from, length); err != nil {
		return 0, truncated(err)
	}
	_, _ = in.hasher.Write(in.payload.Bytes())
	var checksum [checksumBytes]byte
	if err := in.read(checksum[:]); err != nil {
		return 0, err
	}
	computed := crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, in.payload.Bytes())
	if computed != binary.LittleEndian.Uint32(checksum[:]) {
		return 0, bad("a block of kind %d has a wrong checksum", kind)
	}
	return kind, nil
}

func (in *snapshotReader) takeBlock(kind blockKind) error {
	if isFirstBlock := in.kind == 0; isFirstBlock != (kind == headBlock) {
		return bad("not one head, or not first")
	}
	if kind > cityBlock && in.cities != len(in.machine.states) {
		return bad("%d cities and not %d", in.cities, len(in.machine.states))
	}
	if kind > eventBlock && in.bookings != 0 {
		return bad("%s lacks %d bookings", in.event.key, in.bookings)
	}
	// The machine is at level 1 until the topology block has been read, so that block is exempt.
	if kind > topologyBlock && !feature.Has(in.machine.Level(), feature.BoxOffice) {
		return bad("a block of kind %d at level 1", kind)
	}
	if kind >= catalogueBlock && !feature.Has(in.machine.Level(), feature.Catalogue) {
		return bad("a block of kind %d at level 2", kind)
	}
	if kind >= lastOrderRevisionBlock && !feature.Has(in.machine.Level(), feature.Tickets) {
		return bad("a block of kind %d at level 3", kind)
	}

	if kind != in.kind {
		// Each kind goes through the events, or the owners of keys, from the beginning.
		in.kind = kind
		in.named = 0
		in.lastOwner = nobody
	}
	c := cluster.NewReader(in.payload.Bytes())
	for len(c.Data()) > 0 {
		err := in.take[kind](c)
		if failure := c.Err(); failure != nil {
			return bad("a block of kind %d: %v", kind, failure)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readTrailer checks the end of the file and returns the digest that the snapshot carries.
func (in *snapshotReader) readTrailer() (digest cluster.Digest, err error) {
	var checksum cluster.Digest
	if err := in.read(digest[:]); err != nil {
		return digest, err
	}
	computed := cluster.Digest(in.hasher.Sum128().Bytes())
	if err := in.read(checksum[:]); err != nil {
		return digest, err
	}
	if computed != checksum {
		return digest, bad("wrong checksum")
	}
	if count, err := io.ReadFull(in.from, make([]byte, 1)); count != 0 {
		return digest, bad("trailing data")
	} else if !errors.Is(err, io.EOF) {
		return digest, fmt.Errorf("read snapshot: %w", err)
	}
	if in.kind == 0 || in.cities != len(in.machine.states) || in.bookings != 0 || in.level != in.machine.Level() {
		return digest, bad("records are missing")
	}
	return digest, nil
}
