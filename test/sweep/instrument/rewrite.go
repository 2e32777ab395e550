package instrument

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
)

// The names that the inserted code declares. No source file uses them.
const (
	importName = "_tripwire"
	errorName  = "_tripped"
)

// insertion is text to insert before a position. It never contains a newline, so line numbers stay the same.
type insertion struct {
	at   token.Pos
	text string
}

// rewrite returns text with a switch in each wanted function, and those functions. file is relative to the module's root.
// A function literal gets no switch, because it has no name by which a case could be repeated.
func rewrite(file string, text []byte, isWanted func(name string) bool) ([]byte, []Function, error) {
	positions := token.NewFileSet()
	syntax, err := parser.ParseFile(positions, file, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, nil, err
	}

	var functions []Function
	insertions := []insertion{{syntax.Name.End(), fmt.Sprintf("; import %s %q", importName, "dems/"+tripwireDir)}}
	for _, declaration := range syntax.Decls {
		f, isFunction := declaration.(*ast.FuncDecl)
		if !isFunction || f.Body == nil {
			continue
		}
		function := Function{Name: nameOf(file, f), ReturnsError: returnsError(f)}
		if isWanted(function.Name) {
			functions = append(functions, function)
			insertions = append(insertions, switchFor(f, function)...)
		}
	}
	if len(functions) == 0 {
		return text, nil, nil
	}

	slices.SortStableFunc(insertions, func(a, b insertion) int { return cmp.Compare(a.at, b.at) })
	var result []byte
	copied := 0
	for _, i := range insertions {
		offset := positions.Position(i.at).Offset
		result = append(result, text[copied:offset]...)
		result = append(result, i.text...)
		copied = offset
	}
	return append(result, text[copied:]...), functions, nil
}

func nameOf(file string, f *ast.FuncDecl) string {
	name := path.Dir(file)
	if name == "." {
		name = "dems"
	}
	if f.Recv != nil {
		// The type's name precedes its type parameters.
		for node := range ast.Preorder(f.Recv.List[0].Type) {
			if receiver, isName := node.(*ast.Ident); isName {
				name += "." + receiver.Name
				break
			}
		}
	}
	return name + "." + f.Name.Name
}

func returnsError(f *ast.FuncDecl) bool {
	if f.Type.Results.NumFields() == 0 {
		return false
	}
	results := f.Type.Results.List
	last, isName := results[len(results)-1].Type.(*ast.Ident)
	return isName && last.Name == "error"
}

func switchFor(f *ast.FuncDecl, function Function) []insertion {
	top := f.Body.Lbrace + 1
	if !function.ReturnsError {
		return []insertion{{top, fmt.Sprintf(" if %[1]s.IsArmed() { _ = %[1]s.Trip(%[2]q) };", importName, function.Name)}}
	}

	result, insertions := nameResults(f.Type.Results)
	const format = " if %[1]s.IsArmed() { if %[3]s = %[1]s.Trip(%[2]q); %[3]s != nil { return } };"
	return append(insertions, insertion{top, fmt.Sprintf(format, importName, function.Name, result)})
}

// nameResults gives the last result a name, and returns it. A bare return then sets the other results to zero. Spelling
// out their zero values would not compile where a parameter has the name of a result's type or package.
func nameResults(results *ast.FieldList) (lastName string, insertions []insertion) {
	last := results.List[len(results.List)-1]
	if len(last.Names) > 0 {
		name := last.Names[len(last.Names)-1]
		if name.Name != "_" {
			return name.Name, nil
		}
		return errorName + "_", []insertion{{name.Pos(), errorName}}
	}

	if !results.Opening.IsValid() {
		return errorName, []insertion{{last.Pos(), "(" + errorName + " "}, {last.End(), ")"}}
	}
	for _, other := range results.List[:len(results.List)-1] {
		insertions = append(insertions, insertion{other.Pos(), "_ "})
	}
	return errorName, append(insertions, insertion{last.Pos(), errorName + " "})
}
