package structure

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// mayAskBelowFloor lists the only files and directories that may ask for a feature at or below feature.Floor. A name
// that ends in a slash includes everything below it.
var mayAskBelowFloor = map[string][]string{
	"replay": {
		"fsm/", "internal/ending/", "node/internal/state/trial.go", "node/internal/archive/archive.go",
		// These say which level a command, a query or an entry needs, and how it is encoded there.
		"catalogue.go", "operation.go", "parameter.go", "internal/field/", "cluster/change.go", "cluster/revocation.go",
		"cluster/time.go",
	},
	"the raise": {"node/storage/level.go", "cmd/demsd/internal/host/aside.go"},
	"backups": {
		"backup/", "node/offline/", "node/storage/restore.go", "frontend/internal/backups/saver.go", "cmd/demsd/restore.go",
		"cmd/demsctl/snapshot.go",
	},
	"the oracle": {"internal/oracle/", "drill/linearizability/possibilities.go"},
}

// A cluster below the floor raises itself before it serves anybody. Front ends, the tools and the protocol therefore
// assume every feature up to the floor, and a branch for its absence would be dead code.
func TestOnlyStoredDataAsksBelowTheFloor(t *testing.T) {
	old := namesUpToFloor(t)
	used := map[string]bool{}
	for _, f := range load(t) {
		if f.test || inside(f.directory, "test") || f.directory == "internal/feature" {
			continue
		}

		for _, question := range old.usesIn(f.syntax) {
			exception := exceptionFor(f.path)
			used[exception] = true
			if exception == "" {
				t.Errorf("%s: every cluster that serves clients has this feature or level: assume it", f.positions.Position(question))
			}
		}
	}

	for purpose, names := range mayAskBelowFloor {
		for _, name := range names {
			if !used[name] {
				t.Errorf("%s needs no exception for %s", name, purpose)
			}
		}
	}
}

// exceptionFor returns the name in mayAskBelowFloor that covers file, or "".
func exceptionFor(file string) string {
	for _, names := range mayAskBelowFloor {
		for _, name := range names {
			if file == name || strings.HasSuffix(name, "/") && strings.HasPrefix(file, name) {
				return name
			}
		}
	}
	return ""
}

// oldNames has, for each import path, the names that stand for a feature or a level up to the floor.
type oldNames map[string][]string

// namesUpToFloor reads the floor and the features' levels from the source of internal/feature.
func namesUpToFloor(t *testing.T) oldNames {
	t.Helper()
	source, err := os.ReadFile(filepath.Join(root, "internal/feature/feature.go"))
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^const Floor = (\d+)$`).FindSubmatch(source)
	if found == nil {
		t.Fatal("internal/feature declares no Floor")
	}
	floor, _ := strconv.Atoi(string(found[1])) // these are digits

	old := oldNames{"dems/internal/ending": {"RuleAt"}}
	for _, row := range regexp.MustCompile(`\b([A-Z]\w+): (\d+),`).FindAllStringSubmatch(string(source), -1) {
		if level, _ := strconv.Atoi(row[2]); level <= floor {
			old["dems/internal/feature"] = append(old["dems/internal/feature"], row[1])
		}
	}
	for level := 1; level <= floor; level++ {
		old["dems/cluster"] = append(old["dems/cluster"], "Level"+strconv.Itoa(level))
	}
	return old
}

// usesIn returns where file uses one of the names, whatever it calls their package.
func (old oldNames) usesIn(file *ast.File) (uses []token.Pos) {
	byLocalName := map[string][]string{}
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		local := path.Base(imported)
		if spec.Name != nil {
			local = spec.Name.Name
		}
		byLocalName[local] = old[imported]
	}

	for node := range ast.Preorder(file) {
		selector, isSelector := node.(*ast.SelectorExpr)
		if !isSelector {
			continue
		}
		if qualifier, ok := selector.X.(*ast.Ident); ok && slices.Contains(byLocalName[qualifier.Name], selector.Sel.Name) {
			uses = append(uses, selector.Pos())
		}
	}
	return uses
}

func TestUsesOfOldNames(t *testing.T) {
	const head = `package p; import ("dems/cluster"; "dems/internal/feature"; f "dems/internal/feature"); var _ = `
	old := namesUpToFloor(t)
	for text, want := range map[string]int{
		"feature.Has(level, feature.Topology)":   1, // the first level with a feature
		"feature.Has(level, feature.Outbox)":     1, // the floor's own
		"f.Seating.Level()":                      1,
		"max(level, cluster.Level9)":             1,
		"feature.Has(level, needed)":             0,
		"level < cluster.Floor":                  0,
		"history.Level1":                         0, // a field
		"feature.FirstVersion(cluster.MaxLevel)": 0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", head+text, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(old.usesIn(file)); got != want {
			t.Errorf("%s has %d, want %d", text, got, want)
		}
	}
}

// scriptLevelCheck matches JavaScript that compares a level with a number, or gives such a number a name.
var scriptLevelCheck = regexp.MustCompile(`(?i)level(\(\))?( \?\? \d+)?\)? *([<>]=?|[!=]==?) *[1-9]|\bconst \w*level\w* = \d`)

func TestConsoleAssumesTheFloor(t *testing.T) {
	for text, want := range map[string]bool{
		"registry.level >= 7": true, "(view.level ?? 0) < 4": true, "const offlineLevel = 9": true,
		"node.maxLevel > view.level": false,
	} {
		if scriptLevelCheck.MatchString(text) != want {
			t.Errorf("%s is a check of the level: got %v", text, !want)
		}
	}

	console, scripts := os.DirFS(filepath.Join(root, "frontend/console")), 0
	err := fs.WalkDir(console, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".js" {
			return err
		}
		scripts++
		source, err := fs.ReadFile(console, name)
		for _, check := range scriptLevelCheck.FindAll(source, -1) {
			t.Errorf("frontend/console/%s: %s: every cluster that serves clients has that level: assume it", name, check)
		}
		return err
	})
	if err != nil || scripts == 0 {
		t.Fatalf("read %d scripts: %v", scripts, err)
	}
}
