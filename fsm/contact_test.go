package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// maxLevelScenario returns a scenario at the highest level.
func maxLevelScenario(t testing.TB) scenario {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	raise := raiseWithMembers(cluster.MaxLevel, "n1 n2 n3")
	raise.Secret = [16]byte{1}
	h.mustChange(raise)
	h.stamped = true
	return scenario{h}
}

// contactMachine returns a machine with an account, a contact without an address, and two erased accounts.
func contactMachine(t *testing.T) *Machine {
	s := maxLevelScenario(t)
	s.ok(putAccount("ann", "Zoe@example.org"), putName("bob", "Bob"), putAccount("cat", "cat@example.org"), erasure("cat"))
	s.ok(putAccount("dan", "dan@example.org"), erasure("dan"))
	return s.machine
}

// contactCommand returns a command for the customer TORC:name, from a manager or a front end as op requires.
func contactCommand(op dems.Op, name string, change cluster.ContactChange) dems.Command {
	change.Address = cmp.Or(change.Address, strings.ToLower(change.Email))
	command := dems.Command{Op: op, Customer: user("TORC:" + name), Payload: new(cluster.Append(nil, &change, cluster.ContactChangeFields))}
	if op == dems.PutContact || op == dems.EraseContact {
		command.By = user(testManager)
	}
	return command
}

func putName(customer, name string) dems.Command {
	return contactCommand(dems.PutContact, customer, cluster.ContactChange{Name: name})
}

// putAccount returns a command that stores a contact who can sign in. The name is always Zoë Côté.
func putAccount(customer, email string) dems.Command {
	return contactCommand(dems.PutContact, customer, cluster.ContactChange{Name: "Zoë Côté", Email: email, SignIn: true})
}

func erasure(customer string) dems.Command {
	return contactCommand(dems.EraseContact, customer, cluster.ContactChange{})
}

// contactIDs returns the customers that search finds, without their prefix.
func (s scenario) contactIDs(search cluster.ContactSearch) (names []string) {
	found, _ := s.machine.findContacts(&search)
	for _, c := range found.Contacts {
		names = append(names, c.Customer.Name)
	}
	return names
}

func (s scenario) contactOf(customer string) cluster.Contact {
	c, _ := s.machine.contacts.find(user("TORC:" + customer))
	return c.view()
}

func TestContactIsFoundAsPeopleTypeIt(t *testing.T) {
	searches := map[string][]string{
		"Zoë Côté":             {"cote", "CÔTÉ, Zoe", "Co\u0302te\u0301", "Z. Côt", "ｃｏｔｅ"},
		"Rene\u0301e O’Brien":  {"renée", "o'brien", "obrien"},
		"Søren Łukasz Weiß":    {"soren", "LUKASZ", "weiss", "WEIẞ"},
		"Nguyễn Thị Đào":       {"dao nguyen"},
		"Jean-Luc Işık İnan":   {"jean luc", "luc-jean", "ISIK inan"},
		"Νίκος Παπαδόπουλος":   {"ΝΙΚΟΣ", "παπαδοπουλος"},
		"Пётр Чайковский":      {"петр", "ЧАЙКОВ"},
		"أَحْمَد علي":          {"احمد", "علی"},
		"דָּוִד בן־גוריון":     {"דוד", "גוריון בן"},
		"山田 太郎":                {"山田", "山田太郎", "太郎\u3000山田"},
		"김민준":                  {"민준 김", "\u1100\u1175\u11b7"},
		"\u095b\u094bया शर्मा": {"जोया", "शर्मा"},
		"राम":                  {"राम"},
		"रमा":                  {"रमा"}, // its vowel sign makes it another name
	}
	s, names := maxLevelScenario(t), slices.Sorted(maps.Keys(searches))
	for i, name := range names {
		s.want(dems.OK, putName(fmt.Sprint(i), name))
	}

	for i, name := range names {
		for _, text := range append(searches[name], name) {
			if got := s.contactIDs(cluster.ContactSearch{Text: text}); !slices.Equal(got, []string{fmt.Sprint(i)}) {
				t.Errorf("%q finds the contacts %v, want only %d, which is %s", text, got, i, name)
			}
		}
	}
	s.wantText(s.contactIDs(cluster.ContactSearch{Text: "' - ."}), "[]") // punctuation alone finds nobody
}

func TestWholeNameIsFoundAmongManyThatContainIt(t *testing.T) {
	s := maxLevelScenario(t)
	var others []dems.Command
	for i := 300; i > 0; i-- {
		others = append(others, putName(fmt.Sprint(i), fmt.Sprintf("Alice %03d", i)))
	}
	s.do(append(others, putName("wei", "Wei Li"))...)

	found := s.contactIDs(cluster.ContactSearch{Text: "li"})
	// Every "Alice" contains "li". The list is cut at MaxFoundContacts, and has the whole-word match first, followed by
	// Alice 001 and Alice 002.
	s.wantText(fmt.Sprint(len(found), found[:3]), "100 [wei 1 2]")
}

func TestFullNameIsFoundAmongManyWithItsSurname(t *testing.T) {
	// A search for each name also matches the other one, which enough contacts have to fill the result.
	for name, other := range map[string]string{
		"William Williams": "Ann Williams", // one word contains the other
		"Li Li":            "An Li",
		"Tom A. Lee":       "Ann Tom Lee",
		"Tom B. Lee":       "Bob Tomson Leeds",
	} {
		s := maxLevelScenario(t)
		var others []dems.Command
		for i := range dems.MaxFoundContacts {
			others = append(others, putName(fmt.Sprint(i), other))
		}
		s.do(append(others, putName("wanted", name))...)

		found := s.contactIDs(cluster.ContactSearch{Text: name})
		if at := slices.Index(found, "wanted"); at != 0 || len(found) != dems.MaxFoundContacts {
			t.Errorf("%s has the index %d among %d contacts, want the first of a full list", name, at, len(found))
		}
	}
}

// Pruning erases a contact only if it was last updated before a date, and its customer has no booking, hold or
// waiting-list entry for an event on or after that date.
func TestPruningSparesContactsThatAreStillNeeded(t *testing.T) {
	s := maxLevelScenario(t)
	before := dems.Date{Year: 60, Month: 6, Day: 15} // 2060-06-15
	s.ok(s.event("past", 9, showAt("2060-06-14")), s.event("due", 2, showAt("2060-06-15")), s.event("next", 9, showAt("2061-01-01")))
	s.ok(s.bookOrder("gone/o", "past*1"), s.bookOrder("booked/o", "due*1"), s.holdOrder("held/o", 10*time.Minute, "due*1"))
	s.ok(s.seats(dems.JoinWaitlist, "waiting", "due*1"), s.bookOrder("returning/o", "past*1"))
	for _, customer := range []string{"gone", "idle", "returning", "booked", "held", "waiting"} {
		s.ok(putName(customer, "Guest"))
	}
	recent := putName("recent", "Guest")
	recent.Time = time.Date(2060, 6, 15, 0, 0, 0, 0, time.UTC)
	s.ok(recent)

	preview := cluster.Query{Kind: cluster.ContactListQuery, Contacts: &cluster.ContactSearch{Before: before}}
	s.wantText(s.contactIDs(*preview.Contacts), "[gone idle returning]")
	former := s.machine.Query(&preview)
	s.ok(s.bookOrder("returning/again", "next*1"))
	if version := s.machine.Query(&preview).Version; version <= former.Version {
		t.Errorf("the preview has changed, but its version went from %d to %d", former.Version, version)
	}

	for _, customer := range []string{"returning", "booked", "held", "waiting", "recent"} {
		s.want(dems.PreconditionFailed, contactCommand(dems.EraseContact, customer, cluster.ContactChange{Before: before}))
	}
	s.want(dems.OK, contactCommand(dems.EraseContact, "gone", cluster.ContactChange{Before: before}))
}

// AddressSince is the last change in the history before the contact got an address. Correcting the address keeps it.
func TestAddressSinceSeparatesChangesOfOneBatch(t *testing.T) {
	s := maxLevelScenario(t)
	s.ok(s.event("gala", 9, dems.Details{}), putName("ann", "Ann"))
	s.do(s.bookOrder("ann/before", "gala*1"), putAccount("ann", "typo@example.org"), s.bookOrder("ann/after", "gala*1"))
	firstOrder := dems.Position{Index: s.index, Offset: 0}

	s.ok(putAccount("ann", "ann@example.org"))
	if since := s.contactOf("ann").AddressSince; since != firstOrder {
		t.Errorf("the address counts after %v, want after %v", since, firstOrder)
	}
}

func TestErasedNameIsNowhereInTheState(t *testing.T) {
	s := maxLevelScenario(t)
	put := withKey(putAccount("ann", "zoe@example.org"), "first")
	hasName := func() bool {
		stored := snapshotBytes(t, s.machine.Snapshot())
		return bytes.Contains(stored, []byte("Côté")) || bytes.Contains(stored, []byte("zoe@"))
	}

	s.want(dems.OK, put)
	s.want(dems.ForbiddenRole, s.by("TORS:web", put))
	s.wantText(s.failWithBug(withKey(put, "bug")), "[command_failed]")
	s.wantText(hasName(), "true")

	s.want(dems.OK, erasure("ann"))
	s.wantText(s.want(dems.OK, put).Replayed, "true") // a late retry doesn't bring it back
	s.wantText(hasName(), "false")
	s.wantText(s.machine.history.Open.Records, "0") // contacts never enter the history
}

// Nodes don't rely on the front end's checks. addAccount comes from a front end itself, so it has neither a user nor an
// idempotency key.
func TestNodesCheckContactsAgain(t *testing.T) {
	s := maxLevelScenario(t)
	account := contactCommand(dems.AddAccount, "ann", cluster.ContactChange{Email: "a@example.org", SignIn: true})
	ofManager := putName("ann", "Ann")
	garbled := putName("ann", "Ann")
	anonymous := putName("ann", "Ann")
	ofManager.Customer = user(testManager)
	garbled.Payload = nil
	anonymous.By = dems.UserID{}

	s.want(dems.InvalidUserID, ofManager)
	s.want(dems.MalformedRequest, garbled)
	s.want(dems.MalformedRequest, putAccount("ann", "a@example.org\r\nBcc: b@example.org"))
	s.want(dems.InvalidIdempotencyKey, withKey(account, "key"))
	s.want(dems.ForbiddenRole, anonymous)
	s.want(dems.ForbiddenRole, s.by(testManager, account))
	s.want(dems.ForbiddenRole, s.by("TORD:gate", erasure("ann")))
	s.want(dems.ForbiddenRole, s.by("TORC:ann", putAccount("ann", "a@example.org")))
	s.want(dems.ForbiddenCustomer, s.by("TORC:bob", erasure("ann")))
	level8Scenario(t, "UTC").want(dems.UpgradeRequired, putName("ann", "Ann"))
}

// contactModel is a second implementation of the rules for contacts, for customers without seats.
type contactModel map[string]cluster.Contact

// selected returns the sorted customers whose contacts are wanted.
func (m contactModel) selected(isWanted func(cluster.Contact) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(id string) bool { return !isWanted(m[id]) })
}

func (m contactModel) accounts(address string) []string {
	return m.selected(func(c cluster.Contact) bool { return c.SignIn && c.Address == address })
}

func (m contactModel) apply(command dems.Command, change cluster.ContactChange, revision uint64) dems.Code {
	id, address := command.Customer.Name, strings.ToLower(change.Email)
	c, exists := m[id]
	switch {
	case change.If.Absent && exists, change.If.Revision != 0 && change.If.Revision != c.Revision,
		command.Op == dems.AddAccount && (exists || len(m.accounts(address)) > 0),
		command.Op == dems.MarkUndeliverable && exists && (address == "" || address != c.Address):
		return dems.PreconditionFailed
	case !exists && (command.Op == dems.EraseContact || command.Op == dems.MarkUndeliverable):
		return dems.ContactNotFound
	case command.Op == dems.EraseContact:
		delete(m, id)
		return dems.OK
	case command.Op == dems.MarkUndeliverable:
		c.Undeliverable = true
	case command.By.IsCustomer():
		c.Name, c.UpdatedAt = change.Name, command.Time
	default:
		signIn := change.KeepsSignIn && c.SignIn && address != "" || !change.KeepsSignIn && change.SignIn
		if address != c.Address || signIn != c.SignIn {
			c.AddressIndex = revision
		}
		c.Undeliverable = false
		c.Name = change.Name
		c.Email = change.Email
		c.Address = address
		c.SignIn = signIn
		c.UpdatedAt = command.Time
	}

	if c.Email == "" && (c.Name == "" || c.SignIn) {
		return dems.MalformedRequest
	}
	c.Customer, c.Revision = command.Customer, revision
	m[id] = c
	return dems.OK
}

var modelledCustomers = []string{"a", "b", "c", "d", "e"}

func (m contactModel) randomCommand(random *rand.Rand) (dems.Command, cluster.ContactChange) {
	pick := func(options ...string) string { return options[random.IntN(len(options))] }
	ops := []dems.Op{dems.PutContact, dems.PutContact, dems.EraseContact, dems.AddAccount, dems.MarkUndeliverable}
	op, id := ops[random.IntN(len(ops))], pick(modelledCustomers...)
	change := cluster.ContactChange{
		Name: pick("", "Ann Lee", "Bob Lee", "Cy Roy"), Email: pick("", "x@example.org", "X@Example.org", "y@example.org"),
		SignIn: random.IntN(2) == 0, KeepsSignIn: random.IntN(3) == 0,
	}

	switch roll := random.IntN(8); {
	case roll == 0:
		change.If.Absent = true
	case roll == 1:
		change.If.Revision = m[pick(id, "a")].Revision
	case roll == 2 && op == dems.PutContact:
		change = cluster.ContactChange{Name: change.Name}
		own := contactCommand(op, id, change)
		own.By = own.Customer
		return own, change
	}
	return contactCommand(op, id, change), change
}

func TestContactsAgainstModel(t *testing.T) {
	happened := map[string]int{}
	for seed := range uint64(5) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := maxLevelScenario(t)
			model, cutoffs := contactModel{}, cutoffModel{}
			random := rand.New(rand.NewPCG(seed, 0))
			for range 150 {
				s.now = s.now.Add(time.Second)
				if random.IntN(30) == 0 { // the next batch sweeps all cutoffs
					s.idle(10)
					s.now = s.now.Add(2 * time.Hour)
					clear(cutoffs)
				}
				var commands []dems.Command
				var want []dems.Code
				for position := range 1 + random.Uint64N(4) {
					var command dems.Command
					var code dems.Code
					if random.IntN(4) == 0 {
						command, code = cutoffs.spendRandomly(random, model, s.now)
					} else {
						var change cluster.ContactChange
						command, change = model.randomCommand(random)
						command.Time = s.now
						former := model[command.Customer.Name]
						// A contact's revision is made of the entry's index and the command's position in it.
						code = model.apply(command, change, (s.index+1)*cluster.MaxStreamCommands+position)
						cutoffs.noteChange(former, model[command.Customer.Name], s.now)
					}
					commands, want = append(commands, command), append(want, code)
					happened[command.Op.String()+" "+code.String()]++
				}

				s.wantText(s.doAndCompareCopies(commands), fmt.Sprint(want))
				s.compareContacts(model)
				s.wantCutoff(cutoffs[sharedAddress])
				if random.IntN(10) == 0 {
					s.restart()
				}
			}
		})
	}
	if want := 4*3 + 2; len(happened) != want { // each operation can succeed, and fail in two ways; spendProofs in one
		t.Errorf("%d kinds of result happened, want %d: %v", len(happened), want, happened)
	}
}

func (s scenario) compareContacts(model contactModel) {
	for _, id := range modelledCustomers {
		s.wantText(s.contactOf(id), fmt.Sprint(model[id]))
	}
	s.wantText(s.contactIDs(cluster.ContactSearch{Address: "x@example.org"}), fmt.Sprint(model.accounts("x@example.org")))

	lees := model.selected(func(c cluster.Contact) bool { return strings.HasSuffix(c.Name, "Lee") })
	s.wantText(slices.Sorted(slices.Values(s.contactIDs(cluster.ContactSearch{Text: "lee"}))), fmt.Sprint(lees))
}

// doAndCompareCopies executes commands. It checks that they change neither a savepoint nor a frozen state, that every
// answer that changes gets a higher version, and that the outline of a backup has the new digest.
func (s scenario) doAndCompareCopies(commands []dems.Command) []dems.Code {
	var queries []cluster.Query
	var answers []cluster.Answer
	for _, search := range []cluster.ContactSearch{
		{Text: "lee"}, {Address: "x@example.org"}, {Customers: []dems.UserID{user("TORC:a"), user("TORC:b")}},
		{Before: dems.Date{Year: 99, Month: 1, Day: 1}},
	} {
		query := cluster.Query{Kind: cluster.ContactQuery, Contacts: &search}
		queries, answers = append(queries, query), append(answers, s.machine.Query(&query))
	}
	savepoint, frozen := s.machine.Savepoint(), s.machine.Freeze(queries)

	codes := codesOfResults(s.do(commands...))
	rolledBack, err := savepoint.Restore()
	if err != nil {
		s.t.Fatal(err)
	}
	for i, before := range answers {
		q := &queries[i]
		if !reflect.DeepEqual(frozen.Query(q), before) || !reflect.DeepEqual(rolledBack.Query(q), before) {
			s.t.Fatalf("entry %d has changed the answer to %+v in an earlier copy", s.index, q.Contacts)
		}
		if after := s.machine.Query(q); after.Version <= before.Version && !reflect.DeepEqual(after, before) {
			s.t.Fatalf("entry %d has changed the answer to %+v without raising its version", s.index, q.Contacts)
		}
	}
	if _, err := ReadOutline(bytes.NewReader(snapshotBytes(s.t, s.machine.Snapshot())), s.machine.cities); err != nil {
		s.t.Fatal(err)
	}
	return codes
}
