package structure

import (
	"go/ast"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// rooms lists every entry of internal/, with the folders of this module that its code may import.
var rooms = map[string][]string{
	"advice":   {".", "internal/ending"},
	"ending":   {".", "internal/feature"},
	"feature":  {},
	"field":    {"internal/feature"},
	"harmless": {},
	"importing": {
		".", "internal/advice", "internal/ending", "internal/feature", "internal/field", "internal/program", "internal/seating",
		"internal/wait",
	},
	"lineage":   {"cluster"},
	"network":   {"internal/program/condition"},
	"oneline":   {},
	"oracle":    {".", "internal/feature", "internal/seating"},
	"peer":      {"cluster", "internal/lineage", "internal/stored/logfile", "internal/wait", "quorum"},
	"program":   {".", "internal/network"},
	"qrpicture": {},
	"seating":   {},
	"spelling":  {"."},
	"stored":    {".", "cluster", "internal/program"},
	"trouble":   {"cluster"},
	"wait":      {},
}

func TestRoomsOfInternal(t *testing.T) {
	entries, err := os.ReadDir(path.Join(root, "internal"))
	if err != nil || len(entries) != len(rooms) {
		t.Errorf("internal has %d entries, want %d: put a package into a room, or beside its only user (%v)", len(entries), len(rooms), err)
	}

	for _, f := range load(t) {
		if f.test || !inside(f.directory, "internal") {
			continue
		}

		room := strings.Split(f.directory, "/")[1]
		allowed := append(slices.Clip(rooms[room]), "internal/"+room)
		for _, name := range f.imported(t) {
			target, ours := directoryOf(name)
			if ours && !slices.ContainsFunc(allowed, func(folder string) bool { return inside(target, folder) }) {
				t.Errorf("%s imports %s, on which the room %s may not depend", f.path, name, room)
			}
		}
	}
}

// TestMembersKnowNoBooking keeps the files of fsm that judge and register servers readable without the booking rules.
func TestMembersKnowNoBooking(t *testing.T) {
	bookings := []string{"states", "events", "customers", "orders", "tickets", "plans", "catalogue", "codes", "keys", "timers"}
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
			if used, ok := node.(*ast.SelectorExpr); ok && slices.Contains(bookings, used.Sel.Name) {
				t.Errorf("%s uses the %s of the state", f.positions.Position(used.Pos()), used.Sel.Name)
			}
		}
	}
}
