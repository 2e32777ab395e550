package gate

import (
	"slices"
	"testing"

	"dems/cluster"
	"dems/transport"
)

func TestMayPropose(t *testing.T) {
	entries := map[string]cluster.Entry{
		"batch":             {Kind: cluster.BatchEntry},
		"own node":          {Kind: cluster.RegisterNodeEntry, Registration: cluster.Registration{ID: "x1"}},
		"other node":        {Kind: cluster.RegisterNodeEntry, Registration: cluster.Registration{ID: "x2"}},
		"own front end":     {Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "x1"}},
		"other front end":   {Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "x2"}},
		"nameless":          {Kind: cluster.RegisterFrontEndEntry},
		"own verdict":       {Kind: cluster.VerdictEntry, Verdict: cluster.Verdict{By: "x1", Node: "x2"}},
		"other verdict":     {Kind: cluster.VerdictEntry, Verdict: cluster.Verdict{By: "x2", Node: "x1"}},
		"incident":          {Kind: cluster.IncidentEntry, Incident: cluster.Incident{By: "x2"}},
		"replacement":       {Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{Node: "x2"}},
		"revocation":        {Kind: cluster.RevocationEntry, Revocation: cluster.Revocation{Subject: "operator/x3"}},
		"of a later kind":   {Kind: 200},
		"of no kind at all": {},
	}
	for _, test := range []struct {
		role    transport.Role
		name    string
		isVoter bool
		allowed []string // the entries that it may propose
	}{
		{role: transport.RoleFrontEnd, name: "x1", isVoter: false, allowed: []string{"batch", "revocation", "own front end"}},
		{role: transport.RoleNode, name: "x1", isVoter: false, allowed: []string{"own node", "own verdict"}},
		// A voter also relays the entries of any front end, whose permission it has checked itself.
		{role: transport.RoleNode, name: "x1", isVoter: true, allowed: []string{
			"own node", "own verdict", "batch", "revocation", "own front end", "other front end", "nameless",
		}},
		{role: "", name: "", isVoter: true, allowed: nil}, // a stranger
	} {
		for name, entry := range entries {
			if got := mayPropose(test.role, test.name, test.isVoter, &entry); got != slices.Contains(test.allowed, name) {
				t.Errorf("%s %s, %s: %v", test.role, test.name, name, got)
			}
		}
	}
}
