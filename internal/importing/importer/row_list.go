package importer

import (
	"fmt"
	"strings"

	"dems"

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

// addGuest adds a row with its customer, for advice that needs the ID.
func (l *rowList) addGuest(location sheet.Location, customer dems.UserID) {
	l.addText(fmt.Sprintf("%s (%s)", location, customer))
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
