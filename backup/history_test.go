package backup_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/stored/segment"

	"pgregory.net/rapid"
)

// aged is a state of level 2 with its history: level-1 records of every city, and sealed segments.
type aged struct {
	snapshot *fsm.Snapshot
	history  cluster.History
	lines    map[dems.City][]byte
	packed   map[uint64][]byte
}

// newAged raises executedContent, and lets some customers try to book on each of several days.
func newAged(t testing.TB, segments, perDay int) *aged {
	t.Helper()
	level1 := executedContent(t)
	m, err := fsm.Restore(bytes.NewReader(level1.state), level1.head.Cities)
	if err != nil {
		t.Fatal(err)
	}

	a := &aged{lines: level1.lines, packed: map[uint64][]byte{}}
	apply := func(entry cluster.Entry) {
		applied, err := m.Apply(m.Index()+1, cluster.AppendEntry(nil, &entry))
		if err != nil || applied.Refused != "" {
			t.Fatal(err, applied.Refused)
		}
		for _, sealed := range applied.Sealed {
			a.packed[sealed.Number] = segment.Pack(sealed.Facts)
		}
	}

	when := time.UnixMilli(int64(m.Clock()))
	apply(cluster.Entry{Kind: cluster.ChangeEntry, Change: cluster.Change{
		Kind: cluster.Raise, Level: cluster.Level2, Cluster: cluster.ID{1}, Time: when,
		Sites: []cluster.Site{{Node: "n1", Phase: cluster.Joined, Address: "n1:7000"}},
	}})

	manager, _ := dems.ParseUserID("TORM0001")
	event := dems.EventKey{Type: dems.Seminar, ID: dems.EventID{
		City: manager.City, Slot: dems.Evening, Date: dems.Date{Year: 30, Month: 6, Day: 1},
	}}
	for day := range segments + 1 {
		when = when.Add(cluster.SegmentSpan)
		commands := []dems.Command{{Op: dems.AddEvent, By: manager, Event: event, Capacity: uint32(1 + day), Time: when}}
		for number := range perDay {
			user := dems.UserID{City: manager.City, Role: dems.Customer, Number: uint16(number)}
			booking := dems.Command{Op: dems.BookEvent, By: user, Customer: user, Event: event, Time: when}
			commands = append(commands, booking)
		}
		apply(cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
			Session: 7, Number: uint64(6 + day), Commands: commands,
		}})
	}

	a.snapshot = m.Snapshot()
	a.history = backup.HistoryOf(a.snapshot)
	if len(a.history.Sealed) != segments {
		t.Fatalf("%d segments", len(a.history.Sealed))
	}
	return a
}

// write returns a backup of the state with the parts that fill writes.
func (a *aged) write(t interface{ Fatal(...any) }, fill func(w *backup.Writer) error) []byte {
	var out bytes.Buffer
	w, err := backup.NewWriter(&out, backup.HeadOf(a.snapshot))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.snapshot.WriteTo(w.State()); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(fill(w), w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func (a *aged) everything(w *backup.Writer) (err error) {
	for _, log := range backup.Level1Logs(&a.history) {
		err = errors.Join(err, w.Level1(log, source(a.lines[log.City], nil)))
	}
	for _, sealed := range a.history.Sealed {
		err = errors.Join(err, w.Segment(sealed.Number, a.packed[sealed.Number]))
	}
	return err
}

// source yields lines one by one, and then an error unless that is nil.
func source(lines []byte, failure error) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for line := range bytes.Lines(lines) {
			if !yield(line, nil) {
				return
			}
		}
		if failure != nil {
			yield(nil, failure)
		}
	}
}

// extract returns the history that a reader delivers.
func extract(data []byte) (*aged, backup.Coverage, error) {
	contents, err := backup.Inspect(bytes.NewReader(data))
	if err != nil {
		return nil, backup.Coverage{}, err
	}
	r, err := backup.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, backup.Coverage{}, err
	}

	got := &aged{history: contents.History, lines: map[dems.City][]byte{}, packed: map[uint64][]byte{}}
	coverage, err := r.History(&contents.History, func(part *backup.Part) error {
		switch {
		case part.Packed != nil:
			got.packed[part.Segment.Number] = bytes.Clone(part.Packed)
		case part.Void:
			delete(got.lines, part.City)
		default:
			got.lines[part.City] = append(got.lines[part.City], part.Lines...)
		}
		return nil
	})
	return got, coverage, err
}

// TestAnyPartMayBeMissing writes logs from sources that fail in every way, and any set of segments.
func TestAnyPartMayBeMissing(t *testing.T) {
	a := newAged(t, 5, 2)
	rapid.Check(t, func(t *rapid.T) {
		want := &aged{lines: map[dems.City][]byte{}, packed: map[uint64][]byte{}}
		var lost []dems.City
		var lastMissing uint64

		data := a.write(t, func(w *backup.Writer) (err error) {
			for _, log := range backup.Level1Logs(&a.history) {
				if offerLog(t, w, log, a.lines[log.City]) {
					want.lines[log.City] = a.lines[log.City]
				} else {
					lost = append(lost, log.City)
				}
			}

			for _, sealed := range a.history.Sealed {
				switch rapid.SampledFrom([]string{"held", "held", "named", "skipped"}).Draw(t, "segment") {
				case "held":
					want.packed[sealed.Number] = a.packed[sealed.Number]
					err = errors.Join(err, w.Segment(sealed.Number, a.packed[sealed.Number]))
				case "named":
					lastMissing, err = sealed.Number, errors.Join(err, w.Segment(sealed.Number, nil))
				default:
					lastMissing = sealed.Number
				}
			}
			return err
		})

		got, coverage, err := extract(data)
		if err != nil || fmt.Sprint(got.lines, got.packed) != fmt.Sprint(want.lines, want.packed) {
			t.Fatalf("other parts: %v", err)
		}

		held := uint64(len(want.packed))
		all := append(slices.Clone(a.history.Sealed), a.history.Open)
		expected := backup.Coverage{
			Segments: held, Missing: 5 - held, LostLogs: lost, After: a.history.Floor, Oldest: all[lastMissing].Began,
		}
		if lastMissing > 0 {
			expected.KeepFrom, expected.Stranded = lastMissing+1, held-(5-lastMissing)
			expected.After = all[lastMissing-1].LastChange
		}
		if fmt.Sprint(coverage) != fmt.Sprint(expected) || coverage.IsWhole() != (coverage.Lack() == "") {
			t.Fatalf("%+v, want %+v", coverage, expected)
		}
	})
}

// offerLog offers a log from up to three sources, and reports whether one was right.
func offerLog(t *rapid.T, w *backup.Writer, log fsm.CityLog, lines []byte) bool {
	first, _, _ := bytes.Cut(lines, []byte("\n"))
	sources := map[string]iter.Seq2[[]byte, error]{
		"right":    source(lines, nil),
		"longer":   source(append(bytes.Clone(lines), "{}\n"...), io.ErrClosedPipe),
		"empty":    source(nil, nil),
		"short":    source(lines[:len(first)+1], nil),
		"torn":     source(lines[:len(lines)-1], nil),
		"altered":  source(bytes.Replace(lines, []byte("seq"), []byte("SEQ"), 1), nil),
		"breaking": source(lines[:len(first)+1], io.ErrClosedPipe),
	}

	kinds := rapid.SampledFrom([]string{"right", "longer", "empty", "short", "torn", "altered", "breaking"})
	for _, kind := range rapid.SliceOfN(kinds, 0, 3).Draw(t, "sources") {
		err := w.Level1(log, sources[kind])
		if isRight := kind == "right" || kind == "longer"; isRight && err == nil {
			return true
		} else if isRight || !errors.Is(err, backup.ErrSource) {
			t.Fatalf("%s: %v", kind, err)
		}
	}
	return false
}

// TestWrongPartsAreFound concerns backups whose checksum is right.
func TestWrongPartsAreFound(t *testing.T) {
	a := newAged(t, 3, 2)
	log := backup.Level1Logs(&a.history)[0]
	other := func(city dems.City) func(*backup.Writer) error {
		line := []byte("{}\n")
		return func(w *backup.Writer) error {
			return w.Level1(fsm.CityLog{City: city, Records: 1, Chain: fsm.ChainRecord(cluster.Digest{}, line)},
				source(line, nil))
		}
	}

	for name, fill := range map[string]func(w *backup.Writer) error{
		"another's bytes": func(w *backup.Writer) error { return w.Segment(1, a.packed[2]) },
		"no zstd":         func(w *backup.Writer) error { return w.Segment(1, []byte("facts")) },
		"twice":           func(w *backup.Writer) error { return errors.Join(a.everything(w), w.Segment(3, nil)) },
		"descending":      func(w *backup.Writer) error { return errors.Join(w.Segment(2, nil), w.Segment(1, nil)) },
		"the open one":    func(w *backup.Writer) error { return w.Segment(4, segment.Pack(a.history.Tail)) },
		"other records":   other(log.City),
		"another city":    other(dems.City{'V', 'A', 'N'}),
		"a log twice": func(w *backup.Writer) error {
			return errors.Join(w.Level1(log, source(a.lines[log.City], nil)), a.everything(w))
		},
	} {
		if _, _, err := backup.Verify(bytes.NewReader(a.write(t, fill))); !errors.Is(err, backup.ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestDamagedPartsAreFound(t *testing.T) {
	a := newAged(t, 2, 1)
	data := a.write(t, a.everything)
	parts := len(a.write(t, func(*backup.Writer) error { return nil })) - 33 // the end and the checksum

	for at := parts; at < len(data); at += 1 + min(at-parts, len(data)-at)/12 {
		flipped := bytes.Clone(data)
		flipped[at] ^= 1 << (at % 8)
		for how, damaged := range map[string][]byte{"flipped": flipped, "cut": data[:at]} {
			if _, _, err := backup.Verify(bytes.NewReader(damaged)); !errors.Is(err, backup.ErrDamaged) {
				t.Fatalf("%s at %d: %v", how, at, err)
			}
		}
	}
}

// TestRecordsOfLevel2 reads as programs do that know no parts.
func TestRecordsOfLevel2(t *testing.T) {
	a := newAged(t, 2, 1)
	got, err := read(bytes.NewReader(a.write(t, a.everything)))
	if err != nil || fmt.Sprint(got.lines) != fmt.Sprint(a.lines) {
		t.Errorf("other records: %v", err)
	}

	log := backup.Level1Logs(&a.history)[0]
	_, err = read(bytes.NewReader(a.write(t, func(w *backup.Writer) error {
		_ = w.Level1(log, source(bytes.ToUpper(a.lines[log.City]), nil))
		return a.everything(w)
	})))
	if err == nil || !strings.Contains(err.Error(), "takes back") {
		t.Errorf("with records that do not count: %v", err)
	}
}

// TestFormatOfParts pins the format that docs/internals/formats.md describes.
func TestFormatOfParts(t *testing.T) {
	c := newContent([]byte("state"))
	c.head.Cities, _ = dems.ParseCities("TOR=Toronto")
	c.addLog(dems.City{'T', 'O', 'R'}, "{}\n")
	c.head.Parts = true

	var out bytes.Buffer
	w, _ := backup.NewWriter(&out, c.head)
	_, _ = w.State().Write(c.state)
	_ = w.Level1(c.head.Logs[0], source(nil, nil))
	_ = w.Level1(c.head.Logs[0], source([]byte("{}\n"), nil))
	if err := errors.Join(w.Segment(7, nil), w.Segment(8, []byte("z")), w.Close()); err != nil {
		t.Fatal(err)
	}

	want := strings.ReplaceAll("7374617465 00000000 02544f5200000000 01544f52030000007b7d0a "+
		"03070000000000000000000000 030800000000000000010000007a 00", " ", "")
	got := fmt.Sprintf("%x", out.Bytes()[:out.Len()-32])
	if !strings.HasPrefix(out.String(), "DEMSBACK\x03") || !strings.HasSuffix(got, want) {
		t.Error(got)
	}
}

// FuzzHistory looks for parts that make a reader panic, or that it delivers although they are not the
// state's.
func FuzzHistory(f *testing.F) {
	a := newAged(f, 3, 1)
	bare := a.write(f, func(*backup.Writer) error { return nil })
	start := bare[:len(bare)-33]
	for _, whole := range [][]byte{bare, a.write(f, a.everything)} {
		f.Add(whole[len(start):])
	}

	f.Fuzz(func(t *testing.T, parts []byte) {
		got, _, err := extract(fixChecksum(slices.Concat(start, parts)))
		if err != nil {
			if !errors.Is(err, backup.ErrDamaged) {
				t.Fatalf("an error of another kind: %v", err)
			}
			return
		}

		for city, lines := range got.lines {
			if len(lines) > 0 && !bytes.Equal(lines, a.lines[city]) {
				t.Errorf("other records of %s", city)
			}
		}
		for number, packed := range got.packed {
			described, _ := a.history.Segment(number)
			if _, err := segment.Unpack(packed, described); err != nil {
				t.Error(err)
			}
		}
	})
}

// BenchmarkInspect reports the heap that is in use while the last segment is read.
func BenchmarkInspect(b *testing.B) {
	for _, segments := range []int{20, 200} {
		b.Run(fmt.Sprint(segments, " segments"), func(b *testing.B) {
			a := newAged(b, segments, 1000)
			data := a.write(b, a.everything)
			b.SetBytes(int64(len(data)))

			var before, during runtime.MemStats
			for b.Loop() {
				runtime.GC()
				runtime.ReadMemStats(&before)
				r, _ := backup.NewReader(bytes.NewReader(data))
				_, err := r.History(&a.history, func(part *backup.Part) error {
					if part.Segment.Number == uint64(segments) {
						runtime.GC()
						runtime.ReadMemStats(&during)
					}
					return nil
				})
				if err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(during.HeapAlloc)-float64(before.HeapAlloc), "heap-bytes")
		})
	}
}

func TestFormatOfLaterChanges(t *testing.T) {
	c := newContent([]byte("state"))
	c.head.Cities, _ = dems.ParseCities("TOR=Toronto")
	c.addLog(dems.City{'T', 'O', 'R'}, "{}\n")
	c.head.Parts = true
	c.head.Later.Revocations = []cluster.Revocation{{Subject: "a", Before: time.UnixMilli(1).UTC()}}
	c.head.Later.Contacts = []uint64{7}

	var out bytes.Buffer
	w, _ := backup.NewWriter(&out, c.head)
	_, _ = w.State().Write(c.state)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}

	want := strings.ReplaceAll("07000000 01 0161 01 00 01 07 05000000 7374617465 00000000 00", " ", "")
	got := fmt.Sprintf("%x", out.Bytes()[:out.Len()-32])
	if !strings.HasPrefix(out.String(), "DEMSBACK\x04") || !strings.HasSuffix(got, want) {
		t.Error(got)
	}
	if r, err := backup.NewReader(&out); err != nil || !reflect.DeepEqual(r.Head().Later, c.head.Later) {
		t.Errorf("the list is not read back: %v", err)
	}
}
