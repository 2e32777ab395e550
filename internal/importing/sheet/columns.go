package sheet

import "slices"

// Table describes a header, for people who check what its columns were taken for.
type Table struct {
	Sheet    string   `json:"sheet,omitzero"`
	Row      int      `json:"row"`  // of the header
	Rows     int      `json:"rows"` // below it
	Bookings bool     `json:"bookings"`
	Columns  []Column `json:"columns"`
}

// Column is a column that has a heading or a value.
type Column struct {
	Letters string   `json:"letters"`
	Heading string   `json:"heading"`
	Key     string   `json:"key"`              // names it in a Mapping
	Meaning string   `json:"meaning"`          // as a Mapping has it
	Samples []string `json:"samples"`          // its first different values
	Contact string   `json:"contact,omitzero"` // guestName or email, if its values are stored as that
}

// shownSamples is how many values of a column are shown, and shownCharacters how much of each.
const shownSamples, shownCharacters = 3, 100

// Tables describes the tables that were read.
func (r *Reading) Tables() (tables []Table) {
	for _, l := range r.layouts {
		t := Table{Sheet: l.sheet, Row: l.number, Rows: l.rows, Bookings: l.hasBookings()}
		for i, c := range l.cells {
			if filled(c) || l.profiles[i].filled > 0 {
				t.Columns = append(t.Columns, l.describe(i))
			}
		}
		tables = append(tables, t)
	}
	return tables
}

func (l *layout) describe(index int) Column {
	meaning := colIgnored
	if l.isRead(index) && (l.chosen[index] == nil || slices.Contains(l.index[:], index)) {
		meaning = l.meanings[index].column
	}

	described := l.describeAs(index, meaning.String())
	if meaning == colCustomer && l.hasNumbers {
		described.Meaning = meaningNumber
	}
	described.Contact = l.contacts.meaningOf(index)
	return described
}

func (t *table) describeAs(index int, meaning string) Column {
	heading := oneLine(t.cells[index].text)
	described := Column{Letters: columnLetters(index), Heading: Cut(heading, maxHeadingBytes), Meaning: meaning}
	described.Key = described.Letters
	if len(heading) <= maxHeadingBytes {
		described.Key = t.key(index)
	}

	samples := t.profiles[index].samples
	for _, sample := range samples[:min(len(samples), shownSamples)] {
		described.Samples = append(described.Samples, Cut(sample, shownCharacters))
	}
	return described
}
