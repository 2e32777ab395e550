package legacy_test

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/stored/legacy"
	"dems/node/offline"
	"dems/node/storage"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fixtures were written by the programs of 0efb4f2; testdata/make.sh says what they hold.
var fixtures = must(zip.OpenReader("testdata/fixtures.zip"))

func fixture(name string) []byte { return must(fs.ReadFile(fixtures, name)) }

// folders names, for each data folder, where the answers of its cluster are.
var folders = map[string]string{
	"log-only": "saved", "killed": "saved", "convicted": "saved", "seed": "saved",
	"restored": "later", "compacted": "later",
}

func unpack(t *testing.T, name string) string {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, must(fs.Sub(fixtures, name))))
	return dir
}

// everything returns the names, times and contents of a folder and all in it.
func everything(t *testing.T, dir string) string {
	var all strings.Builder
	check(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		data, _ := os.ReadFile(path) // a folder has none
		fmt.Fprintln(&all, path, info.ModTime(), sha256.Sum256(data))
		return err
	}))
	return all.String()
}

// read returns the state and the city logs of a backup.
func read(t *testing.T, data []byte) (*fsm.Machine, map[string]string) {
	r := must(backup.NewReader(bytes.NewReader(data)))
	m := must(fsm.Restore(r.State(), r.Head().Cities))

	logs := map[string]string{}
	for {
		city, lines, err := r.Records()
		if errors.Is(err, io.EOF) {
			return m, logs
		}
		check(t, err)
		logs[city.String()] += string(lines)
	}
}

func execute(m *fsm.Machine, command dems.Command) dems.Result {
	session := m.Index()
	must(m.Apply(m.Index()+1, cluster.AppendEntry(nil, &cluster.Entry{
		Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe1", Session: session},
	})))
	applied := must(m.Apply(m.Index()+1, cluster.AppendEntry(nil, &cluster.Entry{
		Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: session, Number: 1, Commands: []dems.Command{command}},
	})))
	return must(cluster.DecodeResults(applied.Results))[0]
}

func user(text string) dems.UserID {
	id, _ := dems.ParseUserID(text)
	return id
}

func seminar(day string, month int) dems.EventKey {
	id, _ := dems.ParseEventID(fmt.Sprintf("%s%02d30", day, month))
	return dems.EventKey{Type: dems.Seminar, ID: id}
}

// wantWhole compares a backup with what the clients of 0efb4f2 did and saw.
func wantWhole(t *testing.T, data []byte, answers string) {
	t.Helper()
	m, logs := read(t, data)
	for _, city := range []string{"MTL", "OTW", "TOR"} {
		if want := string(fixture(answers + "/" + city + ".log")); logs[city] != want {
			t.Errorf("the log of %s is\n%swant\n%s", city, logs[city], want)
		}
	}
	for _, sentence := range []string{"of the own city", "acts for itself", "came with another request"} {
		if !strings.Contains(logs["TOR"], sentence) {
			t.Errorf("no record has %q", sentence)
		}
	}

	convicts := func(i cluster.Incident) bool { return i.Kind == cluster.ConvictionIncident && i.Node == "n3" }
	if !slices.ContainsFunc(m.Incidents(0), convicts) {
		t.Errorf("the conviction is not among %+v", m.Incidents(0))
	}

	rounds := map[string]int{"saved": 3, "later": 4}[answers]
	if events, bookings := m.Snapshot().Counts(); events != 2*rounds || bookings != 4*rounds {
		t.Errorf("%d events and %d bookings after %d rounds", events, bookings, rounds)
	}
	for round := range rounds {
		wantRound(t, m, round+1)
	}
}

func wantRound(t *testing.T, m *fsm.Machine, month int) {
	t.Helper()
	manager, removed, kept := user("TORM0001"), seminar("TORM10", month), seminar("TORE11", month)

	var order []dems.UserID
	for _, seat := range execute(m, dems.Command{Op: dems.ListBookings, By: manager, Event: kept, Limit: 9}).Seats {
		order = append(order, seat.Customer)
	}
	if fmt.Sprint(order) != "[OTWC0002 MTLC0009 TORC0001 TORC0005]" {
		t.Errorf("%s is booked by %v", kept, order)
	}

	book := func(customer string) dems.Command {
		return dems.Command{Op: dems.BookEvent, By: user(customer), Customer: user(customer), Event: removed}
	}
	for _, retry := range []struct {
		key     int // of the 14 in a round
		command dems.Command
		want    string
	}{
		{1, dems.Command{Op: dems.AddEvent, By: manager, Event: removed, Capacity: 2}, "created with capacity 2"},
		{7, book("TORC0001"), "Booked"},
		{8, book("TORC0005"), "All seats are taken"},
		{10, dems.Command{Op: dems.RemoveEvent, By: manager, Event: removed, Bookings: dems.Rebook}, "2 bookings affected"},
	} {
		retry.command.Key = fmt.Sprint("k", 14*(month-1)+retry.key)
		result := execute(m, retry.command)
		if !result.Replayed || !strings.Contains(result.Text(&retry.command), retry.want) {
			t.Errorf("the retry of %s gets %+v", retry.command.Key, result)
		}
	}
}

func TestBackups(t *testing.T) {
	for _, name := range []string{"saved", "later"} {
		data, dir := fixture(name+"/backup"), t.TempDir()
		head, size, err := backup.Verify(bytes.NewReader(data))
		if err != nil || size != int64(len(data)) {
			t.Fatalf("%s: %d of %d bytes: %v", name, size, len(data), err)
		}

		restored := must(offline.Restore(t.Context(), bytes.NewReader(data), nil, dir)).Head
		if !reflect.DeepEqual(restored, head) || storage.IsLegacy(dir) {
			t.Errorf("%s: verified %+v, restored %+v", name, head, restored)
		}

		var again bytes.Buffer
		must(offline.Recover(t.Context(), dir, 0, &again))
		wantWhole(t, again.Bytes(), name)
	}
}

func TestFolders(t *testing.T) {
	for name, answers := range folders {
		t.Run(name, func(t *testing.T) {
			dir := unpack(t, name)
			before := everything(t, dir)

			_, err := storage.Open(t.Context(), storage.Config{Dir: dir, ID: "n1", Cities: dems.DefaultCities()})
			if errors.Is(err, storage.ErrReplace) || !strings.Contains(fmt.Sprint(err), "demsd recover --data-dir") {
				t.Errorf("a node is told: %v", err)
			}

			var data bytes.Buffer
			recovered, err := offline.Recover(t.Context(), dir, 0, &data)
			check(t, err)
			if len(recovered.Notes) != 1 || recovered.Level != cluster.Level1 {
				t.Errorf("level %d, notes %q", recovered.Level, recovered.Notes)
			}
			wantWhole(t, data.Bytes(), answers)

			if everything(t, dir) != before {
				t.Error("the folder was changed")
			}
		})
	}
}

func replace(old, new string) func(string) error {
	return func(path string) error {
		return os.WriteFile(path, bytes.ReplaceAll(must(os.ReadFile(path)), []byte(old), []byte(new)), 0o600)
	}
}

func cutOff(count int64) func(string) error {
	return func(path string) error { return os.Truncate(path, must(os.Stat(path)).Size()-count) }
}

func TestDamagedFolders(t *testing.T) {
	for _, test := range []struct {
		folder, files string
		damage        func(path string) error
		refusal, note string
	}{
		{"killed", "logs/TOR.log", cutOff(500), "", "TOR.log ends or differs"},
		{"killed", "logs/TOR.log", replace("getBookingSchedule", "\x00"), "", "converted"},
		{"log-only", "logs", os.RemoveAll, "", "TOR.log is missing"},
		{"killed", "snapshots/*/meta.json", os.Remove, "", "meta.json is damaged"},
		{"killed", "logs/TOR.log", replace("TORC0001", "TORC0002"), "", "TOR.log: it is damaged"},
		{"killed", "logs/TOR.log", os.Remove, "", "TOR.log is missing"},
		{"killed", "snapshots/*/state.bin", replace("TORC", "TORX"), "state.bin is damaged", ""},
		{"killed", "snapshots", os.RemoveAll, "the snapshot before it is missing", ""},
		{"killed", "raft.db", replace("k30", "k99"), "raft.db is corrupt at index", ""},
		{"killed", "raft.db", cutOff(56 << 10), "raft.db", ""},
		{"killed", "raft.db", os.Remove, "raft.db: no such file", ""},
		{"killed", "node.json", cutOff(9), "node.json is damaged", ""},
		{"killed", "node.json", os.Remove, "node.json is missing", ""},
		{"seed", "snapshots", os.RemoveAll, "holds no data", ""},
	} {
		dir := unpack(t, test.folder)
		for _, path := range must(filepath.Glob(filepath.Join(dir, test.files))) {
			check(t, test.damage(path))
		}
		if !storage.IsLegacy(dir) {
			t.Errorf("%+v: not recognized", test)
		}

		var data bytes.Buffer
		recovered, err := offline.Recover(t.Context(), dir, 0, &data)
		switch {
		case test.refusal != "":
			named := strings.Contains(fmt.Sprint(err), test.refusal)
			if !named || errors.Is(err, storage.ErrReplace) || data.Len() > 0 {
				t.Errorf("%+v: %d bytes, %v", test, data.Len(), err)
			}
		case err != nil || !strings.Contains(fmt.Sprint(recovered.Notes), test.note):
			t.Errorf("%+v: %q, %v", test, recovered.Notes, err)
		case recovered.Head.Parts:
			lost := must(backup.Inspect(&data)).Coverage.LostLogs
			if test.folder != "killed" || fmt.Sprint(lost) != "[TOR]" || !strings.HasPrefix(test.note, "TOR.log") ||
				strings.Contains(test.note, "ends or differs") {
				t.Errorf("%+v: the backup is without the records of %v", test, lost)
			}
		default:
			wantWhole(t, data.Bytes(), "saved")
		}
	}
}

func TestStaleTailIsLeftOut(t *testing.T) {
	dir := unpack(t, "compacted")
	next := must(offline.Recover(t.Context(), dir, 0, io.Discard)).Head.ID.Index + 1

	entry := raft.Log{Index: next, Term: 1, Data: []byte("never committed")}
	entry.Extensions = legacy.EntryChecksum(entry.Index, entry.Term, byte(entry.Type), entry.Data)
	store := must(raftboltdb.NewBoltStore(filepath.Join(dir, "raft.db")))
	check(t, errors.Join(store.StoreLog(&entry), store.Close()))

	recovered, err := offline.Recover(t.Context(), dir, 0, io.Discard)
	if err != nil || !strings.Contains(fmt.Sprint(recovered.Notes), "left out") {
		t.Errorf("%q, %v", recovered.Notes, err)
	}
}

func TestDamagedBackups(t *testing.T) {
	whole := fixture("saved/backup")
	refused := func(data []byte, cause string) {
		t.Helper()
		_, _, err := backup.Verify(bytes.NewReader(data))
		if !errors.Is(err, backup.ErrDamaged) || !strings.Contains(err.Error(), cause) {
			t.Fatalf("got %v, want %q", err, cause)
		}
	}

	for at := len(whole) - 1; at >= len(legacy.BackupMagic); at -= 97 {
		flipped := bytes.Clone(whole)
		flipped[at] ^= 1
		refused(flipped, legacy.Version)
		refused(whole[:at], "truncated")
	}
	refused(append(bytes.Clone(whole), 0), "extra data after its end")

	digest := must(legacy.OpenBackup(bytes.NewReader(whole))).ID.Digest
	refused(reseal(bytes.Replace(whole, digest[:], make([]byte, len(digest)), 1)), "its header identifies it as")
	refused(reseal(bytes.Replace(whole, []byte("Booked"), []byte("Cooked"), 1)), "chain digest")
}

func seal(data []byte) []byte {
	return binary.LittleEndian.AppendUint32(bytes.Clone(data), crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
}

// reseal gives a changed backup the right checksums.
func reseal(data []byte) []byte {
	sealed, rest := []byte(legacy.BackupMagic), bytes.TrimPrefix(data, []byte(legacy.BackupMagic))
	for len(rest) > 5 && rest[0] != 4 {
		end := 5 + int(binary.LittleEndian.Uint32(rest[1:]))
		if end+4 > len(rest) {
			break
		}
		sealed, rest = append(sealed, seal(rest[:end])...), rest[end+4:]
	}

	sealed = append(sealed, 4)
	sum := sha256.Sum256(sealed)
	return append(sealed, sum[:]...)
}

func FuzzBackup(f *testing.F) {
	f.Add(fixture("saved/backup"))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, data := range [][]byte{data, reseal(data)} {
			_, _, err := backup.Verify(bytes.NewReader(data))
			if err == nil {
				wantWhole(t, data, "saved")
			} else if !errors.Is(err, backup.ErrDamaged) && !errors.Is(err, cluster.ErrNewer) {
				t.Fatal(err)
			}
		}
	})
}

func FuzzEntry(f *testing.F) {
	f.Add(append([]byte{1, byte(cluster.VerdictEntry)}, "\x02n3\x01\x02n1\x01\x07\x01a\x01b\x05"...))
	f.Fuzz(func(t *testing.T, body []byte) {
		entry, err := legacy.DecodeEntry(seal(body))
		if err != nil {
			return
		}

		again, err := cluster.DecodeEntry(cluster.AppendEntry(nil, &entry))
		if err != nil || !reflect.DeepEqual(again, entry) || entry.Verdict.Right {
			t.Fatalf("%+v becomes %+v, %v", entry, again, err)
		}
	})
}

func FuzzIncident(f *testing.F) {
	f.Add([]byte("\x09\x01\x05\x02n3\x01\x03fe1\x07\x01a\x01b\x01c"))
	f.Fuzz(func(t *testing.T, data []byte) {
		incident, err := cluster.Decode(data, "incident", legacy.IncidentFields)
		if err == nil && !bytes.Equal(cluster.Append(nil, &incident, legacy.IncidentFields), data) {
			t.Fatalf("%+v is encoded differently", incident)
		}
	})
}

func FuzzOrderedRecords(f *testing.F) {
	f.Add(fixture("killed/logs/MTL.log"))
	f.Fuzz(func(t *testing.T, file []byte) {
		records, _ := io.ReadAll(legacy.OrderedRecords(bytes.NewReader(file))) // a line may be too long
		for record := range bytes.Lines(records) {
			var found bool
			_, file, found = bytes.Cut(file, record)
			if !found || !bytes.HasSuffix(record, []byte{'\n'}) {
				t.Fatalf("%q is no later line of the file", record)
			}
		}
	})
}
