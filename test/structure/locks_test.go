package structure

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestLocks enforces the convention for mutexes. A mutex is called mu, and guards the fields between it and
// the next empty line. A method locks mu before it uses one of them or calls a method whose name
// ends in Locked. Those methods leave the locking to their callers.
func TestLocks(t *testing.T) {
	source := slices.DeleteFunc(slices.Clone(load(t)), func(f file) bool { return f.test })
	mutex := regexp.MustCompile(`^\t(\w+) +sync\.(RW)?Mutex`)
	for _, f := range source {
		for i, line := range f.lines {
			if field := mutex.FindStringSubmatch(line); field != nil && field[1] != "mu" {
				t.Errorf("%s:%d: a mutex is called mu, not %s", f.path, i+1, field[1])
			}
		}
	}
	for _, use := range unlockedUses(source) {
		t.Error(use)
	}
}

func TestUnlockedUses(t *testing.T) {
	const declaration = "package p\ntype T struct {\nabove int\nmu sync.Mutex\nn int\n\nbelow int\n}\nfunc (t *T) "
	// Each method is listed with its number of violations. mu guards only n.
	for method, want := range map[string]int{
		"f() { t.above++; t.below++ }":                                 0,
		"f() { t.mu.Lock(); defer t.mu.Unlock(); t.n++; t.gLocked() }": 0,
		"f() { t.mu.Lock(); if x { t.mu.Unlock(); return }; t.n++ }":   0,
		"fLocked() { t.n++; t.gLocked() }":                             0,
		"f() { t.n++; t.gLocked() }":                                   2,
		"f() { t.mu.Lock(); t.mu.Unlock(); t.n++ }":                    1,
		"f() { func() { t.mu.Lock(); defer t.mu.Unlock() }(); t.n++ }": 1,
		"f() { t.mu.Lock(); go func() { t.n++ }() }":                   1,
	} {
		positions := token.NewFileSet()
		syntax, err := parser.ParseFile(positions, "p.go", declaration+method, 0)
		if err != nil {
			t.Fatal(err)
		}
		got := unlockedUses([]file{{lines: strings.Split(declaration, "\n"), syntax: syntax, positions: positions}})
		if len(got) != want {
			t.Errorf("%s: %q, want %d", method, got, want)
		}
	}
}

// unlockedUses returns the places that break the rule of TestLocks. It reads syntax only, so it
// sees a method's uses of its own receiver. The race detector has to find the rest.
func unlockedUses(source []file) (uses []string) {
	guarded := map[string][]string{} // by directory and name of the type
	for _, f := range source {
		for node := range ast.Preorder(f.syntax) {
			if defined, ok := node.(*ast.TypeSpec); ok {
				guarded[f.directory+"."+defined.Name.Name] = f.guardedFields(defined)
			}
		}
	}
	for _, f := range source {
		for _, declaration := range f.syntax.Decls {
			method, ok := declaration.(*ast.FuncDecl)
			if !ok || method.Recv == nil || len(method.Recv.List[0].Names) == 0 {
				continue
			}
			ast.Walk(&lockScope{
				receiver: method.Recv.List[0].Names[0].Name, guarded: guarded[f.directory+"."+receiverType(method)],
				held: strings.HasSuffix(method.Name.Name, "Locked"),
				report: func(use ast.Expr) {
					uses = append(uses, fmt.Sprintf("%s: %s without mu", f.positions.Position(use.Pos()), types.ExprString(use)))
				},
			}, method.Body)
		}
	}
	return uses
}

// guardedFields returns the names of the fields between mu and the next empty line.
func (f file) guardedFields(defined *ast.TypeSpec) (names []string) {
	structure, ok := defined.Type.(*ast.StructType)
	if !ok {
		return nil
	}
	mutexLine := 0
	for _, field := range structure.Fields.List {
		line := f.positions.Position(field.Pos()).Line
		for _, name := range field.Names {
			if name.Name == "mu" {
				mutexLine = line
			} else if mutexLine > 0 && !slices.Contains(f.lines[mutexLine:line], "") {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

// lockScope follows the lock of a receiver through one block. It implements ast.Visitor.
type lockScope struct {
	receiver string
	guarded  []string
	held     bool
	report   func(use ast.Expr)
}

func (s *lockScope) Visit(node ast.Node) ast.Visitor {
	switch node := node.(type) {
	case *ast.BlockStmt, *ast.CaseClause, *ast.CommClause, *ast.DeferStmt:
		return new(*s) // a copy, so that an Unlock in here does not affect the code that follows
	case *ast.GoStmt:
		inner := *s
		inner.held = false
		return &inner
	case *ast.SelectorExpr:
		switch name := node.Sel.Name; types.ExprString(node.X) {
		case s.receiver + ".mu":
			s.held = strings.HasSuffix(name, "Lock") // Lock or RLock, but not Unlock
		case s.receiver:
			if !s.held && (slices.Contains(s.guarded, name) || strings.HasSuffix(name, "Locked")) {
				s.report(node)
			}
		}
	}
	return s
}
