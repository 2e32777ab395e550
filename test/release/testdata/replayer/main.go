// Command replayer applies recorded logs to the state machine, and prints everything that nodes compare or store.
// TestSameStateMachine builds it with the source of a release and with the current source.
//
// Usage:
//
//	replayer HIGHEST-LEVEL LOG...
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// snapshotEvery is the number of entries between two snapshots.
const snapshotEvery = 100

// recordedEntry is one line of a log file, as the recorder writes it.
type recordedEntry struct {
	Index    uint64
	Data     []byte
	Refusal  cluster.Refusal
	Appended time.Time
	Members  []cluster.Member
}

var out = bufio.NewWriter(os.Stdout)

func main() {
	highest, err := strconv.Atoi(os.Args[1])
	must(err)

	for _, path := range os.Args[2:] {
		entries := readLog(path)
		for level := cluster.Level1; level <= cluster.Level(highest); level++ {
			r := replay{name: fmt.Sprintf("%s/from-level-%d", filepath.Base(path), level), machine: fsm.New(dems.DefaultCities())}
			r.run(level, entries)
		}
	}
	must(out.Flush())
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func readLog(path string) (entries []recordedEntry) {
	data, err := os.ReadFile(path)
	must(err)
	for line := range bytes.Lines(data) {
		var entry recordedEntry
		must(json.Unmarshal(line, &entry))
		entries = append(entries, entry)
	}
	return entries
}

// replay applies one log to one machine.
type replay struct {
	name    string
	machine *fsm.Machine
}

// print writes one line, which begins with the log, the index and the current level.
func (r *replay) print(format string, arguments ...any) {
	fmt.Fprintf(out, "%s %d: level %d: ", r.name, r.machine.Index(), max(1, r.machine.Level()))
	fmt.Fprintf(out, format+"\n", arguments...)
}

// run raises the machine to level, and applies the entries. Most logs were written for one level; beginning at the others
// takes the same entries through the rules of those levels.
func (r *replay) run(level cluster.Level, entries []recordedEntry) {
	if level > cluster.Level1 {
		raise := cluster.Change{Kind: cluster.Raise, Level: level, Cluster: cluster.ID{1}, Secret: [16]byte{1}}
		r.apply(recordedEntry{Data: cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: raise})})
	}

	for i, entry := range entries {
		if !r.apply(entry) {
			return
		}
		if i%snapshotEvery == snapshotEvery-1 || i == len(entries)-1 {
			r.readAll()
			r.restart()
		}
	}
}

// apply applies one entry, and reports whether the machine can continue. Some logs end with an entry that it cannot apply.
func (r *replay) apply(recorded recordedEntry) bool {
	index := recorded.Index + 1 // index 1 is for the raise
	if recorded.Data == nil {
		applied, err := r.machine.ApplyConfiguration(index, recorded.Appended, recorded.Members)
		return r.printApplied("configuration", applied, err)
	}

	data := recorded.Data
	entry, err := cluster.DecodeEntry(data)
	if err == nil && entry.Kind == cluster.RestoreEntry {
		// The entry has to identify this state, which differs from the recorded one by its level and its indexes.
		entry.Backup = r.machine.BackupID()
		data = cluster.AppendEntry(nil, &entry)
	}

	var applied fsm.Applied
	if refusal := recorded.Refusal; refusal.Index != 0 && refusal.Index == recorded.Index {
		refusal.Index = index
		applied, err = r.machine.ApplyRefusing(refusal, data)
	} else {
		applied, err = r.machine.Apply(index, data)
	}
	if !r.printApplied(fmt.Sprint("entry of kind ", uint8(entry.Kind)), applied, err) {
		return false
	}

	r.printOperations(entry.Batch.Commands, applied.Results)
	return true
}

func (r *replay) printApplied(what string, applied fsm.Applied, err error) bool {
	if err != nil {
		r.print("%s fails", what) // the text of the error is not replicated
		return false
	}

	r.print("%s: refused %q, results %s, state %s, facts %s, topology %d", what, applied.Refused,
		applied.ResultDigest, applied.StateDigest, cluster.DigestOf(applied.Facts), applied.Topology)
	for _, record := range applied.Records {
		r.print("city log: %s %d %s", record.City, record.Number, cluster.DigestOf(record.Line))
	}
	for _, incident := range applied.Incidents {
		r.print("incident %s: %#v", incident.Kind, incident)
	}
	for _, sealed := range applied.Sealed {
		r.print("sealed segment: %d with %d facts, %s", sealed.Number, sealed.Records, sealed.Digest)
	}
	if due, found := r.machine.NextDue(); found {
		r.print("next due: %s", due.UTC().Format(time.RFC3339Nano))
	}
	return true
}

// printOperations prints which commands have succeeded. It then reads what the last of them has touched, because few
// reads are in the log.
func (r *replay) printOperations(commands []dems.Command, encoded []byte) {
	if len(encoded) == 0 {
		return
	}

	results, err := cluster.DecodeResults(encoded)
	must(err)
	last := -1
	for i, result := range results {
		if result.Code == dems.OK {
			r.print("operation %s: %s", commands[i].Op, result.Outcome)
			last = i
		}
		if result.Code == dems.MalformedRequest && commands[i].Op.Valid() && !commands[i].Op.Mutates() {
			r.read(commands[i]) // from level 10 on, a batch rejects all reads
		}
	}
	switch {
	case last < 0:
	case commands[last].Op.IsInternal():
		r.readGuests(commands[last].Customer)
	default:
		r.readAbout(&commands[last])
	}
}

// readAbout asks the reads that concern the event, the customer and the ticket of command.
func (r *replay) readAbout(command *dems.Command) {
	event, customer := command.Event, command.Customer
	if items := command.OrderItems(); len(items) > 0 {
		event = items[0].Event
	}
	manager := dems.UserID{City: event.ID.City, Role: dems.Manager}

	for _, read := range []dems.Command{
		{Op: dems.GetEvent, By: manager, Event: event},
		{Op: dems.ListBookings, By: manager, Event: event, Limit: 20},
		{Op: dems.ListWaitlist, By: manager, Event: event, Limit: 20},
		{Op: dems.PreviewRemoval, By: manager, Event: event, Bookings: dems.Rebook},
		{Op: dems.GetBooking, By: customer, Customer: customer, Event: event},
		{Op: dems.GetBookingSchedule, By: customer, Customer: customer},
		{Op: dems.GetTicket, By: command.By, Party: dems.Party{Ticket: command.Ticket}},
	} {
		r.read(read)
	}
}

func (r *replay) read(read dems.Command) {
	answer := r.machine.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: read})
	results, err := cluster.DecodeResults(answer.Result)
	must(err)
	if results[0].Code == dems.OK {
		r.printAnswer(fmt.Sprint("operation ", read.Op), answer)
	} else {
		r.printAnswer(fmt.Sprint("rejected ", read.Op), answer)
	}
}

// readGuests reads the outbox, and looks for the contact of customer in every way.
func (r *replay) readGuests(customer dems.UserID) {
	find := func(what string, search cluster.ContactSearch) []cluster.Contact {
		answer := r.machine.Query(&cluster.Query{Kind: cluster.ContactQuery, Contacts: &search})
		found, err := cluster.DecodeFoundContacts(answer.Result)
		must(err)
		r.printFound(what, len(found.Contacts), answer)
		return found.Contacts
	}
	for _, contact := range find("contact", cluster.ContactSearch{Customers: []dems.UserID{customer}}) {
		find("account", cluster.ContactSearch{Address: contact.Address})
		find("contact by name", cluster.ContactSearch{Text: contact.Name})
	}
	find("prunable contact", cluster.ContactSearch{Before: dems.Date{Year: 99, Month: 1, Day: 1}})

	answer := r.machine.Query(&cluster.Query{Kind: cluster.OutboxQuery, Outbox: &cluster.OutboxSearch{Limit: dems.MaxPage}})
	outbox, err := cluster.DecodeOutboxView(answer.Result)
	must(err)
	r.printFound("unsent mail", len(outbox.Records), answer)
}

// printFound prints an answer with count elements. It marks an empty one, which doesn't show that the logs cover what.
func (r *replay) printFound(what string, count int, answer cluster.Answer) {
	if count == 0 {
		what = "no " + what
	}
	r.printAnswer(what, answer)
}

func (r *replay) printAnswer(what string, answer cluster.Answer) {
	r.print("%s: version %d, %s", what, answer.Version, cluster.DigestOf(answer.Result))
}

// readAll prints the answers that depend on the whole state.
func (r *replay) readAll() {
	for _, kind := range []cluster.QueryKind{
		cluster.RegistryQuery, cluster.IncidentsQuery, cluster.RevocationsQuery, cluster.CatalogueQuery,
	} {
		r.printAnswer(fmt.Sprint("query of kind ", uint8(kind)), r.machine.Query(&cluster.Query{Kind: kind}))
	}

	picture := r.machine.Picture()
	r.printAnswer("events", picture.Browse(&dems.Browse{Limit: dems.MaxPage}))
	for _, city := range r.machine.Cities() {
		var lines []byte
		for line := range picture.Export(city.City) {
			lines = line.AppendJSON(lines)
		}
		r.print("export: %s %s", city.City, cluster.DigestOf(lines))
	}
}

// restart continues with a machine that is restored from a snapshot.
func (r *replay) restart() {
	var snapshot bytes.Buffer
	_, err := r.machine.Snapshot().WriteTo(&snapshot)
	must(err)
	r.print("snapshot: %d bytes, %s", snapshot.Len(), cluster.DigestOf(snapshot.Bytes()))

	outline, err := fsm.ReadOutline(bytes.NewReader(snapshot.Bytes()), r.machine.Cities())
	must(err)
	events, bookings := outline.Counts()
	r.print("outline: %s, %d events, %d bookings", outline.BackupID(), events, bookings)

	r.machine, err = fsm.Restore(&snapshot, r.machine.Cities())
	must(err)
	r.print("restored: %s", r.machine.Recompute())
}
