package sheet

import (
	"cmp"
	"encoding/xml"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/xuri/excelize/v2"
)

// styles are the number formats of a workbook. Nothing else of its styles matters to a table.
type styles struct {
	formats []int32 // the number format of each cell style
	custom  map[int32]customFormat
	defined int // how many formats the workbook defines, including those not in custom

	// excelize can format a number only as a cell of a workbook. scratch is an empty workbook for that, so that
	// excelize never reads the user's file.
	scratch       *excelize.File
	scratchStyles map[int32]int // by format
}

type customFormat struct {
	code string
	kind cellKind
}

// read handles element if it lists number formats or cell styles. The formats of conditional styles are not applied, so
// they are skipped.
func (s *styles) read(part *partReader, element xml.StartElement, limits *Limits) error {
	switch element.Name.Local {
	case "numFmts":
		return part.children(func(format xml.StartElement) error {
			s.defined++
			if s.defined > limits.Formats {
				return beyond("the workbook has too many number formats: the limit is %d", limits.Formats)
			}
			return s.define(formatOf(format), cmp.Or(attribute(format, "formatCode16"), attribute(format, "formatCode")))
		})

	case "cellXfs":
		return part.children(func(style xml.StartElement) error {
			s.formats = append(s.formats, formatOf(style))
			if len(s.formats) >= limits.Elements {
				return limits.tooManyElements(part.name)
			}
			return nil
		})
	}
	return nil
}

func formatOf(element xml.StartElement) int32 {
	number, _ := strconv.ParseInt(attribute(element, "numFmtId"), 10, 32)
	return int32(number)
}

// formatLiterals matches the parts of a number format that stand for themselves, or name a colour or
// a country.
var formatLiterals = regexp.MustCompile(`"[^"]*"|[\\_*].|\[[^\]]*\]`)

func (s *styles) define(format int32, code string) error {
	if utf8.RuneCountInString(code) > maxFormatCharacters {
		return beyond("a number format is too long: the limit is %d characters", maxFormatCharacters)
	}
	if _, isDefined := s.custom[format]; isDefined || format == 0 || code == "" {
		return nil
	}

	kind, signs := formattedCell, strings.ToLower(formatLiterals.ReplaceAllString(code, ""))
	if strings.ContainsAny(signs, "dmyh") && !strings.ContainsAny(signs, "0#?") {
		kind = momentCell
	}
	if s.custom == nil {
		s.custom = make(map[int32]customFormat)
	}
	s.custom[format] = customFormat{code, kind}
	return nil
}

// ofNumber returns the format and the kind of a number that has a style.
func (s *styles) ofNumber(style string) (int32, cellKind) {
	at, _ := strconv.Atoi(cmp.Or(style, "0"))
	if at < 0 || at >= len(s.formats) {
		return 0, plainCell
	}

	format := s.formats[at]
	custom, isCustom := s.custom[format]
	switch { // the numbers of the built-in formats are those of ECMA-376
	case isCustom:
		return format, custom.kind
	case format >= 14 && format <= 22, format >= 45 && format <= 47:
		return format, momentCell
	case format >= 1 && format <= 4, format >= 9 && format <= 13, format >= 27 && format <= 62, format >= 67 && format <= 81:
		return format, formattedCell
	}
	return 0, plainCell
}

// show returns a number as a spreadsheet shows it in a format, such as 007 or 100%.
func (s *styles) show(number string, format int32, date1904 bool) (string, error) {
	const sheet, place = "Sheet1", "A1"

	if moment, err := time.Parse(time.RFC3339, number); err == nil {
		number = strconv.FormatFloat(serialOf(moment, date1904), 'f', -1, 64)
	}
	if len(number) > maxNumberBytes { // not a number but a text, which a format could repeat many times
		return number, nil
	}

	if s.scratch == nil {
		s.scratch, s.scratchStyles = excelize.NewFile(), make(map[int32]int)
		if err := s.scratch.SetWorkbookProps(&excelize.WorkbookPropsOptions{Date1904: &date1904}); err != nil {
			return "", err
		}
	}

	style, err := s.scratchStyle(format)
	if err == nil {
		err = cmp.Or(s.scratch.SetCellDefault(sheet, place, number), s.scratch.SetCellStyle(sheet, place, place, style))
	}
	if err != nil {
		return "", err
	}
	return s.scratch.GetCellValue(sheet, place)
}

func (s *styles) scratchStyle(format int32) (int, error) {
	if style, isKnown := s.scratchStyles[format]; isKnown {
		return style, nil
	}

	wanted := &excelize.Style{NumFmt: int(format)}
	if custom, isCustom := s.custom[format]; isCustom {
		wanted = &excelize.Style{CustomNumFmt: &custom.code}
	}
	style, err := s.scratch.NewStyle(wanted)
	if err == nil {
		s.scratchStyles[format] = style
	}
	return style, err
}

// serialOf returns the number by which a spreadsheet stores a moment.
func serialOf(moment time.Time, date1904 bool) float64 {
	epoch := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
	if date1904 {
		epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	_, offset := moment.Zone()
	return float64(moment.Unix()+int64(offset)-epoch.Unix()) / secondsPerDay
}
