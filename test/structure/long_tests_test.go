package structure

import (
	"go/ast"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// test/long-tests.txt lists the tests that make test skips. Every name in it must be that of a test, and every package
// must keep a test that is not on the list.
func TestLongTestsLeaveEveryPackageSome(t *testing.T) {
	isDeclared := listedTests(t, "long-tests.txt")
	hasQuickTest := map[string]bool{} // by directory; one without tests has no entry
	for _, f := range load(t) {
		for _, name := range f.testNames() {
			_, isLong := isDeclared[name]
			if isLong {
				isDeclared[name] = true
			}
			hasQuickTest[f.directory] = hasQuickTest[f.directory] || !isLong
		}
	}

	for name, found := range isDeclared {
		if !found {
			t.Errorf("test/long-tests.txt lists %s, which is not a test", name)
		}
	}
	for directory, found := range hasQuickTest {
		if !found {
			t.Errorf("test/long-tests.txt lists all tests of %s", directory)
		}
	}
}

// listedTests reads the test names in test/FILE. It maps each to false, so that the caller can mark those that it finds.
func listedTests(t *testing.T, file string) map[string]bool {
	list, err := os.ReadFile(filepath.Join(root, "test", file))
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string]bool{}
	for line := range strings.Lines(string(list)) {
		if name := strings.TrimSpace(line); name != "" && !strings.HasPrefix(name, "#") {
			listed[strings.TrimSuffix(name, " race")] = false
		}
	}
	return listed
}

func (f file) testNames() (names []string) {
	for _, declaration := range f.syntax.Decls {
		function, isFunction := declaration.(*ast.FuncDecl)
		if f.test && isFunction && strings.HasPrefix(function.Name.Name, "Test") && function.Name.Name != "TestMain" {
			names = append(names, function.Name.Name)
		}
	}
	return names
}
