package sheet

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"dems"
	"dems/internal/contact"
)

// formulaInFile matches a formula in a CSV file for any spreadsheet, wherever it splits and whatever it trims.
var formulaInFile = regexp.MustCompile(`[,;\t\r\n][\s\p{Zs}\p{Cf}"]*[=+\-@]`)

// riskyText generates texts from the characters that matter to guards, and words that an import would not take literally.
var riskyText = rapid.StringMatching(`([,;=+\-@'" ]{1,3}|[\t\r\n\x{a0}\x{200c}|?]|a|é|1|NA|null|Total|<a@b\.org>){0,6}`)

func writeGuests(t rapid.TB, format Format, contacts ...Guest) []byte {
	id, _ := dems.ParseEventID("TORE100331")
	event := dems.EventBody{ID: id, Type: dems.Seminar}
	var guests []*Guest
	for i, guest := range contacts {
		customer, _ := dems.ParseUserID(fmt.Sprint("TORC:", i))
		guest.Seat = &dems.BookingBody{Customer: customer, Party: dems.Party{Ticket: uint64(i + 1)}}
		guests = append(guests, &guest)
	}

	var file bytes.Buffer
	if err := WriteGuests(&file, format, &event, guests); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func readGuests(t rapid.TB, data []byte, flags ...string) (rows []Row) {
	options := ownOptions(flags...)
	options.Contacts = true
	file, err := Open(context.Background(), bytes.NewReader(data), "file", "", options.Columns...)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	reading, err := file.Read(options)
	if err != nil || len(reading.Problems) > 0 {
		t.Fatal(err, reading)
	}
	for row, err := range reading.RowsWithContacts() {
		if err != nil || len(row.Problems) > 0 {
			t.Fatalf("%v, %v in\n%s", err, row, data)
		}
		rows = append(rows, *row)
	}
	return rows
}

func TestNamesGetInnerGuards(t *testing.T) {
	for name, want := range map[string]string{
		"a;=1+1;b":     `"a;'=1+1;b"`,
		"a,+1\t-1\n@b": "\"a,'+1\t'-1\n'@b\"",
		`a; "=1`:       `"a; ""'=1"`,
		`"=1`:          `"""'=1"`,
		"=1;=2":        `"'=1;'=2"`,
		"a;'=1":        `"a;''=1"`,
		"O'Brien":      "O'Brien",
		"Anne-Marie":   "Anne-Marie",
		"Hooft, 't":    `"Hooft, 't"`,
	} {
		file := writeGuests(t, CSV, Guest{Name: name, Email: "a+tag@x.org"})
		if want := "," + want + ",a+tag@x.org\n"; !bytes.HasSuffix(file, []byte(want)) {
			t.Errorf("%q: got %q, want the end %q", name, file, want)
		}
	}
}

func TestInnerGuardsAreReversible(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := riskyText.Draw(t, "text")
		if got := unguardInside(guardInside(text)); got != text {
			t.Fatalf("got %q from %q", got, guardInside(text))
		}
	})
}

func TestGuestListHasNoFormulasAndIsReadBack(t *testing.T) {
	isStored := func(name string) bool {
		parsed, err := contact.ParseName(name)
		return err == nil && parsed == name
	}
	guest := rapid.Custom(func(t *rapid.T) Guest {
		return Guest{
			Name:  rapid.Map(riskyText, PlainName).Filter(isStored).Draw(t, "name"),
			Email: rapid.StringMatching(`([=+\-'|?aＡ]{1,4}@x\.org)?`).Draw(t, "email"),
		}
	})

	rapid.Check(t, func(t *rapid.T) {
		guests := rapid.SliceOfN(guest, 1, 10).Draw(t, "guests")
		for _, format := range []Format{CSV, XLSX} {
			file := writeGuests(t, format, guests...)
			if format == CSV && formulaInFile.Match(file) {
				t.Fatalf("a formula in\n%s", file)
			}

			rows := readGuests(t, file)
			if len(rows) != len(guests) {
				t.Fatalf("%s: got %d rows, want %d", format, len(rows), len(guests))
			}
			for i, want := range guests {
				if got := rows[i].Contact; got.Name != want.Name || got.Address.Typed != want.Email {
					t.Fatalf("%s: got %q <%s>, want %q <%s>", format, got.Name, got.Address.Typed, want.Name, want.Email)
				}
			}
		}
	})
}

func TestConsolesGuestListIsReadBack(t *testing.T) {
	const file = "Customer,Ticket,Checked in,Name,Email\r\nTORC:1,1,☐,\"'@;'@b.org\",\r\n"
	if got := readGuests(t, []byte(file), "set=event=seminar/TOR:a")[0].Contact; got.Name != "@;@b.org" || got.Address.Typed != "" {
		t.Errorf("got %+v, want the name @;@b.org and no address", got)
	}
}

// A guest whose ID changed would get a second seat when the same file is imported again.
func TestInnerGuardsStayInGeneratedIDs(t *testing.T) {
	const written = "a;'=1"
	rows := readGuests(t, []byte("Name,Seats\n\""+written+"\",1\n"), "set=event=seminar/TOR:a", "column=Name=person")

	digest := sha256.Sum256([]byte(written))
	if got, want := rows[0].Command.Customer.Name, fmt.Sprintf("guest-%x", digest[:8]); got != want {
		t.Errorf("got the ID %s, want %s", got, want)
	}
	if got, want := rows[0].Contact.Name, strings.ReplaceAll(written, "'", ""); got != want {
		t.Errorf("got the name %q, want %q", got, want)
	}
}
