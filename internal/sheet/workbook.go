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

	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/htmlindex"
)

// application is the program that exported workbooks name. Their texts are exact.
const application = "DEMS"

// streamedBytes is the size from which excelize reads a sheet from a temporary file.
const streamedBytes = 1 << 20

// workbook is an open xlsx file.
type workbook struct {
	file     *excelize.File
	parts    map[string]*zip.File // by their names in lower case
	sheets   map[string]*zip.File // by the names of the sheets
	date1904 bool
	exact    bool // DEMS wrote it
	limits   *Limits
	stopped  func() error
	// Its formulas are to be computed when it is opened. Libraries that cannot compute ask for that, and
	// store 0 as every result.
	uncomputed bool

	textSizes []int32 // of the shared texts
	// Of the sheets that were surveyed:
	cells       int // with a value, or before one
	sharedBytes int // that cells get from shared texts
}

// openWorkbook opens an archive. With the path of the file, excelize need not hold it in memory.
func openWorkbook(source *io.SectionReader, filePath string, limits *Limits, stopped func() error) (*workbook, error) {
	archive, err := zip.NewReader(source, source.Size())
	if err != nil {
		return nil, damaged(err)
	}

	w := &workbook{limits: limits, stopped: stopped, parts: make(map[string]*zip.File)}
	if err := w.listParts(archive); err != nil {
		return nil, err
	}
	if err := cmp.Or(w.checkKind(), w.checkUnpackedSize(archive), checkPacking(archive, source.Size())); err != nil {
		return nil, err
	}
	if err := w.checkParsedParts(archive); err != nil {
		return nil, err
	}

	options := excelize.Options{UnzipSizeLimit: int64(limits.UnpackedBytes), UnzipXMLSizeLimit: streamedBytes}
	if limits.InMemory {
		options.UnzipXMLSizeLimit = options.UnzipSizeLimit
	}
	if filePath != "" {
		w.file, err = excelize.OpenFile(filePath, options)
	} else {
		w.file, err = excelize.OpenReader(source, options)
	}
	if err == nil {
		err = w.readProperties()
	}
	if err != nil {
		w.close()
		return nil, damaged(err)
	}
	return w, nil
}

// listParts refuses two parts with one name, since the checks might read one and excelize the other.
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

// close removes the temporary files of excelize.
func (w *workbook) close() {
	if w.file != nil {
		_ = w.file.Close()
	}
}

// damaged explains why a workbook cannot be read, unless a limit is the cause.
func damaged(cause error) error {
	if limit, ok := errors.AsType[limitError](cause); ok {
		return limit
	}
	return fmt.Errorf("the workbook is damaged or incomplete (%w); open it in a spreadsheet and save it again", cause)
}

// checkKind refuses other files that are zip archives.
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
	return errors.New("the file is a zip archive and no workbook; unpack it")
}

// checkUnpackedSize trusts the sizes that an archive states. archive/zip reads no more than those.
func (w *workbook) checkUnpackedSize(archive *zip.Reader) error {
	var all, loaded uint64
	for _, part := range archive.File {
		size := min(part.UncompressedSize64, MaxUnpackedBytes+1)
		all += size

		name := strings.ToLower(part.Name)
		if size <= streamedBytes || name != "xl/sharedstrings.xml" && !strings.HasPrefix(name, "xl/worksheets/sheet") {
			loaded += size
		}
	}

	switch {
	case all > uint64(w.limits.UnpackedBytes):
		return Beyond("the workbook is too large when unpacked: the limit is %s; split it, or save it as CSV",
			spellBytes(w.limits.UnpackedBytes))
	case loaded > maxLoadedBytes:
		return Beyond("the pictures and small parts of the workbook are too large when unpacked: "+
			"the limit is %d MiB; save it as CSV", maxLoadedBytes>>20)
	}
	return nil
}

func (w *workbook) readProperties() error {
	properties, err := w.file.GetWorkbookProps()
	if err != nil {
		return err
	}
	w.date1904 = properties.Date1904 != nil && *properties.Date1904

	writer, err := w.file.GetAppProps()
	w.exact = err == nil && writer.Application == application

	if part := w.parts["xl/sharedstrings.xml"]; part != nil {
		if err := w.measureTexts(part); err != nil {
			return err
		}
	}
	return w.locateSheets()
}

// locateSheets finds the part of each sheet, which excelize does not tell.
func (w *workbook) locateSheets() error {
	targets := make(map[string]string)
	err := w.walk(w.parts["xl/_rels/workbook.xml.rels"], func(token xml.Token) error {
		if start, ok := token.(xml.StartElement); ok {
			targets[attribute(start, "Id")] = partName(attribute(start, "Target"))
		}
		return nil
	})
	if err != nil {
		return err
	}

	w.sheets = make(map[string]*zip.File)
	taken, named := make(map[*zip.File]bool), make(map[string]bool)
	return w.walk(w.parts["xl/workbook.xml"], func(token xml.Token) error {
		start, ok := token.(xml.StartElement)
		if ok && start.Name.Local == "calcPr" {
			w.uncomputed, _ = strconv.ParseBool(attribute(start, "fullCalcOnLoad"))
		}
		if !ok || start.Name.Local != "sheet" {
			return nil
		}

		target := targets[attribute(start, "id")]
		part := cmp.Or(w.parts[path.Join("xl", target)], w.parts[strings.TrimPrefix(target, "/")])
		if part != nil && taken[part] {
			return fmt.Errorf("two sheets are stored in %s", part.Name)
		}

		name := attribute(start, "name")
		folded := strings.ToLower(strings.ToUpper(name)) // excelize finds a sheet in any letter case
		if named[folded] {
			return fmt.Errorf("two sheets are called %s", Excerpt(name))
		}

		w.sheets[name], taken[part], named[folded] = part, true, true
		return nil
	})
}

// walk passes on the tokens of a part, until visit fails. It fails unless the part is whole and well-formed.
func (w *workbook) walk(part *zip.File, visit func(xml.Token) error) error {
	if part == nil {
		return errors.New("a part is missing")
	}
	source, err := part.Open()
	if err != nil {
		return err
	}
	defer source.Close() // only read

	bounded := &tokenLimit{source: source}
	decoder := xml.NewDecoder(bounded)
	decoder.CharsetReader = decodeCharset

	for depth := 0; depth <= maxDepth; {
		token, err := decoder.Token()
		if err == io.EOF {
			return nil
		}
		if err := cmp.Or(err, w.stopped()); err != nil {
			return fmt.Errorf("%s: %w", part.Name, err)
		}

		bounded.sinceToken = 0
		switch token.(type) {
		case xml.StartElement:
			depth++
		case xml.EndElement:
			depth--
		}
		if err := visit(token); err != nil {
			return err
		}
	}
	return fmt.Errorf("%s is nested too deeply", part.Name)
}

// decodeCharset reads XML that names another encoding than UTF-8.
func decodeCharset(label string, source io.Reader) (io.Reader, error) {
	encoding, err := htmlindex.Get(label)
	if err != nil {
		return nil, err
	}
	return encoding.NewDecoder().Reader(source), nil
}

// tokenLimit fails at a text that no cell can have, before a decoder holds all of it in memory.
type tokenLimit struct {
	source     io.Reader
	sinceToken int // bytes
}

func (t *tokenLimit) Read(buffer []byte) (int, error) {
	read, err := t.source.Read(buffer)

	t.sinceToken += read
	if t.sinceToken > maxRowBytes {
		return 0, errTextSize
	}
	return read, err
}

func attribute(element xml.StartElement, name string) string {
	for _, candidate := range element.Attr {
		if candidate.Name.Local == name {
			return candidate.Value
		}
	}
	return ""
}
