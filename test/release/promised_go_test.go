//go:build linux

package release

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// unneededNames matches members of the client's types that are not promised, and what only they lead to. Neither the last
// release's pages nor go doc -all dems/client show them, and no program needs them in order to use the client.
var unneededNames = regexp.MustCompile(`dems\.(Places?|ExtensionParameters|Position\.Place)\b|` +
	`dems\.Browse\)\.Range\(|dems\.Cities\)\.ParseBrowse\(|dems\.(Details|EventBody)\)\.Fields\(`)

// TestPromisedGoNames checks that everything in the last release's dems/client still has its name and its type. So must
// the names in other packages that the client's signatures lead to, and those that its documentation or a page mentions.
func TestPromisedGoNames(t *testing.T) {
	t.Parallel()
	source := harness.SharedSource(t, harness.LastRelease)
	docs := harness.RunTool(t, source, "go", "doc", "-all", "dems/client")
	for _, name := range userPages(t) {
		docs += readReleased(t, name)
	}

	promised := declare(clientPackages(t, source)...).neededFor("dems/client", docs)
	maps.DeleteFunc(promised, func(line string, _ bool) bool { return unneededNames.MatchString(line) })
	offered := declare(clientPackages(t, checkout)...).all()
	expectKept(t, promised, offered, "func dems.ParseUserID(string) (dems.UserID, bool)")
}

// clientPackages returns dems/client and the packages of the module that it depends on, as compiled in the directory source.
func clientPackages(t *testing.T, source string) (packages []*types.Package) {
	exportFiles := map[string]string{}
	list := harness.RunTool(t, source, "go", "list", "-trimpath", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", "dems/client")
	for line := range strings.SplitSeq(list, "\n") {
		importPath, file, _ := strings.Cut(line, " ")
		exportFiles[importPath] = file
	}

	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(importPath string) (io.ReadCloser, error) {
		return os.Open(exportFiles[importPath])
	})
	for importPath := range exportFiles {
		if importPath == "dems" || strings.HasPrefix(importPath, "dems/") {
			imported, err := compiled.Import(importPath)
			harness.MustSucceed(t, err)
			packages = append(packages, imported)
		}
	}
	return packages
}

// declarations describes exported names. Its keys have the form "dems/client.Config".
type declarations map[string]declaration

type declaration struct {
	lines []string // the declaration itself, and the fields and methods of a type
	// valueOf is the type for which this name provides values, as a constant or a constructor. It is empty for other names.
	valueOf string
}

var (
	qualifiedName = regexp.MustCompile(`\bdems[\w/]*\.[A-Z]\w*`)
	parameterName = regexp.MustCompile(`(\(|, )\w+ `)
	constructor   = regexp.MustCompile(`^(New|Parse)`)
)

// describeType leaves out the names of parameters, on which no caller depends.
func describeType(typ types.Type) string {
	// 0.12.0 names these types through a module in which, since Go 1.27, they are aliases of the standard library's.
	text := strings.ReplaceAll(typ.String(), "github.com/go-json-experiment/json/jsontext.", "encoding/json/jsontext.")
	return parameterName.ReplaceAllString(text, "$1")
}

func describeSignature(typ types.Type) string { return strings.TrimPrefix(describeType(typ), "func") }

func declare(packages ...*types.Package) declarations {
	all := declarations{}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if token.IsExported(name) {
				all[p.Path()+"."+name] = declarationOf(p.Path()+"."+name, p.Scope().Lookup(name))
			}
		}
	}
	return all
}

func declarationOf(name string, object types.Object) (d declaration) {
	typ := object.Type()
	switch object := object.(type) {
	case *types.Const:
		d.lines = []string{"const " + name + " " + describeType(typ)}
		d.valueOf = typ.String()
	case *types.Var:
		d.lines = []string{"var " + name + " " + describeType(typ)}
	case *types.Func:
		d.lines = []string{"func " + name + describeSignature(typ)}
		if results := object.Signature().Results(); constructor.MatchString(object.Name()) && results.Len() > 0 {
			d.valueOf = strings.TrimPrefix(results.At(0).Type().String(), "*")
		}
	case *types.TypeName:
		d.lines = append(shapeOf(name, typ), methodsOf(name, typ)...)
	}
	return d
}

// shapeOf describes the type name without its methods. A struct may gain fields, so each has its own line.
func shapeOf(name string, typ types.Type) []string {
	if _, isStruct := typ.Underlying().(*types.Struct); !isStruct {
		return []string{"type " + name + " " + describeType(typ.Underlying())}
	}
	lines := append(fieldsOf(name, typ), "type "+name+" struct")
	if types.Comparable(typ) {
		lines = append(lines, "type "+name+" is comparable")
	}
	return lines
}

// fieldsOf describes the exported fields of typ, including promoted ones, as those of the type name.
func fieldsOf(name string, typ types.Type) (lines []string) {
	if pointer, isPointer := typ.(*types.Pointer); isPointer {
		typ = pointer.Elem()
	}
	structure, isStruct := typ.Underlying().(*types.Struct)
	if !isStruct {
		return nil
	}
	for field := range structure.Fields() {
		if field.Exported() {
			lines = append(lines, "field "+name+"."+field.Name()+" "+describeType(field.Type()))
		}
		if field.Embedded() {
			lines = append(lines, fieldsOf(name, field.Type())...)
		}
	}
	return lines
}

func methodsOf(name string, typ types.Type) (lines []string) {
	for receiver, receiverType := range map[string]types.Type{name: typ, "*" + name: types.NewPointer(typ)} {
		for method := range types.NewMethodSet(receiverType).Methods() {
			if method.Obj().Exported() {
				lines = append(lines, fmt.Sprintf("method (%s).%s%s", receiver, method.Obj().Name(), describeSignature(method.Type())))
			}
		}
	}
	return lines
}

func (d declarations) all() promises {
	lines := promises{}
	for _, declared := range d {
		for _, line := range declared.lines {
			lines[line] = true
		}
	}
	return lines
}

// neededFor returns what a program needs in order to use the package importPath and the names in docs: those names, the
// types that they refer to, and the constants and constructors of those types.
func (d declarations) neededFor(importPath, docs string) promises {
	needed := declarations{}
	var need func(text string)
	need = func(text string) {
		for _, name := range qualifiedName.FindAllString(text, -1) {
			if _, isDone := needed[name]; isDone {
				continue
			}
			needed[name] = d[name]
			need(strings.Join(d[name].lines, "\n"))
			for other, declared := range d {
				if declared.valueOf == name {
					need(other)
				}
			}
		}
	}

	need(docs)
	for name := range d {
		if strings.HasPrefix(name, importPath+".") {
			need(name)
		}
	}
	return needed.all()
}

func TestBrokenGoNamesAreFound(t *testing.T) {
	const docs = "Call dems.Book."
	const source = `package dems
		type Seat struct { Row int; holder }
		type holder struct { Name string }
		type Outcome uint8
		const Booked Outcome = 1
		func (Seat) Free() bool
		func ParseSeat(text string) Seat
		func Book(seat Seat) Outcome
		func Undocumented()`
	compile := func(t *testing.T, source string) declarations {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "", source, 0)
		harness.MustSucceed(t, err)
		checked, err := (&types.Config{IgnoreFuncBodies: true}).Check("dems", files, []*ast.File{file}, nil)
		harness.MustSucceed(t, err)
		return declare(checked)
	}
	promised := compile(t, source).neededFor("dems/client", docs)

	expectEditsJudged(t, source, map[string]edit{
		"new parameter":        {"seat Seat", "seat Seat, n int", "func dems.Book(dems.Seat) dems.Outcome"},
		"type of a field":      {"Row int", "Row string", "field dems.Seat.Row int"},
		"promoted field":       {"Name", "Guest", "field dems.Seat.Name string"},
		"no longer comparable": {"Row int", "Row int; Tags []string", "type dems.Seat is comparable"},
		"pointer receiver":     {"(Seat) Free", "(*Seat) Free", "method (dems.Seat).Free() bool"},
		"constant":             {"Booked", "Sold", "const dems.Booked dems.Outcome"},
		"constructor":          {"ParseSeat", "SeatOf", "func dems.ParseSeat(string) dems.Seat"},
		"new field":            {from: "Row int", to: "Row int; Aisle bool"},
		"name of a parameter":  {from: "seat Seat", to: "s Seat"},
		"undocumented name":    {from: "func Undocumented()", to: ""},
	}, func(t *testing.T, edited string) []string { return promised.missingFrom(compile(t, edited).all()) })
}
