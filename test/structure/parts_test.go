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

// topTypes maps the directory of each service to the type that holds all of the service's parts.
var topTypes = map[string]string{
	"frontend": "Core",
	"node":     "Node",
}

// mayEmbed lists the types that may embed a pointer to a type of their own package, because they only do a piece of that
// type's work.
var mayEmbed = []string{
	"node/citylog.log", "node/citylog.writer", "node/election.replication", "node/internal/history.scrubber",
	"node/internal/render.log", "node/internal/twin.lookup",
}

// A part of a service must get its dependencies in named fields, as small interfaces or functions. It must not embed a
// pointer to another part, or have a pointer to the service's top type, because either would give it access to far more
// than it needs.
func TestPartsStayApart(t *testing.T) {
	for _, f := range load(t) {
		for service, topType := range topTypes {
			if f.test || !inside(f.directory, service) {
				continue
			}
			for _, field := range f.forbiddenFields(t, service, topType) {
				t.Error(field)
			}
		}
	}
}

func TestForbiddenFields(t *testing.T) {
	const head = "package node\nimport (\"dems/fsm\"; \"dems/node/internal/state\")\n"
	// Each declaration is listed with its number of forbidden fields. The package state is a part of node, but fsm is
	// not.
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

		got := file{directory: "node", syntax: syntax, positions: positions}.forbiddenFields(t, "node", "Node")
		if len(got) != want {
			t.Errorf("%s: %q, want %d", declaration, got, want)
		}
	}
}

// forbiddenFields returns the fields of a file that break the rule of TestPartsStayApart.
func (f file) forbiddenFields(t *testing.T, service, topType string) (found []string) {
	isPart := map[string]bool{} // by the name of an imported package
	for _, name := range f.imported(t) {
		directory, ours := directoryOf(name)
		isPart[path.Base(name)] = ours && inside(directory, service)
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
			name, _, _ := strings.Cut(target, "[") // drops type arguments
			qualifier, _, isImported := strings.Cut(name, ".")
			isForbidden := isPart[qualifier]
			if !isImported {
				isForbidden = !slices.Contains(mayEmbed, f.directory+"."+owner)
			}

			place := f.positions.Position(field.Pos())
			switch {
			case !isPointer:
			case f.directory == service && target == topType:
				found = append(found, fmt.Sprintf("%s: %s has a pointer to the whole service, *%s", place, owner, target))
			case len(field.Names) == 0 && isForbidden:
				found = append(found, fmt.Sprintf("%s: %s embeds *%s; give it only what it needs", place, owner, target))
			}
		}
	}
	return found
}
