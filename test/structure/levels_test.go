package structure

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"testing"
)

// mayCheckLevel lists the exceptions to TestFeaturesAreAskedByName, as DIRECTORY.FUNCTION.
var mayCheckLevel = []string{
	"cluster.HasBegun", "cluster.HasID", // the helpers that other code must use
	"cmd/demsd.checkLevel",     // the range of a flag
	"frontend/rest.next",       // it passes on the cluster ID of a change feed page, which a failed read lacks
	"fsm.raise",                // it checks the cluster ID that an upgrade proposes
	"node/offline.findBackups", // it matches backups with log files by their cluster IDs
}

// Product code must ask internal/feature what a cluster can do, so that a new feature level keeps all earlier features.
// It must not compare a level with a number. Nor may it test History.Raised or the cluster ID for zero, which is an
// indirect test for level 1.
func TestFeaturesAreAskedByName(t *testing.T) {
	used := map[string]bool{}
	for _, f := range load(t) {
		if f.test || inside(f.directory, "test") {
			continue
		}

		for _, declaration := range f.syntax.Decls {
			name := f.directory
			if function, ok := declaration.(*ast.FuncDecl); ok {
				name += "." + function.Name.Name
			}
			for _, check := range directLevelChecks(declaration) {
				used[name] = true
				if !slices.Contains(mayCheckLevel, name) {
					t.Errorf("%s: %s: use feature.Has, Topology.HasID or History.HasBegun",
						f.positions.Position(check.Pos()), types.ExprString(check))
				}
			}
		}
	}

	for _, name := range mayCheckLevel {
		if !used[name] {
			t.Errorf("%s needs no exception", name)
		}
	}
}

func TestDirectLevelChecks(t *testing.T) {
	// Each expression is listed with the number of forbidden checks in it.
	for text, want := range map[string]int{
		"m.Level() >= cluster.Level2":                     1,
		"Level1 == x":                                     1,
		"command.Level() > uint8(cluster.Level1)":         1,
		"view.Level < 3 || level == 1":                    2,
		"h.Raised != 0 && !t.Cluster.IsZero()":            2,
		"func() { switch x { case cluster.Level2: } }":    1,
		"func() { switch view.Level { case 2: } }":        1,
		"feature.Has(level, feature.History)":             0,
		"level > cluster.MaxLevel || level < other.Level": 0,
		"view.Level == 0 || h.Raised > h.Version":         0, // 0 means that the level is not set
		"max(level, cluster.Level1) < wanted":             0,
		"len(h.Level1) > 0 && h.Level1 != nil":            0, // a field, not the constant
	} {
		expression, err := parser.ParseExpr(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(directLevelChecks(expression)); got != want {
			t.Errorf("%s has %d, want %d", text, got, want)
		}
	}
}

var (
	levelConstant = regexp.MustCompile(`^(\w+\()?(cluster\.)?Level\d+\)?$`)
	levelValue    = regexp.MustCompile(`[lL]evel(\(\))?\)?$`)
	levelNumber   = regexp.MustCompile(`^[1-9]\d*$`)
	raisedIndex   = regexp.MustCompile(`\.Raised$`)
	lacksID       = regexp.MustCompile(`\.Cluster\.IsZero$`)

	comparisons = []token.Token{token.EQL, token.NEQ, token.LSS, token.LEQ, token.GTR, token.GEQ}
)

// directLevelChecks returns the expressions that TestFeaturesAreAskedByName forbids. It has no type information, so it
// recognises a level by the name of its variable, field or method.
func directLevelChecks(root ast.Node) (checks []ast.Expr) {
	for node := range ast.Preorder(root) {
		switch node := node.(type) {
		case *ast.BinaryExpr:
			if slices.Contains(comparisons, node.Op) && (revealsLevel(node.X, node.Y) || revealsLevel(node.Y, node.X)) {
				checks = append(checks, node)
			}
		case *ast.SelectorExpr:
			if lacksID.MatchString(types.ExprString(node)) {
				checks = append(checks, node)
			}
		case *ast.SwitchStmt:
			for _, clause := range node.Body.List {
				for _, value := range clause.(*ast.CaseClause).List {
					if node.Tag != nil && revealsLevel(node.Tag, value) {
						checks = append(checks, value)
					}
				}
			}
		}
	}
	return checks
}

// revealsLevel reports whether comparing a value with a constant breaks the rule.
func revealsLevel(value, constant ast.Expr) bool {
	name, number := types.ExprString(value), types.ExprString(constant)
	isNumbered := levelValue.MatchString(name) && levelNumber.MatchString(number)
	isRaise := raisedIndex.MatchString(name) && number == "0"
	return levelConstant.MatchString(number) || isNumbered || isRaise
}
