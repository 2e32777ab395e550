package importer

import (
	"fmt"
	"strings"

	"dems/internal/importing/sheet"
)

// maxListedRows is the number of rows or guests that a note lists.
const maxListedRows = 10

// rowList counts rows, and lists the first ones.
type rowList struct {
	count int
	first []string
}

func (l *rowList) add(location sheet.Location) { l.addText(location.String()) }

// addGuest adds the first row of g with the customer ID, for advice that needs the ID.
func (l *rowList) addGuest(g *listedGuest) {
	l.addText(fmt.Sprintf("%s (%s)", g.rows[0].location, g.customer))
}

func (l *rowList) addText(text string) {
	l.count++
	if l.count <= maxListedRows {
		l.first = append(l.first, text)
	}
}

func (l *rowList) String() string {
	if more := l.count - len(l.first); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(l.first, ", "), more)
	}
	return strings.Join(l.first, ", ")
}
