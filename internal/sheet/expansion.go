package sheet

import (
	"archive/zip"
	"encoding/xml"
	"errors"
	"path"
	"slices"
	"strings"
	"unicode/utf8"
)

// A small workbook can stand for a huge one: zip packs repetitions, a cell refers to a shared text, and excelize
// makes a struct of every element of some parts. The checks in this file run before excelize reads what they check.

func beyond(format string, arguments ...any) error {
	return Beyond(format+"; save the table as CSV", arguments...)
}

var errTextSize = Beyond("a text is too large: the limit is %s", spellBytes(maxRowBytes))

// parsedParts are the parts that excelize holds as structs.
var parsedParts = []string{
	"[content_types].xml", "_rels/.rels", "docprops/app.xml", "xl/_rels/workbook.xml.rels", formulasPart,
	"xl/styles.xml", "xl/theme/theme1.xml", "xl/workbook.xml",
}

const formulasPart = "xl/calcchain.xml"

// checkPacking refuses a workbook whose XML is packed far better than that of any table.
func checkPacking(archive *zip.Reader, fileBytes int64) error {
	var unpacked uint64
	for _, part := range archive.File {
		if strings.HasSuffix(partName(part.Name), ".xml") {
			unpacked += part.UncompressedSize64
		}
	}

	if unpacked > max(smallUnpackedBytes, maxPacking*uint64(fileBytes)) {
		return beyond("the workbook is too large when unpacked: the limit is %d MiB for one that unpacks to more "+
			"than %d times its size", smallUnpackedBytes>>20, maxPacking)
	}
	return nil
}

// checkParsedParts refuses a workbook whose styles, names and lists of parts would fill the memory.
func (w *workbook) checkParsedParts(archive *zip.Reader) error {
	for _, part := range archive.File {
		if !slices.Contains(parsedParts, partName(part.Name)) {
			continue
		}

		count := &elementCount{part: part.Name, most: w.limits.Elements, limits: w.limits}
		if partName(part.Name) == formulasPart {
			count.most = w.limits.Formulas
		}
		err := w.walk(part, count.visit)

		// excelize stops there too, and knows whether it can do without the part.
		if _, isMalformed := errors.AsType[*xml.SyntaxError](err); err != nil && !isMalformed {
			return damaged(err)
		}
	}
	return nil
}

// elementCount counts the elements of a part.
type elementCount struct {
	part                 string
	most                 int
	limits               *Limits
	all, sheets, formats int
	inFormats            bool // conditional styles have number formats too, which no cell is shown in
}

func (c *elementCount) visit(token xml.Token) error {
	if end, ok := token.(xml.EndElement); ok && end.Name.Local == "numFmts" {
		c.inFormats = false
	}

	element, ok := token.(xml.StartElement)
	if !ok {
		return nil
	}

	c.all++
	switch name := element.Name.Local; {
	case name == "sheet":
		c.sheets++
	case name == "numFmts":
		c.inFormats = true
	case name == "numFmt" && c.inFormats:
		c.formats++
		if utf8.RuneCountInString(attribute(element, "formatCode")) > maxFormatCharacters {
			return beyond("a number format is too long: the limit is %d characters", maxFormatCharacters)
		}
	case name == "Relationship":
		isMain := strings.HasSuffix(attribute(element, "Type"), "/officeDocument")
		if isMain && path.Join("/", partName(attribute(element, "Target"))) != "/xl/workbook.xml" {
			return errors.New("its main part is not xl/workbook.xml")
		}
	}

	switch {
	case c.all > c.most:
		return beyond("the part %s has too many elements: the limit is %d", c.part, c.most)
	case c.sheets > c.limits.Sheets:
		return beyond("the workbook has too many sheets: the limit is %d", c.limits.Sheets)
	case c.formats > c.limits.Formats:
		return beyond("the workbook has too many number formats: the limit is %d", c.limits.Formats)
	}
	return nil
}

// measureTexts notes the size of each shared text.
func (w *workbook) measureTexts(part *zip.File) error {
	elements := 0

	return w.walk(part, func(token xml.Token) error {
		if start, ok := token.(xml.StartElement); ok {
			elements++
			if start.Name.Local == "si" {
				w.textSizes = append(w.textSizes, 0)
			}
		}

		last := len(w.textSizes) - 1
		switch {
		case last < 0:
			return nil
		case last == w.limits.Texts:
			return beyond("the workbook has too many texts: the limit is %d", w.limits.Texts)
		case elements > w.limits.TextElements:
			return beyond("the texts of the workbook have too many elements: the limit is %d", w.limits.TextElements)
		}

		w.textSizes[last] += int32(sizeOf(token))
		if w.textSizes[last] > maxRowBytes {
			return errTextSize
		}
		return nil
	})
}

// sizeOf returns what a token adds to the size of a text. An element counts as a byte, because a text of empty runs
// costs memory and time too.
func sizeOf(token xml.Token) int {
	switch token := token.(type) {
	case xml.CharData:
		return len(token)
	case xml.StartElement:
		return 1
	}
	return 0
}
