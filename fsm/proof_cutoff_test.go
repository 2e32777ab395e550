package fsm

import (
	"bytes"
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

func TestCutoffHasNoAddressAndExpires(t *testing.T) {
	s := maxLevelScenario(t)
	s.ok(putAccount("ann", sharedAddress), erasure("ann"))
	cutoff := cluster.ProofCutoff{At: milliseconds(s.now)}
	if bytes.Contains(snapshotBytes(t, s.machine.Snapshot()), []byte(sharedAddress)) {
		t.Error("the snapshot has the erased address")
	}

	writeAfter := func(pause time.Duration) {
		s.now = s.now.Add(pause)
		command := putName("bob", "Bob")
		command.Time = s.now
		s.doAndCompareCopies([]dems.Command{command})
	}
	writeAfter(time.Hour)
	s.wantCutoff(cutoff)
	writeAfter(10 * time.Minute)
	s.wantCutoff(cluster.ProofCutoff{})
	s.restart()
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
