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
		role  transport.Role
		name  string
		votes bool
		what  []string
	}{
		{transport.RoleFrontEnd, "x1", false, []string{"batch", "revocation", "own front end"}},
		{transport.RoleNode, "x1", false, []string{"own node", "own verdict"}},
		{transport.RoleNode, "x1", true, []string{
			"own node", "own verdict", "batch", "revocation", "own front end", "other front end", "nameless",
		}},
		{"", "", true, nil}, // a stranger
	} {
		for name, entry := range entries {
			if got := mayPropose(test.role, test.name, test.votes, &entry); got != slices.Contains(test.what, name) {
				t.Errorf("%s %s, %s: %v", test.role, test.name, name, got)
			}
		}
	}
}
