//go:build linux

package faults

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"testing"

	"dems"
	"dems/cluster"
	"dems/test/internal/harness"
)

// bugOfKind maps each constant that names a kind of read to its bug in readBugEdits.
var bugOfKind = map[string]string{
	"OperationQuery":   queryBug(cluster.OperationQuery),
	"RegistryQuery":    queryBug(cluster.RegistryQuery),
	"IncidentsQuery":   queryBug(cluster.IncidentsQuery),
	"RevocationsQuery": queryBug(cluster.RevocationsQuery),
	"BrowseQuery":      queryBug(cluster.BrowseQuery),
	"ListQuery":        queryBug(cluster.ListQuery),
	"CatalogueQuery":   queryBug(cluster.CatalogueQuery),
	"TicketQuery":      queryBug(cluster.TicketQuery),
	"DoorListQuery":    queryBug(cluster.DoorListQuery),
	"ContactQuery":     queryBug(cluster.ContactQuery),
	"ContactListQuery": queryBug(cluster.ContactListQuery),
	"OutboxQuery":      queryBug(cluster.OutboxQuery),
	"OutboxListQuery":  queryBug(cluster.OutboxListQuery),
	"GuestQuery":       queryBug(cluster.GuestQuery),

	"BrowseEvents": browseBug(dems.BrowseEvents),
	"BrowsePlans":  browseBug(dems.BrowsePlans),
	"BrowsePlaces": browseBug(dems.BrowsePlaces),

	"QueryRead":   queryBug(cluster.OperationQuery),
	"HistoryRead": "history",
	"ExportRead":  "export",
	"SegmentRead": "segment",
	"EntriesRead": "entries",
}

func TestEveryKindOfReadHasARow(t *testing.T) {
	hasRow := map[string]bool{}
	for _, read := range wrongReads {
		hasRow[read.bug] = true
	}

	for _, op := range dems.Ops() {
		if !op.Mutates() && !hasRow[opBug(op)] {
			t.Errorf("wrongReads has no row for the operation %s", op)
		}
	}
	for typeName, dir := range map[string]string{"QueryKind": "cluster", "BrowseSubject": ".", "ReadKind": "cluster"} {
		for _, name := range constantsOfType(t, dir, typeName) {
			if !hasRow[bugOfKind[name]] {
				t.Errorf("%s needs an entry in bugOfKind, and a row in wrongReads", name)
			}
		}
	}
}

// constantsOfType returns the names of the constants of a type in the package dir, which is relative to the module.
func constantsOfType(t *testing.T, dir, typeName string) (names []string) {
	paths, err := filepath.Glob(filepath.Join("../..", dir, "*.go"))
	harness.MustSucceed(t, err)
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		harness.MustSucceed(t, err)
		for _, declaration := range file.Decls {
			block, isBlock := declaration.(*ast.GenDecl)
			if !isBlock || block.Tok != token.CONST {
				continue
			}

			var declared *ast.Ident
			for _, spec := range block.Specs {
				constant := spec.(*ast.ValueSpec)
				if len(constant.Values) > 0 { // otherwise it has the type of the one before
					declared, _ = constant.Type.(*ast.Ident)
				}
				if declared != nil && declared.Name == typeName {
					names = append(names, constant.Names[0].Name)
				}
			}
		}
	}
	if len(names) == 0 {
		t.Fatalf("%s has no constants of the type %s", dir, typeName)
	}
	return names
}
