// Package planted gives the product bugs, for tests. A bug is a list of edits, which the compiler gets as
// an overlay. The product's source knows nothing of them, and never imports this package.
//
// The named bugs show that the checks can fail. Compiling takes long, so one build has them all, each
// behind a call of Has. A test chooses one with Plant, and a program with the variable DEMS_BUG.
//
// The package starts no goroutine.
package planted

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// Bug is the name of a bug that can be planted.
type Bug string

// Group is the bugs that the same tests have to find.
type Group []Bug

var (
	// Simulated are found by the simulation, Commits by the histories of package election, Syncs by power
	// cuts, and windows by the tests of package frontend.
	Simulated, Commits, Syncs, windows Group

	// Edits are those of all named bugs.
	Edits []Edit

	current = Bug(os.Getenv("DEMS_BUG"))
)

func init() {
	switch all := slices.Concat(Simulated, Commits, Syncs, windows); {
	case slices.Contains(all, current):
		fmt.Fprintf(os.Stderr, "This program has a bug on purpose: %s. Never use it where data matters.\n", current)
	case current != "":
		panic(fmt.Sprintf("DEMS_BUG is %q; there are %v", current, all))
	}
}

// Has reports whether this process has a bug.
func Has(bug Bug) bool { return current == bug }

// Plant gives a test that is built with Edits a bug, in place of any other. remove restores the previous
// one. No other goroutine may call Has meanwhile.
func Plant(bug Bug) (remove func()) {
	former := current
	current = bug
	return func() { current = former }
}

// add names a bug. In its edits, BUG stands for the condition that the process has this bug.
func (g *Group) add(bug Bug, edits ...Edit) Bug {
	for _, edit := range edits {
		imported := Import(edit.File, "dems/test/planted")
		if strings.Contains(edit.New, "BUG") && !slices.Contains(Edits, imported) {
			Edits = append(Edits, imported)
		}
		edit.New = strings.ReplaceAll(edit.New, "BUG", fmt.Sprintf("planted.Has(%q)", bug))
		Edits = append(Edits, edit)
	}
	*g = append(*g, bug)
	return bug
}

// before makes a bug run code before the statement that begins with a text.
func before(file, text, code string) Edit { return Edit{file, text, "if BUG {" + code + "}; " + text} }

// after makes a bug run code after a text that ends a statement or begins a block.
func after(file, text, code string) Edit { return Edit{file, text, text + "; if BUG {" + code + "}"} }

// skip makes a bug leave out a statement.
func skip(file, statement string) Edit { return Edit{file, statement, "if !BUG {" + statement + "}"} }

// always makes a bug take a condition for true, and never for false.
func always(file, condition string) Edit { return Edit{file, condition, "(BUG || " + condition + ")"} }
func never(file, condition string) Edit {
	return Edit{file, condition, "(!BUG && (" + condition + "))"}
}
