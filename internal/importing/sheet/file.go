package sheet

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"

	"golang.org/x/text/encoding"

	"dems/internal/program/input"
)

// File holds the rows of a file that was opened. It is not safe for concurrent use.
type File struct {
	Format Format
	// Rows is how many rows there are, without headers and empty rows.
	Rows int
	// Notes name what was left out or assumed, each once.
	Notes []string
	// Sheets are the names of all sheets of a workbook, also of those that were not read.
	Sheets []string

	name     string
	limits   Limits
	mappings Mappings          // those that Open was given
	encoding encoding.Encoding // from --encoding, or nil
	mask     masker
	stopped  func() error // the Err of the context
	tables   []*table
	causes   []string // the distinct causes of faults, stored once because a file can have millions of faults
	records  spool
	encoder  *gob.Encoder // writes to records while the file is being read
	// Only OpenTexts uses these: isHeading recognises the caller's headings, and document is the file if it is JSON.
	isHeading func(string) bool
	document  []byte
	// mergedBytes counts the text that was copied down into merged cells.
	mergedBytes int
	// isSheetChosen says that --sheet has selected the one sheet that was read.
	isSheetChosen bool
	// cells and textBytes are the totals of all records.
	cells, textBytes int
}

// table is a header, with what is known of the rows below it.
type table struct {
	line
	sheet     string
	separator byte // 0 in a workbook
	unguarded bool // it is in a workbook that DEMS wrote, so no apostrophe is a guard
	rows      int
	width     int       // of the widest row
	overlong  int       // rows with cells beyond the header in which findSplit finds nothing
	hidden    []int     // the numbers of the first hidden rows
	profiles  []profile // for each cell of the header
}

// record is a row, or a line of NDJSON.
type record struct {
	Table   int
	Number  int
	Cells   []string
	Faults  []fault
	JSON    string
	Problem *Problem // of the whole row
	// Beyond is the index of the first filled cell beyond the header, if such cells are the row's only problem.
	// Otherwise it is 0.
	Beyond int
	Hidden bool // by a filter, or by hand
}

// fault is the reason why a cell has no value. It matters only if its column is read.
type fault struct {
	Index int
	Cause int // in File.causes
}

// Open reads a file to its end. Its content decides the format; the name only helps with NDJSON. Of a
// workbook it reads the named sheet, or without a name every visible sheet that has a header. The mappings
// help to find the header.
//
// The error is about the file as a whole. Read finds the problems of rows. When the context ends, so
// do Open and all later passes over the rows.
func Open(ctx context.Context, source io.Reader, name, sheet string, mappings ...Mapping) (*File, error) {
	return (&File{name: name, limits: fileLimits, mappings: mappings}).openSource(ctx, source, sheet)
}

// Open is the function of that name with the encoding and the mappings of o. It also uses HidesNames and Today.
func (o *Options) Open(ctx context.Context, source io.Reader, name, sheet string) (*File, error) {
	return o.newFile(name, fileLimits).openSource(ctx, source, sheet)
}

func (o *Options) newFile(name string, limits Limits) *File {
	f := &File{name: name, limits: limits, mappings: o.HeaderHints(), encoding: o.encoding}
	if o.HidesNames {
		f.mask.thisYear = o.Today.Year()
	}
	return f
}

func (f *File) openSource(ctx context.Context, source io.Reader, sheet string) (*File, error) {
	var copied spool
	defer copied.close()

	contents, err := seekable(source, &copied)
	if err != nil {
		return nil, err
	}
	return f.open(ctx, contents, sheet)
}

// OpenBytes is Options.Open with other limits, for a file that is in memory.
func (l Limits) OpenBytes(ctx context.Context, data []byte, name, sheet string, options *Options) (*File, error) {
	return options.newFile(name, l).openBytes(ctx, data, sheet)
}

func (f *File) openBytes(ctx context.Context, data []byte, sheet string) (*File, error) {
	if len(data) > f.limits.FileBytes {
		return nil, f.limits.fileTooLarge()
	}
	return f.open(ctx, io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), sheet)
}

func (f *File) open(ctx context.Context, contents *io.SectionReader, sheet string) (*File, error) {
	f.stopped, f.records = ctx.Err, spool{neverSpills: f.limits.InMemory}
	buffered := bufio.NewWriterSize(&f.records, 64<<10)
	f.encoder = gob.NewEncoder(buffered)

	contents = io.NewSectionReader(stoppable{contents, f.Proceed}, 0, contents.Size())
	if err := cmp.Or(f.read(contents, f.name, sheet), buffered.Flush(), ctx.Err()); err != nil {
		f.Close()
		problem, _ := errors.AsType[*Problem](err)
		f.mask.problem(problem)
		return nil, cmp.Or(ctx.Err(), err)
	}

	for _, t := range f.tables {
		for i := range t.profiles {
			t.profiles[i].mask = f.mask
		}
	}
	return f, nil
}

// stoppable is a reader that fails once proceed does. Checking between rows is not enough, because a file can have many
// bytes that yield no row.
type stoppable struct {
	source  io.ReaderAt
	proceed func() error
}

func (s stoppable) ReadAt(buffer []byte, offset int64) (int, error) {
	if err := s.proceed(); err != nil {
		return 0, err
	}
	return s.source.ReadAt(buffer, offset)
}

// Proceed calls Limits.Pause, and returns an error once the context of Open is done. Long-running work on the file
// calls it between small steps.
func (f *File) Proceed() error {
	if f.limits.Pause != nil {
		f.limits.Pause()
	}
	if f.stopped == nil {
		return nil
	}
	return f.stopped()
}

// Close removes the copy of the rows.
func (f *File) Close() { f.records.close() }

// seekable returns the contents of a regular file. It copies any other source.
func seekable(source io.Reader, copied *spool) (*io.SectionReader, error) {
	if file, ok := source.(*os.File); ok && file != os.Stdin {
		info, err := file.Stat()
		switch {
		case err != nil:
			return nil, err
		case info.IsDir():
			return nil, errors.New("this is a directory; specify a file")
		case info.Size() > MaxFileBytes:
			return nil, fileLimits.fileTooLarge()
		case info.Mode().IsRegular():
			return io.NewSectionReader(file, 0, info.Size()), nil
		}
	}

	size, err := io.Copy(copied, io.LimitReader(source, MaxFileBytes+1))
	if size > MaxFileBytes {
		return nil, fileLimits.fileTooLarge()
	}
	return copied.contents(), err
}

func (f *File) read(contents *io.SectionReader, name, sheet string) error {
	start, err := head(io.NewSectionReader(contents, 0, contents.Size()), 512)
	if err != nil {
		return err
	}

	archive, err := isArchive(start)
	switch {
	case err != nil:
		return err
	case archive:
		f.Format = XLSX
		return f.readWorkbook(contents, sheet)
	case sheet != "":
		return errors.New("the file is not a workbook, so it has no sheets; omit --sheet")
	}

	decoded, err := decode(contents, start, f.encoding)
	if err != nil {
		return err
	}
	return f.readText(decoded, name)
}

func (f *File) readText(decoded text, name string) error {
	sample, err := head(decoded.open(), sampleBytes)
	if err != nil {
		return err
	}

	if isJSON := jsonObject.Match(sample) || jsonArray.Match(sample); isJSON && f.isHeading != nil {
		return f.readDocument(decoded)
	}

	f.Format, err = textFormat(name, sample)
	if err != nil {
		return err
	}
	if f.Format == NDJSON {
		return f.readLines(decoded.open())
	}

	separator := f.findSeparator(sample)
	reader := &csvReader{source: decoded.open(), separator: separator, limits: &f.limits}
	return f.readTable(reader, &table{separator: separator}, true)
}

func (f *File) readLines(source io.Reader) error {
	lines := input.NewLines(source, maxPlanLineBytes)
	for {
		text, number, err := lines.Next()
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = f.add(&record{Number: number, JSON: string(text)})
		}
		if err != nil {
			return err
		}
	}
}

func (f *File) readWorkbook(contents *io.SectionReader, wanted string) (err error) {
	defer func() { // excelize may panic on a malformed number format
		if cause := recover(); cause != nil {
			err = damaged(fmt.Errorf("%v", cause))
		}
	}()

	book, err := openWorkbook(contents, &f.limits, f.Proceed)
	if err != nil {
		return err
	}
	defer book.close()

	for _, sheet := range book.sheets {
		f.Sheets = append(f.Sheets, sheet.name)
	}
	if wanted != "" {
		f.isSheetChosen = true
		at := slices.Index(f.Sheets, wanted)
		if at < 0 {
			at = slices.IndexFunc(f.Sheets, func(name string) bool { return foldName(name) == foldName(wanted) })
		}
		if at < 0 {
			return fmt.Errorf("there is no sheet %q; the workbook has %q", wanted, f.Sheets)
		}
		return f.readSheet(book, book.sheets[at], true)
	}

	err = f.readSheets(book, false)
	if errors.Is(err, errNoHeader) {
		err = f.readSheets(book, true)
	}
	return err
}

// readSheets reads the visible sheets that have a header. If foreign is true, a header with unknown headings counts
// too.
func (f *File) readSheets(book *workbook, foreign bool) error {
	book.used = usage{}

	var skipped []error
	for _, sheet := range book.sheets {
		err := fmt.Errorf("sheet %q: %w", sheet.name, errHidden)
		if !sheet.hidden {
			err = f.readSheet(book, sheet, foreign)
		}

		if errors.Is(err, errNoHeader) || errors.Is(err, errHidden) {
			skipped = append(skipped, err)
		} else if err != nil {
			return err
		}
	}
	return f.noteSheets(skipped)
}

var errHidden = errors.New("it is hidden, and is read only if you select it with --sheet")

// noteSheets says which sheets were read and which were not. It fails if none was.
func (f *File) noteSheets(skipped []error) error {
	switch hasPlans := f.Format == NDJSON; {
	case hasPlans && len(f.tables) > 0:
		return errPlansBesideTables
	case !hasPlans && len(f.tables) == 0:
		return cmp.Or(errors.Join(skipped...), errNoHeader)
	}

	for _, reason := range skipped {
		if !errors.Is(reason, errNoRows) {
			f.note("ignoring %v", reason)
		}
	}

	if len(f.tables) > 1 {
		var names []string
		for _, t := range f.tables {
			names = append(names, Excerpt(t.sheet))
		}
		f.note("reading the sheets %s; --sheet chooses one", strings.Join(names, ", "))
	}
	return nil
}

func (f *File) readSheet(book *workbook, sheet sheetPart, foreign bool) error {
	name := sheet.name
	reader, err := book.openSheet(sheet.part)
	if err == nil {
		defer reader.close()
		err = f.readTable(reader, &table{sheet: name, unguarded: book.exact}, foreign)
	}
	if err != nil {
		return fmt.Errorf("sheet %q: %w", name, err)
	}

	if reader.hidden > 0 && f.isHeading != nil { // an import asks instead; see askAboutSheets
		f.note("sheet %q has hidden rows; they are read, too", name)
	}
	return nil
}

func (f *File) note(format string, arguments ...any) { addNote(&f.Notes, format, arguments...) }

func addNote(notes *[]string, format string, arguments ...any) {
	text := fmt.Sprintf(format, arguments...)
	if !slices.Contains(*notes, text) {
		*notes = append(*notes, text)
	}
}

// causeOf returns the index of err in f.causes, and adds it if it is new. There are only a few different causes.
func (f *File) causeOf(err error) int {
	if !slices.Contains(f.causes, err.Error()) {
		f.causes = append(f.causes, err.Error())
	}
	return slices.Index(f.causes, err.Error())
}

func (f *File) add(r *record) error {
	f.mask.problem(r.Problem)
	if r.Hidden && len(f.tables[r.Table].hidden) < listedHiddenRows {
		f.tables[r.Table].hidden = append(f.tables[r.Table].hidden, r.Number)
	}
	f.Rows++
	f.cells += len(r.Cells)
	for _, text := range r.Cells {
		f.textBytes += len(text)
	}

	switch {
	case f.Rows > f.limits.Rows:
		return f.limits.tooManyRows()
	case f.limits.InMemory && f.cells > f.limits.Cells: // on disk, the size of a text file is limit enough
		return f.limits.tooManyCells()
	case f.textBytes > f.limits.TextBytes:
		return Beyond("the cells have too much text: the limit is %s; split the file, or remove columns",
			spellBytes(f.limits.TextBytes))
	}
	return cmp.Or(f.Proceed(), f.encoder.Encode(r))
}

// all returns the records in their order. The next record overwrites a record and its Cells.
func (f *File) all() iter.Seq2[*record, error] {
	return func(yield func(*record, error) bool) {
		decoder := gob.NewDecoder(bufio.NewReaderSize(f.records.contents(), 64<<10))
		r := new(record)

		for range f.Rows {
			if err := f.Proceed(); err != nil {
				yield(nil, err)
				return
			}

			*r = record{Cells: r.Cells[:0]} // gob does not overwrite fields that were zero when encoded
			if err := decoder.Decode(r); err != nil {
				yield(nil, fmt.Errorf("read the temporary copy of the rows: %w", err))
				return
			}
			if !yield(r, nil) {
				return
			}
		}
	}
}

func (f *File) location(r *record) Location {
	if f.Format == NDJSON {
		return Location{Line: r.Number}
	}
	return Location{Sheet: f.tables[r.Table].sheet, Row: r.Number}
}
