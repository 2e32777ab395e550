package instrument

import (
	"go/parser"
	"go/token"
	"slices"
	"strings"
	"testing"
)

const importClause = `; import _tripwire "dems/test/sweep/instrument/tripwire"`

func everything(string) bool { return true }

func TestSwitchIsInsertedOnTheSameLine(t *testing.T) {
	plain := func(name string) string { return ` if _tripwire.IsArmed() { _ = _tripwire.Trip("` + name + `") };` }
	failing := func(result string) string {
		return ` if _tripwire.IsArmed() { if ` + result + ` = _tripwire.Trip("a/b.f"); ` + result + ` != nil { return } };`
	}
	tests := []struct {
		name, source, want string
		function           Function
	}{
		{"empty body", "func f() {}", "func f() {" + plain("a/b.f") + "}", Function{"a/b.f", false}},
		{"method of a generic type", "func (s *S[K, V]) f() { g() }", "func (s *S[K, V]) f() {" + plain("a/b.S.f") + " g() }", Function{"a/b.S.f", false}},
		{"error is not last", "func f() (error, int) {\n}", "func f() (error, int) {" + plain("a/b.f") + "\n}", Function{"a/b.f", false}},
		{"only an error", "func f() error { // why\n}", "func f() (_tripped error) {" + failing("_tripped") + " // why\n}", Function{"a/b.f", true}},
		{"unnamed results", "func f() (\n*T,\nerror,\n) {}", "func f() (\n_ *T,\n_tripped error,\n) {" + failing("_tripped") + "}", Function{"a/b.f", true}},
		{"named results", "func f() (other, err error) {}", "func f() (other, err error) {" + failing("err") + "}", Function{"a/b.f", true}},
		{"blank error", "func f() (n int, _ error) {}", "func f() (n int, _tripped_ error) {" + failing("_tripped_") + "}", Function{"a/b.f", true}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, functions, err := rewrite("a/b/c.go", []byte("package b\n"+test.source), everything)
			if want := "package b" + importClause + "\n" + test.want; err != nil || string(got) != want {
				t.Errorf("got %s and the error %v, want %s", got, err, want)
			}
			if !slices.Equal(functions, []Function{test.function}) {
				t.Errorf("got the functions %v, want %v", functions, test.function)
			}
			if _, err := parser.ParseFile(token.NewFileSet(), "c.go", got, 0); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestOnlyWantedFunctionsGetASwitch(t *testing.T) {
	const source = "package dems\nfunc f() {}\nfunc g() {}\nfunc inAssembly()\nvar literal = func() {}\n"

	got, functions, err := rewrite("c.go", []byte(source), func(name string) bool { return name != "dems.f" })
	if err != nil || strings.Count(string(got), "Trip(") != 1 || !slices.Equal(functions, []Function{{Name: "dems.g"}}) {
		t.Errorf("got %s with %v and the error %v, want a switch only in dems.g", got, functions, err)
	}

	// An unused import would not compile.
	got, _, err = rewrite("c.go", []byte(source), func(string) bool { return false })
	if err != nil || string(got) != source {
		t.Errorf("got %s and the error %v, want the file unchanged", got, err)
	}
}
