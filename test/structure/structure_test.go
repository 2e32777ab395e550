// Package structure checks the rules of the source tree: imports, purity, locks and the versions of
// libraries. No other package uses it, and it starts no goroutine.
package structure

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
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

const (
	module                = "dems"
	root                  = "../.."
	everythingOfTheModule = "*"
)

// imports lists the packages of this module that the code (not the tests) of each directory may
// import. A directory's entry holds for everything below it, too. A package may always import
// packages below its own entry's directory.
//
// The shared packages in internal/ have no entry. Every package may use them, and their imports
// count as its own, so they offer no way around a rule.
var imports = map[string][]string{
	".":              {},
	"access":         {"."},
	"cluster":        {"."},
	"quorum":         {".", "cluster"},
	"fsm":            {".", "cluster", "quorum"},
	"backup":         {".", "cluster", "fsm"},
	"transport":      {".", "access", "cluster"},
	"frontend":       {".", "access", "cluster", "quorum"},
	"node":           {".", "access", "cluster", "quorum", "fsm", "backup", "transport"},
	"client":         {".", "access", "cluster", "backup"},
	"cmd/demsctl":    {".", "access", "cluster", "client", "drill", "cmd/internal"},
	"cmd/demsmirror": {".", "access", "client", "cmd/internal"},
	"cmd/internal":   {".", "cluster", "client"},
	"cmd/demsd":      {".", "access", "backup", "client", "cluster", "quorum", "frontend", "node", "transport"},
	"drill":          {".", "access", "cluster", "client"},
	"examples":       {".", "client"},
	"packaging":      {},
	// Code for tests. Nothing that ships may import it.
	"test":             {everythingOfTheModule},
	"test/structure":   {},
	"test/faultnet":    {},
	"test/removed":     {"cluster"},
	"test/conformance": {"."},
	"test/fakecluster": {".", "cluster", "frontend", "fsm", "backup"},
}

// libraries are modules on whose internal behaviour the code relies. The comments in node/election/doc.go and
// node/storage/bolt.go say where.
var libraries = []struct {
	module, checked string   // the version that the code was checked with
	users           []string // the directories whose code may import it
}{
	{"github.com/hashicorp/raft", "v1.7.3", []string{"node", "transport", "test/simulation", "test/testcluster"}},
	{"github.com/hashicorp/raft-boltdb/v2", "v2.3.1", []string{"node/storage"}},
	{"go.etcd.io/bbolt", "v1.5.1", []string{"node/storage"}},
}

// file is one Go file of the module.
type file struct {
	path      string // relative to the root, with slashes
	directory string
	test      bool
	generated bool
	lines     []string
	syntax    *ast.File
	positions *token.FileSet
}

var generatedMark = regexp.MustCompile(`(?m)^// Code generated .* DO NOT EDIT\.$`)

// files caches the result of load. It is filled during a test, and not at startup, because go test reruns a cached test
// only if a file that was opened during a test has changed.
var files []file

// parseModule parses every Go file of the module. Nested modules and testdata do not belong to it.
func parseModule() ([]file, error) {
	var all []file
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			_, goModErr := os.Stat(filepath.Join(name, "go.mod"))
			hidden := name != root && strings.HasPrefix(entry.Name(), ".")
			if entry.Name() == "testdata" || hidden || name != root && goModErr == nil {
				return fs.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(name, ".go") {
			return nil
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		positions := token.NewFileSet()
		syntax, err := parser.ParseFile(positions, name, data, parser.ParseComments)
		if err != nil {
			return err
		}
		relative, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		relative = filepath.ToSlash(relative)
		all = append(all, file{
			path: relative, directory: path.Dir(relative), test: strings.HasSuffix(relative, "_test.go"),
			generated: generatedMark.Match(data), lines: strings.Split(strings.TrimSuffix(string(data), "\n"), "\n"), syntax: syntax, positions: positions,
		})
		return nil
	})
	return all, err
}

// load returns all Go files of the module.
func load(t *testing.T) []file {
	t.Helper()
	if files == nil {
		all, err := parseModule()
		if err != nil {
			t.Fatal(err)
		}
		files = all
	}
	if len(files) == 0 {
		t.Fatal("no Go files found")
	}
	return files
}

// imported returns the paths that a file imports.
func (f file) imported(t *testing.T) []string {
	t.Helper()
	var paths []string
	for _, spec := range f.syntax.Imports {
		name, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, name)
	}
	return paths
}

// inside reports whether a directory is another one or below it.
func inside(directory, other string) bool {
	return directory == other || other != "." && strings.HasPrefix(directory, other+"/")
}

// rule returns the entry of imports that applies to a directory.
func rule(directory string) (owner string, allowed []string, found bool) {
	for owner := directory; ; owner = path.Dir(owner) {
		if allowed, found := imports[owner]; found && (owner != "." || directory == ".") {
			return owner, allowed, true
		}
		if owner == "." {
			return "", nil, false
		}
	}
}

// directoryOf returns the directory of an imported package, if it belongs to this module.
func directoryOf(name string) (directory string, ours bool) {
	if name == module {
		return ".", true
	}
	return strings.CutPrefix(name, module+"/")
}

// withShared returns a file and the code in internal/ that it uses, directly or not.
func (f file) withShared(t *testing.T) []file {
	t.Helper()
	reached, seen := []file{f}, map[string]bool{}
	for i := 0; i < len(reached); i++ {
		for _, name := range reached[i].imported(t) {
			target, ours := directoryOf(name)
			if !ours || !inside(target, "internal") || seen[target] {
				continue
			}

			seen[target] = true
			for _, other := range load(t) {
				if other.directory == target && !other.test {
					reached = append(reached, other)
				}
			}
		}
	}
	return reached
}

func TestImportDirections(t *testing.T) {
	for _, f := range load(t) {
		if f.test || inside(f.directory, "internal") {
			continue
		}
		owner, allowed, found := rule(f.directory)
		if !found {
			t.Errorf("%s: no rule says what this directory may import; add one to imports", f.path)
			continue
		}

		for _, used := range f.withShared(t) {
			for _, name := range used.imported(t) {
				target, ours := directoryOf(name)
				switch {
				case !ours && f.directory == "." && strings.Contains(strings.SplitN(name, "/", 2)[0], "."): // a domain name
					t.Errorf("%s imports %s: the root package needs the standard library only", used.path, name)
				case !ours, inside(target, "internal"), inside(target, owner):
				case slices.Contains(allowed, everythingOfTheModule):
				case !slices.ContainsFunc(allowed, func(directory string) bool { return inside(target, directory) }):
					t.Errorf("%s imports %s, on which %s may not depend", used.path, name, owner)
				}
			}
		}
	}
}

// The model is a second implementation of the booking rules, against which the state machine is checked. Shared code
// could give both the same bug, so they may have only the root package and internal/feature in common.
func TestModelSharesNoCode(t *testing.T) {
	isModel := func(directory string) bool {
		return directory == "internal/oracle/model" || directory == "internal/oracle/naive"
	}
	for _, f := range load(t) {
		for _, name := range f.imported(t) {
			switch target, ours := directoryOf(name); {
			case f.test, !ours, target == ".", target == "internal/feature", inside(f.directory, "drill"):
			case isModel(f.directory) != isModel(target):
				t.Errorf("%s imports %s: the model stands alone, and only drills and tests use it", f.path, name)
			}
		}
	}
}

func TestLibraryUsers(t *testing.T) {
	for _, f := range load(t) {
		for _, library := range libraries {
			if f.test || slices.ContainsFunc(library.users, func(directory string) bool { return inside(f.directory, directory) }) {
				continue
			}
			for _, name := range f.imported(t) {
				if name == library.module || strings.HasPrefix(name, library.module+"/") {
					t.Errorf("%s imports %s", f.path, name)
				}
			}
		}
	}
}

// TestOneJSONParser keeps the programs from parsing with encoding/json, which accepts repeated
// fields and invalid UTF-8.
func TestOneJSONParser(t *testing.T) {
	for _, f := range load(t) {
		at := slices.Index(f.imported(t), "encoding/json")
		if f.test || inside(f.directory, "test") || at < 0 {
			continue
		}

		name := "json"
		if alias := f.syntax.Imports[at].Name; alias != nil {
			name = alias.Name
		}
		if slices.ContainsFunc(f.lines, regexp.MustCompile(`\b`+name+`\.(Unmarshal|NewDecoder|Valid)\(`).MatchString) {
			t.Errorf("%s parses with encoding/json; use encoding/json/v2", f.path)
		}
	}
}

// TestLibraryVersions fails when a library is upgraded. Check every place that relies on its
// internal behaviour, and then change the version above.
func TestLibraryVersions(t *testing.T) {
	data, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	for _, library := range libraries {
		if !strings.Contains(string(data), "\t"+library.module+" "+library.checked+"\n") {
			t.Errorf("go.mod has another version of %s than %s, with which the code was checked", library.module, library.checked)
		}
	}
}

// TestPurity shows that the domain and the state machine cannot depend on anything but their input:
// no clock, no randomness, no I/O, no goroutines.
func TestPurity(t *testing.T) {
	impure := []string{"math/rand", "math/rand/v2", "crypto/rand", "os", "net", "net/http", "syscall", "log", "log/slog", "hash/maphash"}
	clock := []string{"Now", "Since", "Until", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick", "Sleep"}
	pure := map[string]file{}
	for _, f := range load(t) {
		if f.test || f.directory != "." && !inside(f.directory, "cluster") && !inside(f.directory, "quorum") && !inside(f.directory, "fsm") {
			continue
		}
		for _, used := range f.withShared(t) {
			pure[used.path] = used
		}
	}

	for _, f := range pure {
		for _, name := range f.imported(t) {
			if slices.Contains(impure, name) {
				t.Errorf("%s imports %s", f.path, name)
			}
		}
		ast.Inspect(f.syntax, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.GoStmt:
				t.Errorf("%s starts a goroutine", f.positions.Position(node.Pos()))
			case *ast.SelectorExpr:
				if of, ok := node.X.(*ast.Ident); ok && of.Name == "time" && slices.Contains(clock, node.Sel.Name) {
					t.Errorf("%s uses time.%s", f.positions.Position(node.Pos()), node.Sel.Name)
				}
			}
			return true
		})
	}
}

// receiverType returns the name of the type that a method belongs to.
func receiverType(method *ast.FuncDecl) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(method.Recv.List[0].Type), "*"), "[")
	return name
}

func TestPackageNames(t *testing.T) {
	meaningless := regexp.MustCompile(`^(util|utils|common|helper|helpers|misc|shared|base|lib)$`)
	for _, f := range load(t) {
		name := strings.TrimSuffix(f.syntax.Name.Name, "_test")
		if meaningless.MatchString(name) || meaningless.MatchString(path.Base(f.directory)) {
			t.Errorf("%s: a package is named after what it provides, not %s", f.path, name)
		}
	}
}

func TestPackageComments(t *testing.T) {
	commented, names := map[string]bool{}, map[string]string{}
	for _, f := range load(t) {
		commented[f.directory] = commented[f.directory] || f.generated
		if !strings.HasSuffix(f.syntax.Name.Name, "_test") {
			names[f.directory] = f.syntax.Name.Name
		}
		text := f.syntax.Doc.Text()
		start := "Package " + f.syntax.Name.Name + " "
		if f.syntax.Name.Name == "main" {
			start = "Command " + path.Base(f.directory) + " "
		}
		if strings.HasPrefix(text, start) {
			commented[f.directory] = true
		} else if text != "" && !f.generated {
			t.Errorf("%s: the package comment begins %.30q, not %q", f.path, text, start)
		}
	}
	for directory, found := range commented {
		if !found {
			t.Errorf("%s: package %s has no package comment", directory, names[directory])
		}
	}
}

// TestNoUnfinishedMarks finds the usual marks of unfinished work.
func TestNoUnfinishedMarks(t *testing.T) {
	// The words are split so that a search for them does not find this file.
	mark := regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|XX` + `X|HA` + `CK)\b`)
	for _, f := range load(t) {
		for _, group := range f.syntax.Comments {
			for _, comment := range group.List {
				if found := mark.FindString(comment.Text); found != "" {
					t.Errorf("%s: %s", f.positions.Position(comment.Pos()), found)
				}
			}
		}
	}
}

// TestSkippingIsExplained lets a test skip itself only with a reason, and never for -short.
func TestSkippingIsExplained(t *testing.T) {
	for _, f := range load(t) {
		ast.Inspect(f.syntax, func(node ast.Node) bool {
			call, ok := node.(*ast.CallExpr)
			if !ok {
				return true
			}
			selector, ok := call.Fun.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if selector.Sel.Name == "SkipNow" || selector.Sel.Name == "Skip" && f.test && len(call.Args) == 0 {
				t.Errorf("%s: skips without a reason", f.positions.Position(call.Pos()))
			}
			if of, ok := selector.X.(*ast.Ident); ok && of.Name == "testing" && selector.Sel.Name == "Short" {
				t.Errorf("%s: asks for -short; list a slow test in test/long-tests.txt instead", f.positions.Position(call.Pos()))
			}
			return true
		})
	}
}

// TestDocumentsNameExistingCode finds names in the documents that look like Go declarations but do
// not exist.
func TestDocumentsNameExistingCode(t *testing.T) {
	words := map[string]bool{}
	for _, f := range load(t) {
		ast.Inspect(f.syntax, func(node ast.Node) bool {
			if name, ok := node.(*ast.Ident); ok {
				words[name.Name] = true
			}
			return true
		})
	}
	var documents []string
	err := filepath.WalkDir(filepath.Join(root, "docs"), func(name string, _ fs.DirEntry, err error) error {
		if filepath.Base(name) == "decisions" {
			return fs.SkipDir // they also name what was decided against
		}
		if filepath.Ext(name) == ".md" {
			documents = append(documents, name)
		}
		return err
	})
	if err != nil || len(documents) == 0 {
		t.Fatal("no documents found", err)
	}
	// This matches `package.Name`, `Type.Field` and `TestName`.
	name := regexp.MustCompile("`([A-Za-z]+)\\.([A-Za-z]+)`|`(Test[A-Za-z]+)`")
	for _, document := range documents {
		text, err := os.ReadFile(document)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range name.FindAllStringSubmatch(string(text), -1) {
			for _, part := range match[1:] {
				isFileName := match[0] == strings.ToLower(match[0]) || match[2] == "md" || match[2] == "log"
				if part != "" && !words[part] && !isFileName {
					t.Errorf("%s: nothing is called %s", filepath.Base(document), match[0])
				}
			}
		}
	}
}
