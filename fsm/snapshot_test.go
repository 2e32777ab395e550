package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"dems"
	"dems/cluster"

	"github.com/zeebo/xxh3"

	"dems/test/race"
)

func snapshotBytes(t testing.TB, s *Snapshot) []byte {
	t.Helper()
	var out bytes.Buffer
	count, err := s.WriteTo(&out)
	if err != nil || count != int64(out.Len()) {
		t.Fatalf("write %d of %d bytes: %v", count, out.Len(), err)
	}
	expectOutline(t, out.Bytes(), s.Cities())
	return out.Bytes()
}

func restoredFrom(t testing.TB, m *Machine) *Machine {
	t.Helper()
	restored, err := Restore(bytes.NewReader(snapshotBytes(t, m.Snapshot())), m.Cities())
	if err != nil {
		t.Fatal(err)
	}
	return restored
}

// smallMachine returns a machine with every kind of record of level 1. Tests that damage it rely on this order:
//
//   - cities: MTL, OTW, TOR
//   - types: conference, seminar, tradeshow
//   - members and statuses: n1 (convicted), n2 (rejoining as incarnation 4, a nonvoter), n3 and n4 (correct)
//   - verdicts: n3 finds n1 right, n1 finds n3 wrong, n1 finds n4 wrong
//   - bookings: 1 (TORC0001) and 2 (MTLC0001) at seminar/TORM100519, 3 and 4 at other events
func smallMachine(t testing.TB) *Machine {
	h := newHarness(t)
	h.registerNode(node("n1", 1))
	h.registerNode(node("n2", 3))
	h.registerFrontEnd("fe2", 99)
	h.configure("n1 n2.3 n3 n4")
	h.findWrong("n1", "n2")
	h.findWrong("n3", "n2")
	h.findWrong("n4", "n2")
	h.configure("n1 n3 n4")
	h.configure("n1 n2.4? n3 n4")
	h.findWrong("n1", "n4")
	h.findWrong("n1", "n3")
	h.report(cluster.LeaderChangeIncident)
	h.replace("n1", automatically)
	h.findRight("n3", "n1")
	h.do(
		withKey(add("TORM0001", "seminar", "TORM100519", 3), "k1"), add("TORM0001", "seminar", "TORA100519", 1),
		add("TORM0001", "conference", "TORM100519", 2), add("OTWM0001", "tradeshow", "OTWE311299", 1),
		withKey(book("TORC0001", "seminar", "TORM100519"), "k1"), book("MTLC0001", "seminar", "TORM100519"),
		book("MTLC0001", "conference", "TORM100519"), book("OTWC9999", "tradeshow", "OTWE311299"), book("OTWC0002", "seminar", "TORA100519"),
	)
	h.do(cancel("OTWC0002", "seminar", "TORA100519"), withKey(book("TORC0009", "tradeshow", "MTLM010100"), "k2"))
	h.revoke("MTLC0001", upToNow)
	h.revoke("node/n4", day)
	return h.machine
}

func TestSnapshotOfSmallAndEmptyMachines(t *testing.T) {
	for name, m := range map[string]*Machine{"empty": New(dems.DefaultCities()), "small": smallMachine(t), "no cities": New(nil)} {
		data := snapshotBytes(t, m.Snapshot())
		if again := snapshotBytes(t, m.Snapshot()); !bytes.Equal(again, data) {
			t.Errorf("%s: two snapshots of one state differ", name)
		}
		for how, reader := range map[string]io.Reader{
			"at once": bytes.NewReader(data), "bytewise": iotest.OneByteReader(bytes.NewReader(data)), "early end": iotest.DataErrReader(bytes.NewReader(data)),
		} {
			restored, err := Restore(reader, m.Cities())
			if err != nil {
				t.Fatalf("%s, %s: %v", name, how, err)
			}
			if restored.Digest() != m.Digest() || restored.Recompute() != m.Digest() || restored.Index() != m.Index() {
				t.Errorf("%s, %s: another digest or index", name, how)
			}
			for i := range m.states {
				if restored.states[i].sum != m.states[i].sum {
					t.Errorf("%s, %s: another digest of %s", name, how, m.states[i].city)
				}
			}
			if again := snapshotBytes(t, restored.Snapshot()); !bytes.Equal(again, data) {
				t.Errorf("%s, %s: the restored machine has another snapshot", name, how)
			}
		}
	}
}

// TestSnapshotWithManyBlocks crosses block boundaries within the bookings of one event and within
// every other kind.
func TestSnapshotWithManyBlocks(t *testing.T) {
	m, w := New(dems.DefaultCities()), newWorkload(withKeys)
	w.fill(t, m, 40_000/race.Slowdown)
	data := snapshotBytes(t, m.Snapshot())
	if len(data) < 4*blockBytes/race.Slowdown {
		t.Fatalf("only %d bytes", len(data))
	}
	restored, err := Restore(bytes.NewReader(data), m.Cities())
	if err != nil {
		t.Fatal(err)
	}
	for range 3 { // and the restored machine goes on like the first
		index, entry := w.next(cluster.MaxBatchCommands)
		if first, second := mustApply(t, m, index, entry), mustApply(t, restored, index, entry); first.StateDigest != second.StateDigest || first.ResultDigest != second.ResultDigest {
			t.Fatalf("at %d they differ", index)
		}
	}
}

// TestSnapshotWhileApplying writes snapshots from other goroutines while the machine goes on; the
// race detector watches.
func TestSnapshotWhileApplying(t *testing.T) {
	m, w := New(dems.DefaultCities()), newWorkload(withKeys)
	w.fill(t, m, 10_000/race.Slowdown)
	results := make(chan error)
	const snapshots = 5
	for range snapshots {
		s, digest := m.Snapshot(), m.Digest()
		go func() {
			var out bytes.Buffer
			if _, err := s.WriteTo(&out); err != nil {
				results <- err
				return
			}
			restored, err := Restore(&out, m.Cities())
			if err == nil && (restored.Digest() != digest || s.Recompute() != digest) {
				err = fmt.Errorf("digest %s, restored %s, recomputed %s", digest, restored.Digest(), s.Recompute())
			}
			results <- err
		}()
		for range 10 {
			index, entry := w.next(100)
			mustApply(t, m, index, entry)
		}
	}
	for range snapshots {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
	if m.Recompute() != m.Digest() {
		t.Error("the machine itself was damaged")
	}
}

func TestRestoreRefusesOtherCities(t *testing.T) {
	data := snapshotBytes(t, smallMachine(t).Snapshot())
	for _, text := range []string{"TOR=Toronto", "MTL=Montreal,OTW=Ottawa,TOR=Tokyo", "MTL=Montreal,OTW=Ottawa,TOR=Toronto,VAN=Vancouver"} {
		cities, err := dems.ParseCities(text)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Restore(bytes.NewReader(data), cities); !errors.Is(err, ErrSnapshot) || !strings.Contains(err.Error(), "cities") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestRestoreRefusesTruncatedAndLonger(t *testing.T) {
	cities := dems.DefaultCities()
	data := snapshotBytes(t, smallMachine(t).Snapshot())
	for length := range data {
		if _, err := Restore(bytes.NewReader(data[:length]), cities); !errors.Is(err, ErrSnapshot) {
			t.Fatalf("the first %d of %d bytes: %v", length, len(data), err)
		}
	}
	if _, err := Restore(bytes.NewReader(append(slices.Clone(data), 0)), cities); !errors.Is(err, ErrSnapshot) {
		t.Errorf("one byte more: %v", err)
	}
}

func TestRestoreRefusesEveryFlippedBitInBulk(t *testing.T) {
	data := snapshotBytes(t, smallMachine(t).Snapshot())
	for at := range data {
		for bit := range 8 {
			damaged := slices.Clone(data)
			damaged[at] ^= 1 << bit
			if _, err := Restore(bytes.NewReader(damaged), dems.DefaultCities()); !errors.Is(err, ErrSnapshot) {
				t.Fatalf("byte %d, bit %d: %v", at, bit, err)
			}
		}
	}
}

// TestRestoreRefusesDamageWithRightChecksumsInBulk changes every byte of every kind of record and makes the checksums
// right again, so that the checks of the records, of the invariants and of the digest have to find it. It fails if a
// stored field escapes all three.
func TestRestoreRefusesDamageWithRightChecksumsInBulk(t *testing.T) {
	for i, m := range machinesOfEachKind(t) {
		data := snapshotBytes(t, m.Snapshot())
		for at := len(snapshotMagic) + 1; at < len(data)-trailerChecksumBytes; at++ {
			for _, change := range []byte{1, 2 << (at % 6), 0x80, 0xff} { // the lowest bit, a middle one, the highest, and all
				damaged := slices.Clone(data)
				damaged[at] ^= change
				if !fixChecksums(damaged) || bytes.Equal(damaged, data) {
					continue // it is no sequence of blocks any more, or only a checksum was changed
				}
				if _, err := Restore(bytes.NewReader(damaged), m.Cities()); !errors.Is(err, ErrSnapshot) {
					t.Fatalf("machine %d, byte %d ^ %x: got %v, want %v", i, at, change, err, ErrSnapshot)
				}
			}
		}
	}
}

// trailerChecksumBytes is the size of the checksum with which a snapshot ends.
const trailerChecksumBytes = 16

// fixChecksums makes the checksums of a snapshot right. It returns false if the blocks do not end where
// they should.
func fixChecksums(data []byte) bool {
	at := len(snapshotMagic) + 1 // after the version byte
	for {
		if at >= len(data) {
			return false
		}
		if data[at] == byte(trailerKind) {
			break
		}
		if at+blockHeadBytes > len(data) {
			return false
		}
		end := uint64(at) + blockHeadBytes + uint64(binary.LittleEndian.Uint32(data[at+1:]))
		if end+checksumBytes > uint64(len(data)) {
			return false
		}
		binary.LittleEndian.PutUint32(data[end:], crc32.Checksum(data[at:end], castagnoli))
		at = int(end) + checksumBytes
	}
	if at+trailerBytes != len(data) {
		return false
	}
	checksumAt := len(data) - trailerChecksumBytes
	checksum := xxh3.Hash128(data[:checksumAt]).Bytes()
	copy(data[checksumAt:], checksum[:])
	return true
}

// TestRestoreRefusesOtherVersions changes the format version of a level-1 snapshot, which is 2. Versions 0 and 1 are
// unsupported. Versions 3 to 12 belong to levels 2 to 11, which need more records, and 13 is unknown.
func TestRestoreRefusesOtherVersions(t *testing.T) {
	for version, want := range map[byte]string{
		0: "version 0, and", 1: "version 1, and", 3: "records are missing", 4: "records are missing", 5: "records are missing",
		6: "records are missing", 7: "records are missing", 8: "records are missing", 9: "records are missing",
		10: "records are missing", 11: "records are missing", 12: "records are missing", 13: "a newer version",
	} {
		data := snapshotBytes(t, New(dems.DefaultCities()).Snapshot())
		data[len(snapshotMagic)] = version
		if !fixChecksums(data) {
			t.Fatal("no snapshot any more")
		}
		if _, err := Restore(bytes.NewReader(data), dems.DefaultCities()); !errors.Is(err, ErrSnapshot) || !strings.Contains(err.Error(), want) {
			t.Errorf("version %d: %v", version, err)
		}
	}
}

// TestRestoreAllocatesNoMoreThanItReads announces a block of a gibibyte that does not follow.
func TestRestoreAllocatesNoMoreThanItReads(t *testing.T) {
	data := append([]byte(snapshotMagic), snapshotVersion, byte(headBlock))
	data = binary.LittleEndian.AppendUint32(data, maxBlockBytes)
	data = append(data, "and that is all"...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := Restore(bytes.NewReader(data), dems.DefaultCities()); !errors.Is(err, ErrSnapshot) {
		t.Error(err)
	}
	runtime.ReadMemStats(&after)
	if taken := after.TotalAlloc - before.TotalAlloc; taken > 4<<20 { // far below a gibibyte, with room for parallel tests
		t.Errorf("%d bytes for %d", taken, len(data))
	}
}

func TestReadAndWriteErrorsArePassedOn(t *testing.T) {
	s := smallMachine(t).Snapshot()
	data := snapshotBytes(t, s)
	broken := errors.New("broken")
	// The error comes at the start, in the magic, after the version, in a block's head, in its records, in the
	// trailer's digest, in its checksum, and at the end.
	for _, length := range []int{0, 5, 9, 12, 40, len(data) - 20, len(data) - 5, len(data)} {
		reader := io.MultiReader(bytes.NewReader(data[:length]), iotest.ErrReader(broken))
		if _, err := Restore(reader, dems.DefaultCities()); !errors.Is(err, broken) || errors.Is(err, ErrSnapshot) {
			t.Errorf("read error after %d bytes: %v", length, err)
		}
		if length == len(data) {
			break
		}
		count, err := s.WriteTo(&limitedWriter{left: length, err: broken})
		if !errors.Is(err, broken) || count != int64(length) {
			t.Errorf("write error after %d bytes: %d written, %v", length, count, err)
		}
	}
}

// limitedWriter accepts left bytes, and then fails with err.
type limitedWriter struct {
	left int
	err  error
}

func (w *limitedWriter) Write(data []byte) (int, error) {
	if len(data) <= w.left {
		w.left -= len(data)
		return len(data), nil
	}
	count := w.left
	w.left = 0
	return count, w.err
}

// TestSnapshotCostIsConstant shows that Snapshot allocates nothing that grows with the bookings.
func TestSnapshotCostIsConstant(t *testing.T) {
	allocations := func(bookings int) float64 {
		m, w := New(dems.DefaultCities()), newWorkload(withoutKeys)
		w.fill(t, m, bookings)
		return testing.AllocsPerRun(5, func() { m.Snapshot() })
	}
	if small, large := allocations(100), allocations(20_000/race.Slowdown); large > small {
		t.Errorf("%g allocations with few bookings, %g with many", small, large)
	}
}

func TestLogs(t *testing.T) {
	m := smallMachine(t)
	for i, log := range m.Logs() {
		records, chain := m.CityLog(m.Cities()[i].City)
		if log != (CityLog{m.Cities()[i].City, records, chain}) || records == 0 {
			t.Errorf("%+v, want %d records and %s", log, records, chain)
		}
	}
}

// TestRestoreRefusesMissingRecords writes snapshots without some of the records, or with some of
// them twice, whose checksums are right.
func TestRestoreRefusesMissingRecords(t *testing.T) {
	m := &smallMachine(t).state
	writers := map[string]func(*snapshotWriter){
		"everything": func(o *snapshotWriter) {
			o.writeEvents(m)
			o.writeCustomers(m)
		},
		"without customers": func(o *snapshotWriter) { o.writeEvents(m) },
		"without events":    func(o *snapshotWriter) { o.writeCustomers(m) },
		"customers twice": func(o *snapshotWriter) {
			o.writeEvents(m)
			o.writeCustomers(m)
			o.writeCustomers(m)
		},
	}
	for name, write := range writers {
		var out bytes.Buffer
		o := &snapshotWriter{to: &out, hasher: newSnapshotReader(nil, nil).hasher}
		o.write(append([]byte(snapshotMagic), snapshotVersion))
		o.writeHead(m)
		write(o)
		o.writeSessions(m)
		eachKey(&m.keys, func(record keyRecord) bool {
			o.record(keyBlock, func(c *cluster.Codec) { c.Fixed(record.whole) })
			return true
		})
		o.writeLists(m)
		o.closeBlock()
		digest := m.Digest()
		o.write(append([]byte{byte(trailerKind)}, digest[:]...))
		checksum := o.hasher.Sum128().Bytes()
		o.write(checksum[:])
		if _, err := Restore(&out, m.Cities()); (name == "everything") != (err == nil) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
