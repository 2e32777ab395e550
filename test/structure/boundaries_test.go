package structure

import (
	"go/ast"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// internalImports lists every subdirectory of internal/, with the directories of this module that its code may import.
// "." is the root package.
var internalImports = map[string][]string{
	"advice":   {"."},
	"contact":  {".", "cluster", "internal/program/input"},
	"calendar": {".", "internal/program/zone"},
	"ending":   {".", "internal/feature"},
	"feature":  {},
	"field":    {"internal/feature"},
	"harmless": {},
	"importing": {
		".", "internal/advice", "internal/contact", "internal/ending", "internal/feature", "internal/field", "internal/mail/news",
		"internal/program", "internal/seating", "internal/spelling", "internal/wait",
	},
	"language": {"internal/program/input"},
	"lineage":  {"cluster"},
	"mail": {
		".", "internal/calendar", "internal/contact", "internal/language", "internal/program",
		"internal/qrpicture", "internal/stored", "internal/wait",
	},
	"network":   {"internal/program/condition"},
	"oracle":    {".", "internal/feature", "internal/seating"},
	"peer":      {"cluster", "internal/wait", "quorum"},
	"program":   {".", "internal/network"},
	"qrpicture": {"."},
	"seating":   {},
	"signin": {
		".", "access", "cluster", "internal/contact", "internal/harmless", "internal/language", "internal/mail",
		"internal/program/condition", "internal/program/ratelimit", "internal/stored", "internal/wait",
	},
	"spelling": {"."},
	"stored":   {".", "cluster", "internal/program"},
	"trouble":  {"cluster"},
	"wait":     {},
}

func TestImportsOfInternal(t *testing.T) {
	entries, err := os.ReadDir(path.Join(root, "internal"))
	if err != nil || len(entries) != len(internalImports) {
		t.Errorf("internal has %d entries, want %d: put a new package under an existing entry, or beside its only user (%v)", len(entries), len(internalImports), err)
	}

	for _, f := range load(t) {
		if f.test || !inside(f.directory, "internal") {
			continue
		}

		entry := strings.Split(f.directory, "/")[1]
		allowed := append(slices.Clip(internalImports[entry]), "internal/"+entry)
		for _, name := range f.imported(t) {
			target, ours := directoryOf(name)
			if ours && !slices.ContainsFunc(allowed, func(folder string) bool { return inside(target, folder) }) {
				t.Errorf("%s imports %s, on which internal/%s may not depend", f.path, name, entry)
			}
		}
	}
}

// The files of fsm that deal with the cluster's members must be readable without knowing the booking rules. They may
// neither import the root package, which defines the booking domain, nor use the state machine's fields for bookings.
func TestMembersKnowNoBooking(t *testing.T) {
	bookingFields := []string{"states", "events", "customers", "orders", "tickets", "plans", "catalogue", "codes", "keys", "timers"}
	for name := range strings.FieldsSeq("cluster cluster_invariants verdict status sites registry registered session revocation") {
		at := slices.IndexFunc(load(t), func(f file) bool { return f.path == "fsm/"+name+".go" })
		if at < 0 {
			t.Fatalf("there is no fsm/%s.go", name)
		}

		f := load(t)[at]
		if slices.Contains(f.imported(t), module) {
			t.Errorf("%s imports the domain", f.path)
		}
		for node := range ast.Preorder(f.syntax) {
			if used, ok := node.(*ast.SelectorExpr); ok && slices.Contains(bookingFields, used.Sel.Name) {
				t.Errorf("%s uses the %s of the state", f.positions.Position(used.Pos()), used.Sel.Name)
			}
		}
	}
}
