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

// levelDefinitions are the functions that may ask for a level by its number, by folder and name.
var levelDefinitions = []string{
	"cluster.HasBegun", "cluster.HasID",
	"cmd/demsd.checkLevel",              // the range of a flag
	"frontend/rest.next",                // it passes on the ID of a page, which a failed one lacks
	"fsm.raise",                         // it checks the ID that a raise proposes
	"node/internal/offline.findBackups", // it matches backups with log files by their cluster IDs
	// The fields and habits of each protocol between servers.
	"transport.protocols", "transport.keepsStreams", "transport.useProtocol", "transport.statusFields",
	"transport.OutdatedFrontEnds",
}

// TestFeaturesAreAskedByName holds the rule that lets a higher level keep every feature: shipped code asks
// internal/feature, and never concludes from a level's number, the history or the ID what a cluster can do.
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
			for _, question := range levelQuestions(declaration) {
				used[name] = true
				if !slices.Contains(levelDefinitions, name) {
					t.Errorf("%s: %s: use feature.Has, Topology.HasID or History.HasBegun",
						f.positions.Position(question.Pos()), types.ExprString(question))
				}
			}
		}
	}

	for _, name := range levelDefinitions {
		if !used[name] {
			t.Errorf("%s needs no exception", name)
		}
	}
}

func TestLevelQuestions(t *testing.T) {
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
		"view.Level == 0 || h.Raised > h.Version":         0, // 0 is no level
		"max(level, cluster.Level1) < wanted":             0,
		"len(h.Level1) > 0 && h.Level1 != nil":            0,
	} {
		expression, err := parser.ParseExpr(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(levelQuestions(expression)); got != want {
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

// levelQuestions returns the expressions that break the rule. It reads syntax only, so it knows a level by its name.
func levelQuestions(root ast.Node) (questions []ast.Expr) {
	for node := range ast.Preorder(root) {
		switch node := node.(type) {
		case *ast.BinaryExpr:
			if slices.Contains(comparisons, node.Op) && (asksForLevel(node.X, node.Y) || asksForLevel(node.Y, node.X)) {
				questions = append(questions, node)
			}
		case *ast.SelectorExpr:
			if lacksID.MatchString(types.ExprString(node)) {
				questions = append(questions, node)
			}
		case *ast.SwitchStmt:
			for _, clause := range node.Body.List {
				for _, value := range clause.(*ast.CaseClause).List {
					if node.Tag != nil && asksForLevel(node.Tag, value) {
						questions = append(questions, value)
					}
				}
			}
		}
	}
	return questions
}

// asksForLevel reports whether comparing a value with a constant breaks the rule.
func asksForLevel(value, constant ast.Expr) bool {
	name, number := types.ExprString(value), types.ExprString(constant)
	isNumbered := levelValue.MatchString(name) && levelNumber.MatchString(number)
	isRaise := raisedIndex.MatchString(name) && number == "0"
	return levelConstant.MatchString(number) || isNumbered || isRaise
}
