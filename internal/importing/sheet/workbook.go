package sheet

import (
	"archive/zip"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
)

// application is the application name in the workbooks that DEMS exports. Import reads their texts without trimming
// them.
const application = "DEMS"

// workbook is an open xlsx file. A small file can expand to a huge one, because zip compresses repetitions and many
// cells can refer to one shared text. So its parts are read as streams, and all that is kept of them counts against a
// limit.
type workbook struct {
	parts    map[string]*zip.File // by their names in lower case
	sheets   []sheetPart
	texts    sharedTexts
	styles   styles
	date1904 bool
	exact    bool // DEMS wrote it
	// uncomputed means that the workbook asks for its formulas to be computed when it is opened. Libraries that cannot
	// compute formulas ask for that, and store 0 as every result.
	uncomputed bool

	limits  *Limits
	proceed func() error
	used    usage // by the sheets that were opened

	opened     map[*zip.File]bool // the parts that were read as XML
	markupLeft int64              // how many more bytes of XML may be opened
}

type sheetPart struct {
	name   string
	part   *zip.File // nil if it is missing
	hidden bool
}

// openWorkbook opens an archive, and reads what its sheets have in common.
func openWorkbook(source *io.SectionReader, limits *Limits, proceed func() error) (*workbook, error) {
	archive, err := zip.NewReader(source, source.Size())
	if err != nil {
		return nil, damaged(err)
	}

	w := &workbook{limits: limits, proceed: proceed, parts: make(map[string]*zip.File)}
	w.opened, w.markupLeft = make(map[*zip.File]bool), max(smallUnpackedBytes, maxPacking*source.Size())
	if err := w.listParts(archive); err != nil {
		return nil, err
	}
	if err := cmp.Or(w.checkKind(), w.checkUnpackedSize(archive)); err != nil {
		return nil, err
	}

	for _, read := range []func() error{w.readSheetList, w.readApplication, w.readStyles, w.readTexts} {
		if err := read(); err != nil {
			w.close()
			return nil, damaged(err)
		}
	}
	return w, nil
}

// listParts rejects two parts with one name, since a spreadsheet might show the other.
func (w *workbook) listParts(archive *zip.Reader) error {
	if len(archive.File) > w.limits.Parts {
		return beyond("the workbook has too many parts: the limit is %d", w.limits.Parts)
	}

	for _, part := range archive.File {
		name := partName(part.Name)
		if w.parts[name] != nil && !strings.HasSuffix(name, "/") {
			return damaged(fmt.Errorf("it has the part %s twice", Excerpt(name)))
		}
		w.parts[name] = part
	}
	return nil
}

// partName returns the name of a part as it is compared.
func partName(name string) string { return strings.ToLower(strings.ReplaceAll(name, `\`, "/")) }

// close removes the temporary copy of the texts.
func (w *workbook) close() { w.texts.joined.close() }

// damaged explains why a workbook cannot be read, unless a limit is the cause.
func damaged(cause error) error {
	if limit, ok := errors.AsType[limitError](cause); ok {
		return limit
	}
	return fmt.Errorf("the workbook is damaged or incomplete (%w); open it in a spreadsheet and save it again", cause)
}

// checkKind rejects other files that are zip archives.
func (w *workbook) checkKind() error {
	switch {
	case w.parts["xl/workbook.xml"] != nil:
		return nil
	case w.parts["xl/workbook.bin"] != nil:
		return errors.New("the file is a binary workbook (.xlsb); " + saveAs)
	case w.parts["content.xml"] != nil:
		return errors.New("the file is an OpenDocument file (.ods); " + saveAs)
	case w.parts["index/document.iwa"] != nil || w.parts["index.zip"] != nil:
		return errors.New("the file is a Numbers document; export it as xlsx or CSV")
	case w.parts["word/document.xml"] != nil:
		return errors.New("the file is a Word document; save the table as xlsx or CSV")
	}
	return errors.New("the file is a zip archive, not a workbook; unpack it")
}

// checkUnpackedSize trusts the sizes that an archive states. archive/zip reads no more than those.
func (w *workbook) checkUnpackedSize(archive *zip.Reader) error {
	var all uint64
	for _, part := range archive.File {
		all += min(part.UncompressedSize64, MaxUnpackedBytes+1)
	}

	if all > uint64(w.limits.UnpackedBytes) {
		return w.limits.tooLargeUnpacked()
	}
	return nil
}

// countMarkup charges the unpacked size of part against w.markupLeft, once for each part, whatever its name. That
// rejects XML with a far higher compression ratio than any real table has.
func (w *workbook) countMarkup(part *zip.File) error {
	if !w.opened[part] {
		w.opened[part] = true
		w.markupLeft -= part.FileInfo().Size()
	}

	if w.markupLeft < 0 {
		return beyond("the workbook is too large when unpacked: the limit is %d MiB for one that unpacks to more "+
			"than %d times its size", smallUnpackedBytes>>20, maxPacking)
	}
	return nil
}

// walk passes on the elements of a part that describes the workbook, until visit fails.
func (w *workbook) walk(name string, visit func(*partReader, xml.StartElement) error) error {
	part, err := w.openPart(w.parts[name])
	if err != nil {
		return err
	}
	defer part.close()

	for range w.limits.Elements + 1 {
		element, err := part.nextElement()
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = visit(part, element)
		}
		if err != nil {
			return err
		}
	}
	return w.limits.tooManyElements(part.name)
}

// readSheetList reads the properties of the workbook, and finds the part of each sheet.
func (w *workbook) readSheetList() error {
	targets := make(map[string]*zip.File)
	err := w.walk("xl/_rels/workbook.xml.rels", func(_ *partReader, element xml.StartElement) error {
		id, target := attribute(element, "Id"), partName(attribute(element, "Target"))
		if len(id) <= maxNameBytes {
			targets[id] = cmp.Or(w.parts[path.Join("xl", target)], w.parts[strings.TrimPrefix(target, "/")])
		}
		return nil
	})
	if err != nil {
		return err
	}

	return w.walk("xl/workbook.xml", func(part *partReader, element xml.StartElement) error {
		switch name := element.Name.Local; {
		case name == "workbookPr" && part.depth == 2: // an extension has one, too
			w.date1904, _ = strconv.ParseBool(attribute(element, "date1904"))
		case name == "calcPr":
			w.uncomputed, _ = strconv.ParseBool(attribute(element, "fullCalcOnLoad"))
		case name == "sheet":
			state := cmp.Or(attribute(element, "state"), "visible")
			return w.addSheet(sheetPart{attribute(element, "name"), targets[attribute(element, "id")], state != "visible"})
		}
		return nil
	})
}

func (w *workbook) addSheet(added sheetPart) error {
	switch {
	case len(w.sheets) == w.limits.Sheets:
		return beyond("the workbook has too many sheets: the limit is %d", w.limits.Sheets)
	case len(added.name) > maxNameBytes:
		return fmt.Errorf("the name of sheet %s is too long", Excerpt(added.name))
	}

	for _, other := range w.sheets {
		if other.part == added.part && added.part != nil {
			return fmt.Errorf("two sheets are stored in %s", added.part.Name)
		}
		if strings.EqualFold(other.name, added.name) {
			return fmt.Errorf("two sheets are called %s", Excerpt(added.name))
		}
	}
	w.sheets = append(w.sheets, added)
	return nil
}

// readApplication finds out whether DEMS has written the workbook. A table can do without that part.
func (w *workbook) readApplication() error {
	_ = w.walk("docprops/app.xml", func(part *partReader, element xml.StartElement) error {
		if element.Name.Local != "Application" {
			return nil
		}
		name, err := part.text()
		w.exact = name == application
		return err
	})
	return w.proceed()
}

func (w *workbook) readStyles() error {
	const name = "xl/styles.xml"
	if w.parts[name] == nil {
		return nil
	}
	return w.walk(name, func(part *partReader, element xml.StartElement) error {
		return w.styles.read(part, element, w.limits)
	})
}

func (w *workbook) readTexts() error {
	const name = "xl/sharedstrings.xml"
	if w.parts[name] == nil {
		return nil
	}

	part, err := w.openPart(w.parts[name])
	if err != nil {
		return err
	}
	defer part.close()
	return w.texts.read(part, w.limits)
}
