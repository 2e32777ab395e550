package rotation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems/client"
	"dems/cluster"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
	"dems/test/testscale"
)

// bucket is a Store in memory. A file whose content is nil cannot be read.
type bucket map[string][]byte

func (b bucket) List(context.Context) ([]string, error) { return slices.Sorted(maps.Keys(b)), nil }

func (b bucket) Read(_ context.Context, name string, read func(io.Reader) error) error {
	if b[name] == nil {
		return &fs.PathError{Op: "read", Path: name, Err: os.ErrDeadlineExceeded}
	}
	return read(bytes.NewReader(b[name]))
}

func (b bucket) Remove(_ context.Context, names []string) error {
	for _, name := range names {
		delete(b, name)
	}
	return nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func put(t *testing.T, store Store, name string, content []byte) {
	switch store := store.(type) {
	case bucket:
		store[name] = content
	case Directory:
		name = filepath.Join(string(store), name)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, content, 0o600)))
	}
}

// venue has a server, and copies in the layouts of both of the manual's recipes. Every sale is one entry and one log file.
type venue struct {
	Source
	t                  *testing.T
	server, ssh, cloud Vault
	machine            int // the server's subdirectory in cloud
	id                 cluster.ID
	index              uint64
	indexOf            map[string]uint64 // of each backup, by its content
}

func newVenue(t *testing.T) *venue {
	v := &venue{t: t, id: cluster.ID{1}, index: 1, indexOf: make(map[string]uint64)}
	v.server = vaultOnDisk(t)
	v.ssh = vaultOnDisk(t)
	v.cloud = Vault{Backups: bucket{}, Log: bucket{}, Warn: func(error) {}}
	return v
}

func vaultOnDisk(t *testing.T) Vault {
	return Vault{Backups: Directory(t.TempDir()), Log: Directory(t.TempDir()), Warn: func(error) {}}
}

// at calls do while the clock shows now.
func (v *venue) at(now time.Time, do func()) {
	outer := v.t
	defer func() { v.t = outer }()
	synctest.Test(outer, func(t *testing.T) {
		v.t = t
		time.Sleep(time.Until(now))
		do()
	})
}

func (v *venue) ClusterStatus(context.Context) (*client.ClusterView, error) {
	return &client.ClusterView{Status: cluster.Status{ID: v.id}}, nil
}

func (v *venue) SaveBackup(_ context.Context, to string, _ client.SaveOptions) (*client.BackupView, error) {
	return &client.BackupView{}, os.WriteFile(to, backupUpTo(v.t, v.index), 0o600)
}

// backUp runs the backup job. Its copies lack their last cutOff bytes.
func (v *venue) backUp(cutOff int) {
	r := &Rotation{Source: v, Dir: fmt.Sprint(v.server.Backups), space: func(string) space { return space{} }}
	must(v.t, r.Run(v.t.Context()))
	content, err := os.ReadFile(r.Path)
	must(v.t, err)
	v.indexOf[string(content)] = v.index

	name := filepath.Base(r.Path)
	put(v.t, v.ssh.Backups, name, content[:len(content)-cutOff])
	put(v.t, v.cloud.Backups, fmt.Sprint(v.machine, "/", name), content[:len(content)-cutOff])
}

// sell saves and copies a sale.
func (v *venue) sell() {
	v.index++
	name := path.Join(logfile.HourOf(time.Now()), logfile.Name{Cluster: v.id, First: v.index, Last: v.index}.String())
	put(v.t, v.server.Log, name, nil)
	put(v.t, v.ssh.Log, name, nil)
	put(v.t, v.cloud.Log, fmt.Sprint(v.machine, "/", name), nil)
}

func (v *venue) pruneLog() {
	must(v.t, (&Log{Dir: fmt.Sprint(v.server.Log), Backups: fmt.Sprint(v.server.Backups)}).Prune(v.id))
}

// recoverable returns the last entry that each cluster reaches with its intact backups and its log in vault.
func (v *venue) recoverable(vault Vault) map[string]uint64 {
	reached := make(map[string]uint64)
	backups, _ := vault.Backups.List(v.t.Context())
	for _, name := range backups {
		if _, id, isBackup := backupjob.ParseFileName(path.Base(name)); isBackup {
			must(v.t, vault.Backups.Read(v.t.Context(), name, func(r io.Reader) error {
				content, err := io.ReadAll(r)
				reached[id] = max(reached[id], v.indexOf[string(content)])
				return err
			}))
		}
	}

	log, _ := vault.Log.List(v.t.Context())
	for i := range log {
		log[i] = path.Base(log[i])
	}
	for _, text := range slices.Sorted(slices.Values(log)) {
		if name, _ := logfile.ParseName(text); reached[name.Cluster.String()]+1 == name.First {
			reached[name.Cluster.String()] = name.Last
		}
	}
	return reached
}

var opening = time.Date(2031, 3, 1, 0, 47, 0, 0, time.UTC)

func TestPruningNeverLosesTheLatestSaleInBulk(t *testing.T) {
	happened := make(map[string]int)
	for seed := range uint64(testscale.Of(3, 100)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { playMonths(newVenue(t), rand.New(rand.NewPCG(seed, 0)), happened) })
	}
	for _, event := range []string{"restore", "replacement", "wrong clock", "backups fail", "copies break", "backups pruned", "log pruned"} {
		if happened[event] == 0 {
			t.Errorf("%q never happened: %v", event, happened)
		}
	}
}

// playMonths plays four months in spells of up to eight days, most of which have a mishap. It counts events in happened.
func playMonths(v *venue, random *rand.Rand, happened map[string]int) {
	mishaps := []string{"none", "none", "backups fail", "backups fail", "copies break"}
	skews := []time.Duration{-400 * day, -30 * day, -3 * day, 3 * day, 30 * day, 400 * day}
	onServer, copied := make(map[string]uint64), make(map[string]uint64) // each cluster's latest sale

	for now := opening; now.Before(opening.AddDate(0, 4, 0)); {
		switch random.IntN(12) {
		case 0:
			happened["restore"]++
			v.id[0]++
			v.index -= random.Uint64N(v.index)
		case 1:
			happened["replacement"]++
			v.id[0]++
			v.index = 1
			v.machine++
			v.server = vaultOnDisk(v.t)
			clear(onServer)
		}

		mishap, skew := mishaps[random.IntN(len(mishaps))], time.Duration(0)
		happened[mishap]++
		if random.IntN(2) == 0 {
			happened["wrong clock"]++
			skew = skews[random.IntN(len(skews))]
		}
		for range 1 + random.IntN(32) {
			now = now.Add(time.Hour + time.Duration(random.Int64N(int64(5*time.Hour))))
			v.at(now.Add(skew), func() {
				switch isFirst := copied[v.id.String()] == 0; {
				case isFirst || mishap == "none":
					v.backUp(0)
				case mishap == "copies break":
					v.backUp(1)
				}
				v.sell()
			})
			onServer[v.id.String()] = v.index
			copied[v.id.String()] = v.index
		}
		v.at(now.Add(skew), v.pruneLog)
		v.expectRecoverable("the server", v.server, onServer)

		// The second machine has its own clock, whereas the server prunes the cloud.
		v.at(now, func() { v.thin(v.ssh, happened) })
		v.at(now.Add(skew), func() { v.thin(v.cloud, happened) })
		v.expectRecoverable("the second machine", v.ssh, copied)
		v.expectRecoverable("the cloud", v.cloud, copied)
	}
}

func (v *venue) thin(vault Vault, happened map[string]int) {
	done, _ := vault.Thin(v.t.Context()) // it fails if a wrong clock hides all intact backups
	happened["backups pruned"] += done.Deleted
	happened["log pruned"] += done.DeletedLog
}

func (v *venue) expectRecoverable(where string, vault Vault, want map[string]uint64) {
	v.t.Helper()
	if got := v.recoverable(vault); !maps.Equal(got, want) {
		v.t.Fatalf("%s can recover %v, want %v", where, got, want)
	}
}

func TestVaultKeepsTheDaysOfEachCluster(t *testing.T) {
	backups, whole := bucket{}, smallBackup(t)
	name := func(hour int, id byte) string {
		return backupjob.FileName(time.Date(2020, 1, 1, hour, 0, 0, 0, time.UTC), cluster.ID{id})
	}
	const lost, replacement = 1, 2
	for hour := range 5 * 24 {
		backups[name(hour, lost)] = whole
		backups[name(5*24+hour, replacement)] = whole
	}
	backups[name(23, lost)] = whole[:len(whole)-1]
	backups[name(47, lost)] = nil

	done, err := (&Vault{Backups: backups, Log: bucket{}, Warn: func(error) {}}).Thin(t.Context())
	if want := 2*(keptNewest+3) + 2; err != nil || done.Kept != want || len(backups) != want { // 3 earlier days, 2 bad files
		t.Errorf("%+v, %v, and %d are left, want %d", done, err, len(backups), want)
	}
	for _, lastIntactOfDay := range []int{22, 46, 71} {
		if backups[name(lastIntactOfDay, lost)] == nil {
			t.Errorf("the backup of hour %d is gone", lastIntactOfDay)
		}
	}
}

func TestClockThatJumpsAheadKeepsTheRecentLog(t *testing.T) {
	v := newVenue(t)
	v.at(opening, func() {
		for range 10 {
			v.backUp(0)
			v.sell()
			time.Sleep(4 * time.Hour)
		}
	})
	v.at(opening.Add(30*day), func() {
		v.sell()
		v.pruneLog()
	})
	if log, _ := v.server.Log.List(t.Context()); len(log) != 11 {
		t.Errorf("%d of 11 files are kept", len(log))
	}
}

func TestLatestBackupStaysIfTheClockWasBehind(t *testing.T) {
	v := newVenue(t)
	v.at(opening, func() {
		for range keptNewest {
			v.backUp(0)
			time.Sleep(time.Minute)
		}
	})
	v.index = 7 // without a log
	v.at(opening.Add(-time.Minute), func() { v.backUp(0) })
	v.at(opening.Add(day), func() {
		_, _, err := ThinCopies(fmt.Sprint(v.ssh.Backups), func(error) {})
		must(v.t, err)
	})
	v.expectRecoverable("the second machine", v.ssh, map[string]uint64{v.id.String(): 7})
}
