package health_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/rest"
	"dems/node"
	"dems/node/offline"
	"dems/node/storage"
	"dems/test/internal/story"
	"dems/test/testscale"
)

var damageSeeds = flag.Int("damage-seeds", testscale.Of(len(fileKinds)*len(damages), 1000),
	"how many folders TestDamagedFile damages for each size of cluster")

// fileKinds are the patterns of the files in a data folder.
var fileKinds = []string{
	"raft.db", "node.json", "topology.json", "committed", "snapshots/*/state.bin", "snapshots/*/meta.json",
	"history/*.zst", "history/city-logs.cursor", "logs/TOR.log", "failures.json", "rollback.json",
	raisedIndexKind, "logs/TOR.reads.log", "crash.txt", "restoring.json", "restored.json", "removal.json",
	raisedKind, rotatedKind, replacedKind,
}

const (
	raisedIndexKind = "history/level1/TOR.index" // like raisedKind
	raisedKind      = "history/level1/TOR.log"   // only a cluster that began at level 1 has it
	rotatedKind     = "logs/TOR.log.old"
	replacedKind    = "replaced/raft.db"
)

// damages are the kinds of damage. apply gets a file's current content and an earlier one, and returns the damaged
// content, or nil to delete the file.
var damages = []struct {
	name  string
	apply func(random *rand.Rand, data, older []byte) []byte
}{
	{"a flipped bit", func(random *rand.Rand, data, _ []byte) []byte {
		at := random.IntN(len(data))
		for data[at] == 0 { // much of raft.db is unused
			at = random.IntN(len(data))
		}
		data[at] ^= 1 << random.IntN(8)
		return data
	}},
	{"a cut end", func(random *rand.Rand, data, _ []byte) []byte {
		return data[:random.IntN(len(bytes.TrimRight(data, "\x00")))]
	}},
	{"no file", func(*rand.Rand, []byte, []byte) []byte { return nil }},
	{"an older version", func(_ *rand.Rand, _, older []byte) []byte { return older }},
}

// Each seed selects a kind of file and a kind of damage for n1. The node must either start, or fail with an error that
// has the file's name and advice, which the test follows. No acknowledged booking may be lost, except on a single node
// whose recovery has listed it as lost.
func TestDamagedFile(t *testing.T) {
	for seed := range *damageSeeds {
		for _, nodes := range []int{1, 3} {
			// Three nodes take three times as long. At the short scale, they get every damage of raft.db, and only the
			// first kind for other files. Files that come from a replacement always need three nodes.
			runsOnThree := seed%testscale.Of(len(fileKinds), 1) == 0 || seed < len(fileKinds)
			kind := fileKinds[seed%len(fileKinds)]
			needsPeers := kind == "removal.json" || kind == replacedKind
			if nodes == 1 && needsPeers || nodes == 3 && !needsPeers && !runsOnThree {
				continue
			}
			t.Run(fmt.Sprintf("nodes=%d/seed=%d", nodes, seed), func(t *testing.T) {
				var bug hang
				var transient transientFiles
				configure := func(config *node.Config) {
					bug.plant(config)
					transient.watch(config)
					if kind == rotatedKind {
						config.CityLogBytes = node.MinCityLogBytes
					}
				}
				simulateNodes(t, nodes, configure, func(h *harness) { h.damageAndRepair(seed, &bug, &transient) })
			})
		}
	}
}

func (h *harness) damageAndRepair(seed int, bug *hang, transient *transientFiles) {
	random := rand.New(rand.NewPCG(uint64(seed), 1))
	kind, damage := fileKinds[seed%len(fileKinds)], damages[seed/len(fileKinds)%len(damages)]
	if kind == raisedKind || kind == raisedIndexKind {
		h.level1Data().Write()
	}
	h.startAndSettle(h.IDs()...)
	// Create a sealed history segment.
	h.shift = -cluster.SegmentSpan
	h.write(1)
	h.sealSegment()

	// Produce two versions of the file. The first round exceeds the 20 entries after which the node takes a Raft
	// snapshot. The random sizes vary where the log ends relative to the snapshots.
	customers := h.sell(21 + random.IntN(10))
	h.createFile(kind, bug, firstVersion)
	h.stopWithFile(kind, transient)
	_, older := h.newestFile(kind)
	h.resume(kind)
	customers = append(customers, h.sell(10+random.IntN(30))...)
	// sell ends with a pause, in which the node takes any snapshot that is due. A second, small sale adds entries after it.
	customers = append(customers, h.sell(1+random.IntN(8))...)
	h.createFile(kind, bug, secondVersion)
	h.stopWithFile(kind, transient)
	h.killAll()

	path, data := h.newestFile(kind)
	h.t.Logf("%s: %s", path, damage.name)
	h.must(os.Remove(path))
	if data = damage.apply(random, data, older); data != nil {
		h.must(os.WriteFile(path, data, 0o600))
	}

	for _, id := range h.IDs()[1:] {
		h.StartNode(id)
	}
	lost := ""
	if _, err := h.TryStartNode("n1"); err != nil {
		h.t.Log(err)
		h.wantLine(err.Error(), filepath.Base(path))
		lost = h.followAdvice(err, transient.backup)
		h.StartNode("n1")
	}
	if lost != "" && kind != "raft.db" {
		h.t.Errorf("the log is whole, and yet:\n%s", lost)
	}
	h.wantCustomers(customers, lost)
}

// hang is a bug of n1. While it is set, the command with its key hangs until the node has failed.
type hang struct{ key atomic.Pointer[string] }

// plant configures a node with snapshotEvery20Entries, and gives n1 the bug.
func (b *hang) plant(config *node.Config) {
	snapshotEvery20Entries(config)
	if config.ID != "n1" {
		return
	}

	var failed context.Context
	config.Applying = func(ctx context.Context, _ uint64) { failed = ctx }
	config.Halfway = func(command *dems.Command) {
		if key := b.key.Load(); key != nil && command.Key == *key {
			<-failed.Done()
		}
	}
}

const firstVersion, secondVersion = 1, 2

// createFile makes n1 write a kind of file that it doesn't have otherwise, in its first or second version. For
// failures.json, a command with the idempotency key "hang-1" or "hang-2" hangs, and n1 exits.
func (h *harness) createFile(kind string, bug *hang, version int) {
	switch kind {
	case "rollback.json":
		note := fmt.Appendf(nil, `{"incarnation":1,"differs":%d,"committed":%d}`, version, h.Status("n1").Applied)
		h.must(os.WriteFile(filepath.Join(h.Dir("n1"), kind), note, 0o600))

	case replacedKind:
		h.replace("n1")
		h.awaitStates(allHealthy)

	case "logs/TOR.reads.log":
		by, _ := dems.ParseUserID("TORC0001")
		_, err := story.Ask(h.core, 10*time.Second, dems.Command{Op: dems.GetBookingSchedule, Time: time.Now(), By: by, Customer: by})
		h.must(err)
		time.Sleep(time.Second)

	case "failures.json":
		by, _ := dems.ParseUserID("TORM0001")
		event, _ := dems.ParseEventID("TORM120530")
		command := dems.Command{
			Op: dems.AddEvent, By: by, Event: dems.EventKey{Type: dems.Seminar, ID: event}, Capacity: 1,
			Key: fmt.Sprint("hang-", version),
		}
		bug.key.Store(&command.Key)
		defer bug.key.Store(nil)

		_, _ = story.Ask(h.core, time.Second, command) // a single node does not answer

		if version == secondVersion && len(h.IDs()) == 1 { // after two hangs, the file alone makes it refuse the command
			h.awaitBug()
			h.StartNode("n1")
		}
		h.awaitBug()
	}
}

// transientFiles captures files of n1 that exist only briefly, unless the node crashes at that moment.
type transientFiles struct {
	recordsCrashes bool
	last           atomic.Pointer[[]byte] // the content of removal.json, or of crash.txt during an entry
	backup         []byte                 // that was restored last
}

func (p *transientFiles) watch(config *node.Config) {
	if config.ID != "n1" {
		return
	}

	catch := func(name string) {
		if data, _ := os.ReadFile(filepath.Join(config.DataDir, name)); len(bytes.TrimSpace(data)) > 0 {
			p.last.Store(&data)
		}
	}
	config.Failpoint = func(string) { catch("removal.json") }
	if config.RecordCrashes = p.recordsCrashes; p.recordsCrashes {
		config.Applying = func(context.Context, uint64) { catch("crash.txt") }
	}
}

// stopWithFile leaves n1 stopped, with a kind of file that only a crash or a restoration leaves. For the files of a
// restoration, it stops all nodes, and restores each from a backup of n1. It does nothing for other kinds.
func (h *harness) stopWithFile(kind string, transient *transientFiles) {
	const report = "fatal error: stack overflow\n"
	path := filepath.Join(h.Dir("n1"), kind)
	transient.last.Store(nil)

	switch kind {
	case "crash.txt": // after one crash, the node marks each entry that it replays
		transient.recordsCrashes = true
		for tries := 0; transient.last.Load() == nil && tries < 3; tries++ { // a snapshot may leave nothing to replay
			h.write(1)
			h.kill("n1")
			h.must(os.WriteFile(path, []byte("\n"+report), 0o600))
			h.startAndSettle("n1")
		}
		h.kill("n1")
		h.must(os.WriteFile(path, append(*transient.last.Load(), report...), 0o600))

	case "removal.json":
		h.must(h.core.Replace(h.t.Context(), "n1"))
		time.Sleep(3 * time.Second)
		h.awaitStates(allHealthy)
		h.kill("n1")
		h.must(os.WriteFile(path, *transient.last.Load(), 0o600))

	case "restoring.json", "restored.json":
		h.killAll()
		var saved bytes.Buffer
		_, err := offline.Recover(h.t.Context(), h.Dir("n1"), 0, &saved)
		h.must(err)
		transient.backup = saved.Bytes()
		for _, id := range h.IDs() {
			h.restore(id, transient.backup)
		}
		h.must(os.Rename(filepath.Join(h.Dir("n1"), "restored.json"), path))
	}
}

// resume starts the nodes that createFile or stopWithFile have stopped.
func (h *harness) resume(kind string) {
	if kind == "restoring.json" {
		h.must(os.Rename(filepath.Join(h.Dir("n1"), kind), filepath.Join(h.Dir("n1"), "restored.json")))
	}

	stopped := slices.DeleteFunc(slices.Clone(h.IDs()), func(id cluster.NodeID) bool { return h.Node(id) != nil })
	if len(stopped) > 0 {
		h.startAndSettle(stopped...)
	}
	if strings.HasPrefix(kind, "restor") { // restoring.json or restored.json: a restored cluster has a new ID
		h.core = h.RestartCore("fe1")
	}
}

func (h *harness) killAll() {
	h.kill(slices.DeleteFunc(slices.Clone(h.IDs()), func(id cluster.NodeID) bool { return h.Node(id) == nil })...)
}

// restore gives a node a new folder from backup.
func (h *harness) restore(id cluster.NodeID, backup []byte) {
	h.must(os.RemoveAll(h.Dir(id)))
	_, err := offline.Restore(h.t.Context(), bytes.NewReader(backup), nil, h.Dir(id))
	h.must(err)
}

// awaitBug waits until a bug has ended n1.
func (h *harness) awaitBug() {
	select {
	case <-h.Node("n1").Done():
	case <-time.After(20 * time.Second):
		h.t.Fatal("n1 still runs")
	}
	if err := h.DropNode("n1"); !errors.Is(err, node.ErrBug) {
		h.t.Fatalf("n1 has ended with %v", err)
	}
}

// sell is like book, but returns the customers.
func (h *harness) sell(seats int) (customers []dems.UserID) {
	h.book(seats)
	for number := h.writes - uint32(seats); number < h.writes; number++ {
		customers = append(customers, dems.UserID{City: toronto, Role: dems.Customer, Number: uint16(number)})
	}
	return customers
}

// newestFile waits for a file of n1 that matches pattern, and returns the last one.
func (h *harness) newestFile(pattern string) (path string, data []byte) {
	for range 50 {
		names, err := fs.Glob(os.DirFS(h.Dir("n1")), pattern)
		h.must(err)
		if len(names) > 0 {
			path = filepath.Join(h.Dir("n1"), names[len(names)-1])
			return path, []byte(h.read(path))
		}
		time.Sleep(100 * time.Millisecond)
	}
	h.t.Fatalf("n1 has no %s", pattern)
	return "", nil
}

var (
	removalAdvice = regexp.MustCompile(`(\S+) (is damaged|does not belong).*(delete it|move that snapshot out|move the file away)`)
	formatAdvice  = regexp.MustCompile(`(\S+) has format (\d+) .* set the format back to (\d+)`)
)

// followAdvice does what n1's error at startup advises. It returns the notes on lost operations, if that was a
// recovery.
func (h *harness) followAdvice(refusal error, backup []byte) (lost string) {
	said := refusal.Error()
	// Only a node that has peers may be told to get itself replaced.
	if errors.Is(refusal, storage.ErrReplace) && strings.Contains(said, "replace") != (len(h.IDs()) == 3) {
		h.t.Fatalf("the advice does not fit %d nodes", len(h.IDs()))
	}

	switch removal, format := removalAdvice.FindStringSubmatch(said), formatAdvice.FindStringSubmatch(said); {
	case removal != nil:
		h.must(os.RemoveAll(removal[1]))
	case format != nil:
		h.must(os.WriteFile(format[1], []byte(strings.Replace(h.read(format[1]), format[2], format[3], 1)), 0o600))
	case strings.HasSuffix(said, "restore the backup again"):
		h.restore("n1", backup)
	case strings.Contains(said, "demsd recover --data-dir "):
		return h.recoverInPlace()
	case strings.HasSuffix(said, "replace this node"):
		time.Sleep(3 * time.Second) // the others elect a leader
		h.must(h.core.Replace(h.t.Context(), "n1"))
		h.must(os.RemoveAll(h.Dir("n1")))
	default:
		h.t.Fatal("it names no cure")
	}
	return ""
}

// recoverInPlace recovers and restores the folder of n1, and returns the notes on what is lost.
func (h *harness) recoverInPlace() (lost string) {
	var saved bytes.Buffer
	recovered, err := offline.Recover(h.t.Context(), h.Dir("n1"), 0, &saved)
	if obstacle, found := errors.AsType[*offline.Obstacle](err); found {
		recovered, err = offline.Recover(h.t.Context(), h.Dir("n1"), obstacle.Before, &saved)
	}
	h.must(err)

	h.restore("n1", saved.Bytes())

	for _, note := range recovered.Notes {
		if strings.HasPrefix(note, "lost: ") {
			lost += note + "\n"
		}
	}
	return lost
}

// wantCustomers checks that all customers still have their seats, except exactly those that the text lost mentions. It
// finds out by cancelling each seat. It also checks that n1 has the leader's state.
func (h *harness) wantCustomers(customers []dems.UserID, lost string) {
	h.WaitReady("n1")
	h.core = h.RestartCore("fe1")
	h.handler = rest.NewHandler(h.core, rest.Config{})
	h.write(1)

	event, _ := dems.ParseEventID("TORM110530")
	for _, customer := range customers {
		reply, err := story.Ask(h.core, 10*time.Second, dems.Command{
			Op: dems.CancelEvent, Time: time.Now(), By: customer, Customer: customer,
			Event: dems.EventKey{Type: dems.Seminar, ID: event},
		})
		h.must(err)
		if hadSeat := reply.Result.Code == dems.OK; hadSeat == strings.Contains(lost, customer.String()) {
			h.t.Fatalf("%s cancels with %v, after:\n%s", customer, reply.Result.Code, lost)
		}
	}

	leader := h.Status(h.WaitLeader())
	h.WaitApplied("n1", leader.Applied)
	if own := h.Status("n1"); own.Applied == leader.Applied && own.Digest != leader.Digest {
		h.t.Errorf("n1 has another state than %s", leader.ID)
	}
}

// n1 has lost bookings that n2 never got. Together they are a majority, and must still wait for n3.
func TestNodeWithAnOlderLogElectsNobodyWithoutItsEntries(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		customers := h.sell(2)
		path, older := h.newestFile("raft.db")
		h.kill("n2")
		customers = append(customers, h.sell(5)...)
		h.kill("n1", "n3")
		h.must(os.WriteFile(path, older, 0o600))

		for range 2 { // the node still knows after a restart
			h.startAndSettle(n1AndN2...)
			if status := h.Status("n1"); status.Leader != "" || status.Ready {
				h.t.Fatalf("%+v", status)
			}
			h.kill(n1AndN2...)
		}
		h.wantLine(h.Log.Of("n1"), "level=WARN", "raft.db has lost entries")

		h.startAndSettle(h.IDs()...)
		h.wantCustomers(customers, "")
		h.awaitStates(allHealthy)
	})
}

// Two files show how far the log once reached. Either one alone must reveal that raft.db has been rolled back.
func TestEachProofOfALossSuffices(t *testing.T) {
	for _, other := range []string{"committed", "history/city-logs.cursor"} {
		t.Run("without "+other, func(t *testing.T) {
			simulateNodes(t, 1, nil, func(h *harness) {
				h.startAndSettle("n1")
				h.write(1)
				path, older := h.newestFile("raft.db")
				h.write(1)
				if other == "committed" { // the cursor is written in the background, so wait for it
					time.Sleep(time.Second)
				}

				// Undo anything that the node writes to this file while it is being killed.
				committed, atTheAnswer := h.newestFile("committed")
				h.kill("n1")
				h.must(os.WriteFile(committed, atTheAnswer, 0o600))
				h.must(errors.Join(os.WriteFile(path, older, 0o600), os.RemoveAll(filepath.Join(h.Dir("n1"), other))))

				for range 2 { // the first attempt must not destroy the evidence
					_, err := h.TryStartNode("n1")
					h.wantLine(fmt.Sprint(err), "are missing", path, "demsd recover")
				}
			})
		})
	}
}

// Earlier versions wrote node.json without a checksum. A changed city or incarnation then shows only by comparison with
// the other files.
func TestDamagedMarkerWithoutAChecksum(t *testing.T) {
	for from, to := range map[string]string{"TOR": "TOS", `"incarnation": 1`: `"incarnation": 3`} {
		t.Run(to, func(t *testing.T) {
			simulateNodes(t, 1, nil, func(h *harness) {
				h.startAndSettle("n1")
				customers := h.sell(3)
				h.kill("n1")

				path, data := h.newestFile("node.json")
				members, _, _ := strings.Cut(string(data), ",\n  \"checksum\"")
				h.must(os.WriteFile(path, []byte(strings.Replace(members, from, to, 1)+"}"), 0o600))
				_, err := h.TryStartNode("n1")
				h.wantLine(fmt.Sprint(err), path, "is damaged")

				h.must(os.Remove(path))
				lost := h.recoverInPlace()
				h.StartNode("n1")
				h.wantCustomers(customers, "")
				h.wantNone(lost, "entries") // no log entries are reported as lost
			})
		})
	}
}

// A leftover file from a restore reappears after more seats were sold. The backup lacks those, so the advice must not
// be to restore it again.
func TestFileOfARestorationReturns(t *testing.T) {
	for name, content := range map[string]string{"restoring.json": "{}", "restored.json": "{"} {
		t.Run(name, func(t *testing.T) {
			simulateNodes(t, 1, nil, func(h *harness) {
				var transient transientFiles
				h.startAndSettle("n1")
				customers := h.sell(2)
				h.stopWithFile(name, &transient)
				h.resume(name)
				customers = append(customers, h.sell(2)...)
				h.kill("n1")
				h.must(os.WriteFile(filepath.Join(h.Dir("n1"), name), []byte(content), 0o600))

				_, err := h.TryStartNode("n1")
				h.wantLine(fmt.Sprint(err), name)
				h.followAdvice(err, transient.backup)
				h.StartNode("n1")
				h.wantCustomers(customers, "")
			})
		})
	}
}

// A recovery lists the lost operations with their outcomes from the city log, so that the operator can repeat them.
func TestLostOperationsShowTheirOutcomes(t *testing.T) {
	simulateNodes(t, 1, nil, func(h *harness) {
		h.startAndSettle("n1")
		customers := h.sell(3)
		time.Sleep(time.Second)
		h.kill("n1")

		// Damage the entry of the first booking (key-1 created the event), which loses all three. Also cut into the
		// last record of the city log, which has the outcome of the third.
		path, data := h.newestFile("raft.db")
		h.must(os.WriteFile(path, bytes.ReplaceAll(data, []byte("key-2"), []byte("key-x")), 0o600))
		path, data = h.newestFile("logs/TOR.log")
		h.must(os.Truncate(path, int64(len(data)-10)))

		lost := h.recoverInPlace()
		h.wantLine(lost, customers[0].String(), `"outcome":"booked"`)
		h.wantLine(lost, customers[1].String(), `"outcome":"booked"`)
		h.wantLine(lost, customers[2].String(), "outcome unknown")
		if count := strings.Count(lost, "lost: entry "); count != len(customers) {
			h.t.Errorf("%d operations are listed:\n%s", count, lost)
		}
	})
}

func TestOnlySnapshotOfARestoredNodeIsDamaged(t *testing.T) {
	simulateNodes(t, 1, nil, func(h *harness) {
		var transient transientFiles
		h.startAndSettle("n1")
		customers := h.sell(2)
		h.stopWithFile("restored.json", &transient)
		h.resume("restored.json")
		customers = append(customers, h.sell(2)...)
		h.kill("n1")

		path, data := h.newestFile("snapshots/*/state.bin")
		h.must(os.WriteFile(path, data[:len(data)-1], 0o600))
		_, err := offline.Recover(h.t.Context(), h.Dir("n1"), 0, io.Discard)
		h.wantLine(fmt.Sprint(err), path, "restore that into a spare directory, copy its snapshots/ into this one")

		spare := h.t.TempDir()
		_, err = offline.Restore(h.t.Context(), bytes.NewReader(transient.backup), nil, spare)
		h.must(err)
		h.must(os.CopyFS(filepath.Join(h.Dir("n1"), "snapshots"), os.DirFS(filepath.Join(spare, "snapshots"))))
		lost := h.recoverInPlace()
		h.StartNode("n1")
		h.wantCustomers(customers, lost)
		h.wantNone(lost, "entries") // no log entries are reported as lost
	})
}

// failures.json is altered so that it blames the entry of an acknowledged booking for a hang. That booking must
// survive.
func TestDamagedFailureRefusesNoOtherCommand(t *testing.T) {
	var bug hang
	simulateNodes(t, 1, bug.plant, func(h *harness) {
		h.startAndSettle("n1")
		customers := h.sell(3)
		booked := fmt.Sprint(`"index":`, h.Status("n1").Applied)
		h.createFile("failures.json", &bug, secondVersion)

		path, data := h.newestFile("failures.json")
		h.must(os.WriteFile(path, regexp.MustCompile(`"index":\d+`).ReplaceAll(data, []byte(booked)), 0o600))
		h.StartNode("n1")
		h.wantCustomers(customers, "")
	})
}

// An outdated failures.json is put back, according to which the node hasn't got past an earlier hang. Then an
// acknowledged booking hangs during the replay. The node must report stuck, and not refuse the booking. Each case
// leaves one file that proves that the node had got further.
func TestOlderFailureRefusesNoAcknowledgedCommand(t *testing.T) {
	const cursor = "history/city-logs.cursor"
	for proof, test := range map[string]struct {
		seats   int      // more than 20 cause a Raft snapshot
		without []string // the files to delete
	}{
		"a snapshot": {seats: 25, without: []string{"committed", cursor}},
		"committed":  {seats: 1, without: []string{cursor}},
		"the cursor": {seats: 1, without: []string{"committed"}},
	} {
		t.Run(proof, func(t *testing.T) {
			var bug hang
			simulateNodes(t, 1, bug.plant, func(h *harness) {
				h.sellAfterFailure(&bug, test.seats)
				for _, name := range test.without {
					h.must(os.Remove(filepath.Join(h.Dir("n1"), name)))
				}

				bug.key.Store(new(fmt.Sprint("key-", h.writes))) // the last booking
				for range 2 {                                    // after two hangs, a new command would be refused
					h.StartNode("n1")
					h.awaitBug()
				}
				h.startAndSettle("n1")
				time.Sleep(10 * time.Second)
				h.wantLine(h.states(), "stuck")
			})
		})
	}
}

func TestOlderFailureStopsNoRecovery(t *testing.T) {
	var bug hang
	simulateNodes(t, 1, bug.plant, func(h *harness) {
		h.sellAfterFailure(&bug, 1)
		_, err := offline.Recover(h.t.Context(), h.Dir("n1"), 0, io.Discard)
		h.must(err)
	})
}

// sellAfterFailure has a single node get past a hang, and sell. It kills the node, and puts the record of the hang back.
func (h *harness) sellAfterFailure(bug *hang, seats int) {
	h.startAndSettle("n1")
	h.write(1)
	h.createFile("failures.json", bug, firstVersion)
	path, older := h.newestFile("failures.json")
	h.startAndSettle("n1")
	h.sell(seats)
	h.sell(1) // comes after any snapshot that the first sale has caused, so a restart has to replay this booking
	h.kill("n1")
	h.must(os.WriteFile(path, older, 0o600))
}

// Until a node notices that its replay hangs, it must report catching_up, because demsd dev keeps waiting for such a
// node.
func TestNodeThatHangsInItsReplayIsCatchingUp(t *testing.T) {
	var bug hang
	simulateNodes(t, 1, bug.plant, func(h *harness) {
		h.startAndSettle("n1")
		h.write(1)
		h.createFile("failures.json", &bug, firstVersion)

		bug.key.Store(new("hang-1"))
		h.startAndSettle("n1")
		h.handler = rest.NewHandler(h.RestartCore("fe1"), rest.Config{})
		time.Sleep(8 * time.Second) // still within the 15 s after which it notices
		if states := h.states(); states != "down catching_up" {
			h.t.Error(states)
		}
		h.awaitBug()
	})
}

// A command is refused after its second hang, even if the node was killed in between, before it could notice a hang.
func TestKillsBetweenTwoHangsDoNotEndTheTrial(t *testing.T) {
	var bug hang
	simulateNodes(t, 1, bug.plant, func(h *harness) {
		h.startAndSettle("n1")
		customers := h.sell(3)
		h.createFile("failures.json", &bug, firstVersion)

		bug.key.Store(new("hang-1"))
		for range 2 {
			h.startAndSettle("n1")
			h.kill("n1")
		}
		h.StartNode("n1")
		h.awaitBug()
		h.StartNode("n1")
		h.wantCustomers(customers, "")
	})
}
