package language

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	// keyLiteral is laxer than keyShape, so that it also matches a mistyped key.
	keyLiteral    = regexp.MustCompile(`['"]([a-z]\w*(?:\.\w+)+)['"]`)
	scriptComment = regexp.MustCompile(`(?m)^\s*(//|/\*|\*).*$`)
)

func TestCodeAndCataloguesHaveTheSameKeys(t *testing.T) {
	keys := slices.Sorted(maps.Keys(English().entries))
	for _, fault := range faultsOfUses(t, os.DirFS("../.."), keys) {
		t.Error(fault)
	}
}

func TestFaultsOfUsesAreFound(t *testing.T) {
	const (
		importer = "package a\nimport \"dems/internal/language\"\n"
		script   = "frontend/console/visitor/a.js"
	)
	keys := []string{"language.name", "mail.hello", "seat.taken"}
	for name, test := range map[string]struct{ path, content, want string }{
		"a key in Go":              {"a/a.go", importer + `var a = "seat.taken"`, ""},
		"a key in a script":        {script, `t('seat.taken'); load('hall.js');`, ""},
		"an unknown key in Go":     {"a/a.go", importer + `var a = "seat.free"`, "a/a.go uses seat.free"},
		"beside the import":        {"mail/other.go", `package mail; var a = "mail.good_bye"`, "mail/other.go uses mail.good_bye"},
		"an unknown key in script": {script, "html`${t('seat.free')}`", "a.js uses seat.free"},
		"a mail key in a script":   {script, `t('mail.hello')`, "a.js uses mail.hello, which pages don't get"},
		"no use":                   {script, `t(key)`, "seat.taken is not used"},
		"only a test":              {"a/a_test.go", importer + `var a = "seat.taken"`, "seat.taken is not used"},
		"only a test's helper":     {"test/a/a.go", importer + `var a = "seat.taken"`, "seat.taken is not used"},
		"only a comment in Go":     {"a/a.go", importer + `// "seat.taken"`, "seat.taken is not used"},
		"only a comment in script": {script, `  // t('seat.taken')`, "seat.taken is not used"},
		"only an unrelated string": {"a/a.go", `package a; var a = "seat.taken"`, "seat.taken is not used"},
	} {
		tree := fstest.MapFS{
			"mail/mail.go": {Data: []byte(importer + `var a = "mail.hello"`)},
			test.path:      {Data: []byte(test.content)},
		}
		got := strings.Join(faultsOfUses(t, tree, keys), "; ")
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: found %q, want %q", name, got, test.want)
		}
	}
}

// faultsOfUses compares keys with the literals in the product's code in tree. A literal counts as a key if it begins
// with the area of any key.
func faultsOfUses(t *testing.T, tree fs.FS, keys []string) (faults []string) {
	isArea := map[string]bool{}
	for _, key := range keys {
		isArea[areaOf(key)] = true
	}

	isUsed := map[string]bool{}
	for file, literals := range literalsOfProduct(t, tree) {
		for _, literal := range literals {
			isUsed[literal] = true
			switch {
			case !isArea[areaOf(literal)]:
			case !slices.Contains(keys, literal):
				faults = append(faults, file+" uses "+literal+", which is not in the catalogues")
			case path.Ext(file) == ".js" && strings.HasPrefix(literal, mailPrefix):
				faults = append(faults, file+" uses "+literal+", which pages don't get")
			}
		}
	}

	for _, key := range keys {
		if !isUsed[key] && areaOf(key) != "language" {
			faults = append(faults, key+" is not used")
		}
	}
	slices.Sort(faults)
	return faults
}

func areaOf(key string) string {
	area, _, _ := strings.Cut(key, ".")
	return area
}

// literalsOfProduct returns the literals that look like keys, for each script of the console, and for each file of the
// Go packages that import this one. Other packages have many such strings, as names of files and hosts.
func literalsOfProduct(t *testing.T, tree fs.FS) map[string][]string {
	t.Helper()
	literals := map[string][]string{}
	goSources := map[string][]byte{}
	isImporter := map[string]bool{} // by directory

	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isHidden := name != "." && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && (isHidden || slices.Contains([]string{"test", "testdata", "node_modules"}, entry.Name())) {
			return fs.SkipDir
		}
		isScript := strings.HasPrefix(name, "frontend/console/") && path.Ext(name) == ".js"
		isGo := path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go")
		if !isScript && !isGo {
			return nil
		}

		source, err := fs.ReadFile(tree, name)
		if isScript {
			literals[name] = keyLiteralsIn(scriptComment.ReplaceAllString(string(source), ""))
			return err
		}
		goSources[name] = source
		if strings.Contains(string(source), `"dems/internal/language"`) {
			isImporter[path.Dir(name)] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	for name, source := range goSources {
		if isImporter[path.Dir(name)] {
			literals[name] = keyLiteralsInGo(source)
		}
	}
	return literals
}

func keyLiteralsIn(source string) (literals []string) {
	for _, match := range keyLiteral.FindAllStringSubmatch(source, -1) {
		literals = append(literals, match[1])
	}
	return literals
}

func keyLiteralsInGo(source []byte) (literals []string) {
	var tokens scanner.Scanner
	tokens.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	for {
		switch _, kind, text := tokens.Scan(); kind {
		case token.EOF:
			return literals
		case token.STRING:
			literals = append(literals, keyLiteralsIn(text)...)
		}
	}
}
