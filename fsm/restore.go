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

// ErrSnapshot means that the data is not a whole and consistent snapshot of a cluster with the same
// cities.
var ErrSnapshot = errors.New("bad snapshot")

// Restore reads a snapshot that WriteTo wrote, to its end, and returns a new machine with that
// state. It checks the version, the checksums, the cities, each record, the invariants, and that
// the records have the digest that the snapshot carries. It allocates memory only for what it has
// read. The error wraps ErrSnapshot, or is the reader's. From level 2 on, a snapshot brings its
// own cities.
func Restore(r io.Reader, cities dems.Cities) (*Machine, error) {
	m, breach, err := Salvage(r, cities)
	if breach != nil {
		return nil, fmt.Errorf("restore: %w: %w", ErrSnapshot, breach)
	}
	return m, err
}

// Salvage is Restore that also returns a state which breaks an invariant, if it fits its digest. Such a state is
// not damaged: a bug has made it. It must not serve before CheckInvariants accepts it.
func Salvage(r io.Reader, cities dems.Cities) (m *Machine, breach *Breach, err error) {
	in := newSnapshotReader(r, cities)
	digest, err := in.readAll()
	if err == nil {
		err = in.checkDigest(digest)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("restore: %w", err)
	}

	m = in.machine
	breach, m.isSalvaged = errors.AsType[*Breach](m.CheckInvariants())
	return m, breach, nil
}

// snapshotReader reads a snapshot block by block into a machine.
type snapshotReader struct {
	from    io.Reader
	hasher  *xxh3.Hasher // of everything read
	payload bytes.Buffer // of the block that is being read
	machine *Machine
	take    [blockKindCount]func(*cluster.Codec) error // reads one record of a kind

	level    cluster.Level // by the version
	kind     blockKind     // of the last block
	cities   int           // read so far
	event    *event        // the last one
	bookings uint64        // of it, still to come
	number   uint64        // of its last booking

	named        uint32 // number of the first event that the next record of this kind may name
	lastCustomer *customer
	lastOwner    dems.UserID // of a key
	lastShelf    position
	nextGroup    uint64 // of departures
	lastOrder    *order
	lastTypes    typesRecord
	indexed      bool

	results resultChecker
}

func newSnapshotReader(r io.Reader, cities dems.Cities) *snapshotReader {
	m := New(cities)
	in := &snapshotReader{from: r, hasher: xxh3.New(), machine: m}
	in.take = [blockKindCount]func(*cluster.Codec) error{
		headBlock: in.takeHead, cityBlock: in.takeCity,
		eventBlock: in.takeEventOrBooking, customerBlock: in.takeCustomer,
		keyBlock: in.takeKey, batchBlock: in.takeBatch, revocationBlock: in.takeRevocation,
		topologyBlock: in.takeTopology,
		sessionBlock:  takeInto(&m.sessions.open, m.limits.sessions, sessionFields),
		nodeBlock:     takeInto(&m.registry.nodes, m.limits.registrations, registrationFields),
		frontEndBlock: takeInto(&m.registry.frontEnds, m.limits.registrations, registrationFields),
		memberBlock:   takeInto(&m.cluster.members, m.limits.registrations, memberFields),
		statusBlock:   takeInto(&m.cluster.statuses, m.limits.registrations, statusFields),
		verdictBlock:  takeInto(&m.cluster.verdicts, m.limits.registrations*m.limits.registrations, verdictFields),
		incidentBlock: takeInto(&m.cluster.incidents, m.limits.incidents, cluster.RecordedIncidentFields),

		level2HeadBlock: in.takeLevel2Head, revisionBlock: in.takeRevision,
		holdBlock: in.takeHold, waitBlock: in.takeWait, ownedKeyBlock: in.takeOwnedKey,
		segmentBlock: takeInto(&m.history.Sealed, 1<<31-1, cluster.SegmentFields),

		catalogueBlock: in.takeCatalogue, shelfBlock: in.takeShelf, departureBlock: in.takeDeparture,
		codeKeysBlock: in.takeCodeKeys, checkInBlock: in.takeCheckIn, orderBlock: in.takeOrder,

		level4HeadBlock: in.takeLevel4Head, saltBlock: takeInto(&m.codes.salts, 1<<31-1, saltFields),
		refusedKeyBlock: in.takeOwnedKey, planBlock: in.takePlan, houseBlock: in.takeHouse,
		failureBlock: takeInto(&m.failures, cluster.MaxRefusals, m.failureFields),
		typesBlock:   in.takeTypes,
	}
	return in
}

// newerError says that a snapshot has a level that this program does not know.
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

// readBlock reads the next block into payload and checks its checksum. It reads only the kind of
// the trailer.
func (in *snapshotReader) readBlock() (blockKind, error) {
	var head [blockHeadBytes]byte
	if err := in.read(head[:1]); err != nil {
		return 0, err
	}
	kind := blockKind(head[0])
	if kind == trailerKind {
		return kind, nil
	}
	if kind < headBlock || kind >= blockKindCount || kind < in.kind {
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
	// CopyN grows the buffer as data comes, so a length that is a lie costs nothing.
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
	if kind != headBlock && in.kind == 0 || kind == headBlock && in.kind != 0 {
		return bad("not one head, or not first")
	}
	if kind > cityBlock && in.cities != len(in.machine.states) {
		return bad("%d cities and not %d", in.cities, len(in.machine.states))
	}
	if kind > eventBlock && in.bookings != 0 {
		return bad("%s lacks %d bookings", in.event.key, in.bookings)
	}
	if kind > topologyBlock && !feature.Has(in.machine.Level(), feature.BoxOffice) {
		return bad("a block of kind %d at level 1", kind)
	}
	if kind >= catalogueBlock && !feature.Has(in.machine.Level(), feature.Catalogue) {
		return bad("a block of kind %d at level 2", kind)
	}
	if kind >= level4HeadBlock && !feature.Has(in.machine.Level(), feature.Tickets) {
		return bad("a block of kind %d at level 3", kind)
	}

	if kind != in.kind {
		in.kind, in.named, in.lastOwner = kind, 0, nobody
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

func (in *snapshotReader) checkDigest(digest cluster.Digest) error {
	in.machine.resum()
	return matchDigests(in.machine.Digest(), digest)
}

func matchDigests(computed, carried cluster.Digest) error {
	if computed != carried {
		return bad("its records have digest %s, but it was taken of a state with digest %s", computed, carried)
	}
	return nil
}

// resum recomputes the sums that Apply keeps up to date.
func (m *Machine) resum() {
	sums, common := m.sums(nil)
	for i := range m.states {
		m.states[i].sum, m.states[i].head, m.states[i].changed = sums[i], m.states[i].headHash(), false
	}
	m.common = common
}
