package sheet

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"dems/internal/contact"
)

// Contact is what a row of a guest list says about its guest. Either value may be empty.
type Contact struct {
	Name    string
	Address contact.Address
	// NameIsInID and AddressIsInID say that the row's customer ID is a hash of that value, perhaps with other columns.
	NameIsInID, AddressIsInID bool
}

// PlainName returns name as an import would store it.
func PlainName(name string) string { return norm.NFC.String(oneLine(name)) }

// readContact sets the row's Contact.
func (p *rowParser) readContact() {
	name, nameColumns := p.writtenName()
	nameAt := -1
	if name != "" {
		nameAt = nameColumns[0]
	}

	written, emailAt := "", -1
	for _, i := range p.guests.emails {
		if written = p.contactCell(i); written != "" {
			emailAt = i
			break
		}
	}

	// One column may have "Ann Lee <ann@example.org>" in some rows, and only a name or an address in others.
	shown, address := splitMailbox(plainDigits(written))
	if p.exportedNames >= 0 && isAddress(written) { // a stored address may have full-width letters
		address = written
	}
	if inName, found := splitMailbox(name); likeAddress.MatchString(found) && !p.isExportedName(nameAt) {
		name = inName
		if address == "" {
			address, emailAt = found, nameAt
		}
	}
	if nameAt < 0 && address != "" && !strings.Contains(address, "@") && !fileOrAddress.MatchString(address) && p.hasMailboxes(emailAt) {
		shown, address = written, ""
	}
	if name == "" {
		name, nameAt = shown, emailAt
	}

	if name == "" && address == "" {
		return
	}

	var err error
	guest := &p.row.Contact
	isHashed := p.row.Source == PersonHash
	guest.NameIsInID = isHashed && name != "" && p.isPerson(nameAt) && len(filter(nameColumns, p.isPerson)) == len(nameColumns)
	if guest.Name, err = contact.ParseName(PlainName(name)); err != nil {
		p.failContact(nameAt, cause(err))
	}
	if address == "" {
		return
	}

	if guest.Address, err = contact.ParseAddress(address); err != nil {
		p.failContact(emailAt, cause(err)+" Correct it, or empty the cell.")
	}
	guest.AddressIsInID = isHashed && p.isPerson(emailAt)
}

func isAddress(text string) bool {
	_, err := contact.ParseAddress(text)
	return err == nil
}

// failContact adds a problem if contacts are stored. It omits the cell's value, because errors end up in logs.
func (p *rowParser) failContact(index int, cause string) {
	if p.options.Contacts {
		p.row.Problems = append(p.row.Problems, &Problem{Location: p.row.Location, Column: p.heading(index), Cause: cause, Kind: "contact"})
	}
}

// writtenName returns the first of the guest's names that the row has, with its columns.
func (p *rowParser) writtenName() (name string, columns []int) {
	for _, columns := range p.guests.names {
		var parts []string
		for _, i := range columns {
			parts = append(parts, p.contactCell(i))
		}
		if name := joinName(parts); name != "" {
			return name, columns
		}
	}
	return "", nil
}

// joinName joins the parts of a name. A whole name is not joined with one of its own halves.
func joinName(parts []string) string {
	switch {
	case len(parts) != 2:
	case strings.HasPrefix(parts[1], parts[0]+" "):
		return parts[1]
	case strings.HasSuffix(parts[0], " "+parts[1]):
		return parts[0]
	}
	return oneLine(strings.Join(parts, " "))
}

// contactCell is like contactText, but adds a problem if the cell cannot be read.
func (p *rowParser) contactCell(index int) string {
	for _, fault := range p.record.Faults {
		if fault.Index == index && !slices.Contains(p.index[:], index) { // checkFaults reports the others
			p.failContact(index, p.reading.file.causes[fault.Cause])
			return ""
		}
	}
	return p.contactText(index)
}

// contactText returns a cell without its guards. Unless it is an exported name, it is in one line, and without the
// invisible marks that address books put around copied text.
func (p *rowParser) contactText(index int) string {
	// Inner guards are removed here, and not with the leading one, so that they don't change any generated ID.
	text := p.cellAt(index)
	if !p.unguarded {
		text = unguardInside(text)
	}
	if p.isExportedName(index) {
		return text
	}

	isMark := func(r rune) bool { return unicode.Is(unicode.Bidi_Control, r) }
	text = strings.TrimFunc(oneLine(restoreWindows1252(text)), isMark)
	if valueOf(text) == "" && text != "Null" || IsAnonymous(text) { // Null is a surname; programs write NULL or null
		return ""
	}
	return text
}

var mailbox = regexp.MustCompile(`^([^<>]*?) ?[<(\[] ?([^<>()\[\]]*@[^<>()\[\]]*?) ?[>)\]]$`)

// splitMailbox splits text such as "Ann Lee <ann@example.org>". It returns any other text as the address.
func splitMailbox(text string) (name, address string) {
	text = strings.TrimRight(text, ";, ")
	if parts := mailbox.FindStringSubmatch(text); parts != nil {
		name, address = strings.Trim(parts[1], `"' `), parts[2]
	}
	address = strings.TrimPrefix(cmp.Or(address, text), "mailto:")

	switch {
	case strings.EqualFold(name, address): // mail programs repeat the address if they know no name
		return "", address
	case likeAddress.MatchString(name): // it is a list, which ParseAddress rejects
		return "", text
	}
	return name, address
}

func (l *layout) hasMailboxes(index int) bool {
	return slices.ContainsFunc(l.profiles[index].samples, func(sample string) bool {
		name, _ := splitMailbox(sample)
		return name != ""
	})
}
