package fsm

import (
	"testing"

	"dems"
	"dems/cluster"
)

func TestEntrySaysWhetherItDiscardsAContact(t *testing.T) {
	const name, email = "Zoë Côté", "zoe@example.org"
	put := func(customer string, change cluster.ContactChange) dems.Command {
		return contactCommand(dems.PutContact, customer, change)
	}
	bounce := func(customer, address string) dems.Command {
		return contactCommand(dems.MarkUndeliverable, customer, cluster.ContactChange{Address: address})
	}
	absent := dems.Precondition{Absent: true}

	for what, test := range map[string]struct {
		command dems.Command
		want    bool
	}{
		"an erasure":                     {erasure("zoe"), true},
		"another name":                   {put("zoe", cluster.ContactChange{Name: "Zoë Roy", Email: email}), true},
		"another address":                {putAccount("zoe", "roy@example.org"), true},
		"removing the address":           {putName("zoe", name), true},
		"a rejected name":                {put("zoe", cluster.ContactChange{Name: "Zoë Roy", If: absent}), true},
		"a bounce for an erased contact": {bounce("cat", "cat@example.org"), true},

		"a new contact":              {putName("ann", "Ann"), false},
		"a first address":            {put("bob", cluster.ContactChange{Name: "Bob", Email: "bob@example.org"}), false},
		"the same contact":           {putAccount("zoe", email), false},
		"the same contact, rejected": {put("zoe", cluster.ContactChange{Name: name, Email: email, If: absent}), false},
		"a bounce":                   {bounce("zoe", email), false},
		"erasing an unknown contact": {erasure("ann"), false},
	} {
		s := maxLevelScenario(t)
		s.ok(putAccount("zoe", email), putName("bob", "Bob"), putAccount("cat", "cat@example.org"), erasure("cat"))
		s.harness.do(test.command)
		if got := s.last.DiscardsContact; got != test.want {
			t.Errorf("%s: got %t, want %t", what, got, test.want)
		}
	}
}
