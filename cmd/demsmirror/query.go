package main

import (
	"bufio"
	"context"
	"io"
	"strings"
	"text/tabwriter"

	"dems/cmd/demsmirror/internal/database"
	"dems/cmd/demsmirror/internal/mirror"
	"dems/cmd/internal/cli"
)

// alignedRows is the number of rows whose columns are aligned with each other. They are in memory until all have been read.
const alignedRows = 10_000

// printQuery prints the result of a user's query as a table.
func printQuery(ctx context.Context, db *database.DB, query string, to io.Writer) error {
	if err := mirror.Check(ctx, db); err != nil {
		return err
	}

	buffer := bufio.NewWriter(to)
	table := tabwriter.NewWriter(buffer, 0, 0, 2, ' ', 0)
	rows := 0
	err := db.Read(ctx, func(tx *database.Tx) error {
		tx.ExpectLongStatements()
		return tx.UserQuery(query, func(cells []string) error {
			for i, cell := range cells {
				// Legible replaces tabs and other control characters, but keeps line breaks, which would begin a new row.
				cells[i] = cli.Legible(strings.ReplaceAll(cell, "\n", " "))
			}
			if _, err := io.WriteString(table, strings.Join(cells, "\t")+"\n"); err != nil {
				return err
			}

			rows++
			if rows%alignedRows == 0 {
				return table.Flush()
			}
			return nil
		})
	})
	if err != nil {
		return err
	}

	if err := table.Flush(); err != nil {
		return err
	}
	return buffer.Flush()
}
