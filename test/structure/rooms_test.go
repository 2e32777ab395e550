package structure

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"
	"testing"
)

// houses are the folders whose parts must not reach each other by embedding, each with the type that assembles them.
var houses = map[string]string{
	"frontend": "Core",
	"node":     "Node",
}

// extensions are the types that may embed a pointer to a type of their own package. Each is a piece of that type's
// work, and reaches nothing else by it.
var extensions = []string{
	"node/citylog.log", "node/citylog.writer", "node/election.replication", "node/internal/history.scrubber",
	"node/internal/render.log", "node/internal/twin.lookup",
}

// TestPartsStayApart keeps a part from reaching everything. It gets what it needs in named fields, as small
// interfaces or functions: it embeds no pointer to another part, and holds none to the assembly.
func TestPartsStayApart(t *testing.T) {
	for _, f := range load(t) {
		for house, assembly := range houses {
			if f.test || !inside(f.directory, house) {
				continue
			}
			for _, breach := range f.breaches(t, house, assembly) {
				t.Error(breach)
			}
		}
	}
}

func TestBreaches(t *testing.T) {
	const head = "package node\nimport (\"dems/fsm\"; \"dems/node/internal/state\")\n"
	for declaration, want := range map[string]int{
		"type a struct{ *b }":                        1,
		"type a struct{ *b[int] }":                   1,
		"type a struct{ *state.State }":              1,
		"type a struct{ n *Node }":                   1,
		"type a struct{ inner struct{ *b } }":        1,
		"func f() { type a struct{ *b; *c } }":       2,
		"type a struct{ s *state.State; b *b }":      0,
		"type a struct{ *fsm.Snapshot; fsm.Record }": 0,
	} {
		positions := token.NewFileSet()
		syntax, err := parser.ParseFile(positions, "a.go", head+declaration, 0)
		if err != nil {
			t.Fatal(err)
		}

		got := file{directory: "node", syntax: syntax, positions: positions}.breaches(t, "node", "Node")
		if len(got) != want {
			t.Errorf("%s: %q, want %d", declaration, got, want)
		}
	}
}

// breaches returns the fields of a file that break the rule of TestPartsStayApart.
func (f file) breaches(t *testing.T, house, assembly string) (found []string) {
	isPart := map[string]bool{} // by the name of an imported package
	for _, name := range f.imported(t) {
		directory, ours := directoryOf(name)
		isPart[path.Base(name)] = ours && inside(directory, house)
	}

	var owner string // the type that is being declared
	for node := range ast.Preorder(f.syntax) {
		if declared, ok := node.(*ast.TypeSpec); ok {
			owner = declared.Name.Name
		}
		structure, ok := node.(*ast.StructType)
		if !ok {
			continue
		}

		for _, field := range structure.Fields.List {
			target, isPointer := strings.CutPrefix(types.ExprString(field.Type), "*")
			name, _, _ := strings.Cut(target, "[")
			qualifier, _, isImported := strings.Cut(name, ".")
			isForbidden := isPart[qualifier]
			if !isImported {
				isForbidden = !slices.Contains(extensions, f.directory+"."+owner)
			}

			place := f.positions.Position(field.Pos())
			switch {
			case !isPointer:
			case f.directory == house && target == assembly:
				found = append(found, fmt.Sprintf("%s: %s holds the assembly, *%s", place, owner, target))
			case len(field.Names) == 0 && isForbidden:
				found = append(found, fmt.Sprintf("%s: %s embeds *%s; give it only what it needs", place, owner, target))
			}
		}
	}
	return found
}
