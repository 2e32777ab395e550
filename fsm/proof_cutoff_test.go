package fsm

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// sharedAddress is one of those whose versions doAndCompareCopies checks.
const sharedAddress = "x@example.org"

// spending returns the command that spends the proofs of customer, whose address had the cutoff previous.
func (s scenario) spending(customer string, previous uint64) dems.Command {
	use := cluster.ProofUse{At: milliseconds(s.now), Previous: previous, AddressIndex: s.contactOf(customer).AddressIndex}
	payload := cluster.Append(nil, &use, cluster.ProofUseFields)
	return dems.Command{Op: dems.SpendProofs, Time: s.now, Customer: user("TORC:" + customer), Payload: &payload}
}

// wantCutoff checks the cutoff that a front end reads for sharedAddress.
func (s scenario) wantCutoff(want cluster.ProofCutoff) {
	s.t.Helper()
	answer := s.machine.Query(&cluster.Query{Kind: cluster.ContactQuery, Contacts: &cluster.ContactSearch{Address: sharedAddress}})
	if found, err := cluster.DecodeFoundContacts(answer.Result); err != nil || found.Cutoff != want {
		s.t.Errorf("got the cutoff %+v, %v, want %+v", found.Cutoff, err, want)
	}
}

// cutoffModel adds the cutoffs to a contactModel, by address. It knows no revocations.
type cutoffModel map[string]cluster.ProofCutoff

// noteChange follows a command that has turned the contact former into current. Either may be zero.
func (m cutoffModel) noteChange(former, current cluster.Contact, now time.Time) {
	if former.SignIn && former.Address != current.Address {
		m[former.Address] = cluster.ProofCutoff{At: max(milliseconds(now), m[former.Address].At+1)}
	}
}

// spendRandomly applies a spendProofs, and returns it with its result. Its front end may have read an older state.
func (m cutoffModel) spendRandomly(random *rand.Rand, contacts contactModel, now time.Time) (dems.Command, dems.Code) {
	id := modelledCustomers[random.IntN(len(modelledCustomers))]
	account, customer := contacts[id], user("TORC:"+id)
	current := m[account.Address]
	use := cluster.ProofUse{
		Previous:     []uint64{current.At, current.At, current.Previous, 1}[random.IntN(4)],
		AddressIndex: account.AddressIndex,
	}
	use.At = max(milliseconds(now), use.Previous+1)
	if random.IntN(8) == 0 {
		use.AddressIndex++
	}
	payload := cluster.Append(nil, &use, cluster.ProofUseFields)
	command := dems.Command{Op: dems.SpendProofs, Time: now, Customer: customer, Payload: &payload}

	isUnspent := current.At == 0 || use.Previous == current.At
	isRetry := use.Previous == current.Previous && customer == current.Customer
	if !account.SignIn || use.AddressIndex != account.AddressIndex || !isUnspent && !isRetry {
		return command, dems.PreconditionFailed
	}
	if isUnspent {
		m[account.Address] = cluster.ProofCutoff{At: use.At, Previous: use.Previous, Customer: customer}
	}
	return command, dems.OK
}

func TestProofsAreSpentForOneAccount(t *testing.T) {
	s := maxLevelScenario(t)
	s.ok(putAccount("ann", sharedAddress), putAccount("max", sharedAddress), putName("bob", "Bob"))
	s.want(dems.PreconditionFailed, s.spending("bob", 0))
	s.want(dems.ForbiddenRole, s.by("TORC:ann", s.spending("ann", 0)))
	s.wantCutoff(cluster.ProofCutoff{})

	s.wantText(s.doAndCompareCopies([]dems.Command{s.spending("ann", 0)}), "[ok]")
	first := cluster.ProofCutoff{At: milliseconds(s.now), Customer: user("TORC:ann")}
	s.restart()
	s.now = s.now.Add(time.Second)
	s.want(dems.OK, s.spending("ann", 0)) // a simultaneous attempt
	s.want(dems.PreconditionFailed, s.spending("max", 0))
	s.wantCutoff(first)

	s.want(dems.OK, s.spending("max", first.At))
	s.wantCutoff(cluster.ProofCutoff{At: milliseconds(s.now), Previous: first.At, Customer: user("TORC:max")})
	s.want(dems.PreconditionFailed, s.spending("ann", 0))

	ofFormerAddress := s.spending("ann", 0)
	s.ok(putAccount("ann", "new@example.org"))
	s.want(dems.PreconditionFailed, ofFormerAddress)
}

func TestLosingAnAddressEndsItsProofs(t *testing.T) {
	signInOff := contactCommand(dems.PutContact, "ann", cluster.ContactChange{Name: "Ann", Email: sharedAddress})
	for name, c := range map[string]struct {
		isRevoked bool
		commands  []dems.Command
		wantEnded bool
	}{
		"erased":                             {commands: []dems.Command{erasure("ann")}, wantEnded: true},
		"another address":                    {commands: []dems.Command{putAccount("ann", "y@example.org")}, wantEnded: true},
		"no address":                         {commands: []dems.Command{putName("ann", "Ann")}, wantEnded: true},
		"the same address":                   {commands: []dems.Command{putAccount("ann", "X@example.org")}},
		"no account any more, erased":        {commands: []dems.Command{signInOff, erasure("ann")}},
		"revoked, no account any more, gone": {isRevoked: true, commands: []dems.Command{signInOff, erasure("ann")}, wantEnded: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := maxLevelScenario(t)
			s.ok(putAccount("ann", sharedAddress))
			var want cluster.ProofCutoff
			if c.wantEnded {
				want.At = milliseconds(s.now)
			}
			if c.isRevoked {
				s.revoke("TORC:ann", time.Second) // by a clock that is ahead
				want.At += 1001
			}

			s.ok(c.commands...)
			s.wantCutoff(want)
		})
	}
}

// idle lets minutes pass without a command. Like the leader, it adds a time entry whenever the state asks for one.
func (s scenario) idle(minutes int) (entries int) {
	for range minutes {
		s.now = s.now.Add(time.Minute)
		if s.machine.IsOutdated(s.stamp()) {
			s.tick(0)
			entries++
		}
	}
	return entries
}

func TestCutoffHasNoAddressAndExpiresOnAQuietCluster(t *testing.T) {
	for name, c := range map[string]struct{ frontEndBehind, nodesSetBack time.Duration }{
		"correct clocks":             {},
		"a front end that is behind": {frontEndBehind: 24 * time.Hour},
		"nodes that were ahead":      {nodesSetBack: 24 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			s := maxLevelScenario(t)
			put, erase := putAccount("ann", sharedAddress), erasure("ann")
			put.Time = s.now.Add(-c.frontEndBehind)
			erase.Time = put.Time
			s.stamped = false
			s.ok(put, erase)
			s.stamped = true
			if bytes.Contains(snapshotBytes(t, s.machine.Snapshot()), []byte(sharedAddress)) {
				t.Error("the snapshot has the erased address")
			}

			s.idle(30)
			s.restart()
			s.now = s.now.Add(-c.nodesSetBack)
			s.idle(30)
			s.wantCutoff(cluster.ProofCutoff{At: milliseconds(erase.Time)})
			s.idle(50)
			if bytes.Contains(snapshotBytes(t, s.machine.Snapshot()), []byte(cutoffName(sharedAddress))) {
				t.Error("the snapshot still has the hash of the erased address")
			}
			if entries := s.idle(60); entries != 0 {
				t.Errorf("the state has asked for %d more time entries, want none", entries)
			}
			s.restart()
		})
	}
}

func TestLevel10HasNoCutoffs(t *testing.T) {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	raise := raiseWithMembers(cluster.Level10, "n1 n2 n3")
	raise.Secret = [16]byte{1}
	h.mustChange(raise)
	h.stamped = true
	s := scenario{h}

	s.ok(putAccount("ann", sharedAddress))
	s.want(dems.UpgradeRequired, s.spending("ann", 0))
	s.ok(erasure("ann"))
	s.wantCutoff(cluster.ProofCutoff{})
}
