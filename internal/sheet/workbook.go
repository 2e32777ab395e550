package sheet

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/xuri/excelize/v2"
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
	strings  int                  // how many shared strings there are
	date1904 bool
	exact    bool // DEMS wrote it
	stopped  func() error
}

// openWorkbook opens an archive. With the path of the file, excelize need not hold it in memory.
func openWorkbook(source *io.SectionReader, filePath string, stopped func() error) (*workbook, error) {
	archive, err := zip.NewReader(source, source.Size())
	if err != nil {
		return nil, damaged(err)
	}

	w := &workbook{stopped: stopped, parts: make(map[string]*zip.File)}
	for _, part := range archive.File {
		w.parts[strings.ToLower(strings.ReplaceAll(part.Name, `\`, "/"))] = part
	}
	if err := cmp.Or(w.checkKind(), checkUnpackedSize(archive)); err != nil {
		return nil, err
	}

	options := excelize.Options{UnzipSizeLimit: MaxUnpackedBytes, UnzipXMLSizeLimit: streamedBytes}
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

	if w.strings > maxSharedStrings {
		w.close()
		return nil, fmt.Errorf("the workbook has too many texts: the limit is %d; save it as CSV", maxSharedStrings)
	}
	return w, nil
}

// close removes the temporary files of excelize.
func (w *workbook) close() {
	if w.file != nil {
		_ = w.file.Close()
	}
}

func damaged(cause error) error {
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
func checkUnpackedSize(archive *zip.Reader) error {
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
	case all > MaxUnpackedBytes:
		return fmt.Errorf("the workbook is too large when unpacked: the limit is %d MiB; split it, or save it as CSV",
			MaxUnpackedBytes>>20)
	case loaded > maxLoadedBytes:
		return fmt.Errorf("the pictures and small parts of the workbook are too large when unpacked: "+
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
		err := w.walk(part, func(token xml.Token) {
			if start, ok := token.(xml.StartElement); ok && start.Name.Local == "si" {
				w.strings++
			}
		})
		if err != nil {
			return err
		}
	}
	return w.locateSheets()
}

// locateSheets finds the part of each sheet, which excelize does not tell.
func (w *workbook) locateSheets() error {
	targets := make(map[string]string)
	err := w.walk(w.parts["xl/_rels/workbook.xml.rels"], func(token xml.Token) {
		if start, ok := token.(xml.StartElement); ok {
			targets[attribute(start, "Id")] = strings.ToLower(strings.ReplaceAll(attribute(start, "Target"), `\`, "/"))
		}
	})
	if err != nil {
		return err
	}

	w.sheets = make(map[string]*zip.File)
	return w.walk(w.parts["xl/workbook.xml"], func(token xml.Token) {
		if start, ok := token.(xml.StartElement); ok && start.Name.Local == "sheet" {
			target := targets[attribute(start, "id")]
			w.sheets[attribute(start, "name")] = cmp.Or(w.parts[path.Join("xl", target)],
				w.parts[strings.TrimPrefix(target, "/")])
		}
	})
}

// walk passes on the tokens of a part. It fails unless the part is whole and well-formed.
func (w *workbook) walk(part *zip.File, visit func(xml.Token)) error {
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
	decoder.CharsetReader = w.file.CharsetReader

	for depth := 0; depth <= maxDepth; {
		token, err := decoder.Token()
		if err == io.EOF {
			return nil
		}
		if err := cmp.Or(err, w.stopped()); err != nil {
			return fmt.Errorf("%s: %w", part.Name, err)
		}

		switch token.(type) {
		case xml.StartElement:
			depth++
		case xml.EndElement:
			depth--
		}
		visit(token)
	}
	return fmt.Errorf("%s is nested too deeply", part.Name)
}

// tokenLimit fails at a text that no cell can have, before a decoder holds all of it in memory.
type tokenLimit struct {
	source   io.Reader
	sinceTag int // bytes
}

func (t *tokenLimit) Read(buffer []byte) (int, error) {
	read, err := t.source.Read(buffer)

	t.sinceTag += read
	if bytes.IndexByte(buffer[:read], '<') >= 0 {
		t.sinceTag = 0
	}
	if t.sinceTag > maxRowBytes {
		return 0, fmt.Errorf("a text is too large: the limit is %d MiB", maxRowBytes>>20)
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
