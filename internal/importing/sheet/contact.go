package sheet

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"dems"
	"dems/internal/contact"
)

// Contact is what a row of a guest list says about its guest. Either value may be empty.
type Contact struct {
	Name    string
	Address contact.Address
	// AddressIsInID says that the row's customer ID is a hash of the address, perhaps together with other columns.
	AddressIsInID bool
	// KeepsID says that the row's customer ID is one of Options.SameGuests, or was written in the file.
	KeepsID bool
	// HasCustomerID says that the row specifies a customer of DEMS, and not just a number such as that of an attendee.
	HasCustomerID bool
}

// PlainName returns name as an import would store it.
func PlainName(name string) string { return norm.NFC.String(oneLine(name)) }

// readContact sets the row's Contact.
func (p *rowParser) readContact() {
	name, nameAt := writtenName(p.contacts.names, p.contactCell)
	written, emailAt := "", -1
	for _, i := range p.contacts.emails {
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
	guest.KeepsID = !IsGenerated(p.row.Command.Customer) || p.row.Command.Customer.Name != p.person()
	guest.HasCustomerID = p.hasCustomerID()
	if guest.Name, err = contact.ParseName(PlainName(name)); err != nil {
		p.failContact(nameAt, cause(err))
	}
	if address == "" {
		return
	}

	if guest.Address, err = contact.ParseAddress(address); err != nil {
		p.failContact(emailAt, cause(err)+" Correct it, or empty the cell.")
	}
	guest.AddressIsInID = p.isPerson(emailAt) && !guest.KeepsID
}

func isAddress(text string) bool {
	_, err := contact.ParseAddress(text)
	return err == nil
}

// hasCustomerID reports whether the row has a complete customer ID, or any value under a heading such as customerID.
func (p *rowParser) hasCustomerID() bool {
	text, at := p.text(colCustomer), p.index[colCustomer]
	if _, isComplete := dems.ParseUserID(text); isComplete || text == "" || at < 0 {
		return text != ""
	}
	return slices.ContainsFunc(columnNames[colCustomer], func(name string) bool { return strings.EqualFold(name, p.folded[at]) })
}

// failContact adds a problem without the cell's value, because errors end up in logs.
func (p *rowParser) failContact(index int, cause string) {
	p.row.Problems = append(p.row.Problems, &Problem{Location: p.row.Location, Column: p.heading(index), Cause: cause, Kind: "contact"})
}

// writtenName returns the first of names for which read has a value, and one of its columns. Without a name, index is -1.
func writtenName(names [][]int, read func(index int) string) (name string, index int) {
	for _, columns := range names {
		var parts []string
		for _, i := range columns {
			parts = append(parts, read(i))
		}
		if name := joinName(parts); name != "" {
			return name, columns[0]
		}
	}
	return "", -1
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
