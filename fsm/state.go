package fsm

import (
	"dems"
	"dems/cluster"
)

// state is the replicated state, the same on all nodes after the same entries. Its methods only
// read; a Snapshot has them, too.
//
// The methods of Machine that change it keep the digest up to date. An event or a customer is changed
// between open and close: open subtracts its old hash and copies it if a snapshot shares it, close adds
// the new hash.
type state struct {
	cities       dems.Cities
	index        uint64      // last applied entry; during Apply, the one being applied
	clock        uint64      // largest time of any command so far, in Unix milliseconds
	lastBooking  uint64      // number of the newest booking; bookings are numbered in order
	states       []cityState // one for each of the cities, in their order
	events       eventTable
	customers    customerTable
	orders       orderTable
	contacts     contactTable
	cutoffs      cutoffTable
	outbox       outboxTable
	guestRecords guestTable
	codes        codeKeys
	catalogue    catalogue
	plans        []drawnPlan // by ID; shared with snapshots and pictures, so never changed in place
	registry     registry
	sessions     sessionTable
	keys         keyTable
	cluster      membership
	revocations  revocations
	topology     cluster.Topology
	history      cluster.History
	failures     []failure // oldest first; shared with snapshots, so only appended to and cut

	// These are zero below level 2.
	lastRevision   uint64 // of any event, so none is used twice
	lastHoldOrWait uint64 // number of the newest hold or wait; they are numbered in order
	now            confirmedTime

	lastOrderRevision uint64 // of any order, so none is used twice; 0 below level 4

	common sum // of the records that belong to no city
}

// Index returns the index of the last applied entry, 0 before the first.
func (s *state) Index() uint64 { return s.index }

// Clock returns the largest time of any command so far, in Unix milliseconds.
func (s *state) Clock() uint64 { return s.clock }

// Cities returns the cities of the cluster. The caller must not change them.
func (s *state) Cities() dems.Cities { return s.cities }

// BackupID returns the ID that a backup of this state has.
func (s *state) BackupID() cluster.BackupID {
	return cluster.BackupID{Index: s.index, Digest: s.Digest()}
}

// CityLog describes the level-1 records of one city's log. They are frozen at the raise to level 2, and History says
// whether they are still kept.
type CityLog struct {
	City    dems.City
	Records uint64         // their number
	Chain   cluster.Digest // the chain digest over them, see ChainRecord
}

// Logs describes the level-1 records of the city logs, in the order of the cities.
func (s *state) Logs() []CityLog {
	logs := make([]CityLog, len(s.states))
	for i := range s.states {
		logs[i] = CityLog{s.states[i].city, s.states[i].records, s.states[i].chain}
	}
	return logs
}

// CityLog returns the number of level-1 records in a city's log and the chain digest over them.
// Both are zero for a city that the cluster does not have.
func (s *state) CityLog(city dems.City) (records uint64, chain cluster.Digest) {
	if of := s.city(city); of != nil {
		return of.records, of.chain
	}
	return 0, cluster.Digest{}
}

// city returns the state of a city, or nil if the cluster does not have it.
func (s *state) city(city dems.City) *cityState {
	if i := s.cities.Index(city); i >= 0 {
		return &s.states[i]
	}
	return nil
}

// cityState is the state that belongs to one city.
type cityState struct {
	city         dems.City
	eventIndexes []*eventIndex  // sorted by type; the three built-in types always have one
	generation   uint64         // of the list of event indexes, as for an event
	records      uint64         // number of level-1 records in the city's log
	chain        cluster.Digest // chain digest over them
	sum          sum            // of the hashes of the city's records and head
	head         hash           // the result of headHash that sum currently includes
	changed      bool           // head is out of date; see seal
}

// newCity returns the state of a city without events.
func (m *Machine) newCity(city dems.City) cityState {
	state := cityState{city: city, generation: m.pictures}
	for _, eventType := range dems.EventTypes {
		state.eventIndexes = append(state.eventIndexes, m.newEventIndex(typeID{kind: eventType}))
	}

	state.seal()
	return state
}
