package sheet

import (
	"encoding/xml"
	"fmt"
)

// The fixed XML of a workbook (ECMA-376).
const (
	mainSpace     = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
	officeSpace   = "http://schemas.openxmlformats.org/officeDocument/2006"
	packageSpace  = "http://schemas.openxmlformats.org/package/2006"
	officeContent = "application/vnd.openxmlformats-officedocument"

	// sheetHead takes the number of columns.
	sheetHead = xml.Header + `<worksheet xmlns="` + mainSpace + `">` +
		`<cols><col min="1" max="%d" width="20" customWidth="1"/></cols><sheetData>`
	sheetTail = `</sheetData></worksheet>`

	// In textStyles, style 1 has the number format 49, with which a cell stays text when somebody edits it.
	textStyles = `<styleSheet xmlns="` + mainSpace + `">` +
		`<fonts count="1"><font><sz val="11"/><name val="Calibri"/></font></fonts>` +
		`<fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>` +
		`<borders count="1"><border><left/><right/><top/><bottom/><diagonal/></border></borders>` +
		`<cellStyleXfs count="1"><xf numFmtId="0" fontId="0" fillId="0" borderId="0"/></cellStyleXfs>` +
		`<cellXfs count="2"><xf numFmtId="0" fontId="0" fillId="0" borderId="0" xfId="0"/>` +
		`<xf numFmtId="49" fontId="0" fillId="0" borderId="0" xfId="0" applyNumberFormat="1"/></cellXfs>` +
		`<cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>`
)

// workbookPart is a file in a workbook's archive.
type workbookPart struct{ name, text string }

// workbookParts returns everything but the sheets themselves, for a workbook with that many sheets. The first one is called
// title, which must need no escaping.
func workbookParts(title string, sheets int) []workbookPart {
	contentType := func(part, kind string) string {
		return fmt.Sprintf(`<Override PartName="/%s" ContentType="%s.%s+xml"/>`, part, officeContent, kind)
	}
	link := func(id int, kind, target string) string {
		return fmt.Sprintf(`<Relationship Id="rId%d" Type="%s/relationships/%s" Target="%s"/>`, id, officeSpace, kind, target)
	}
	linkList := func(links string) string {
		return `<Relationships xmlns="` + packageSpace + `/relationships">` + links + `</Relationships>`
	}

	types := contentType("xl/workbook.xml", "spreadsheetml.sheet.main") + contentType("xl/styles.xml", "spreadsheetml.styles") +
		contentType("docProps/app.xml", "extended-properties")
	links, names := link(sheets+1, "styles", "styles.xml"), ""
	for number := 1; number <= sheets; number++ {
		name, path := title, fmt.Sprintf("worksheets/sheet%d.xml", number)
		if number > 1 {
			name = fmt.Sprintf("%s %d", title, number)
		}
		types += contentType("xl/"+path, "spreadsheetml.worksheet")
		links += link(number, "worksheet", path)
		names += fmt.Sprintf(`<sheet name="%s" sheetId="%d" r:id="rId%[2]d"/>`, name, number)
	}

	return []workbookPart{
		{"[Content_Types].xml", `<Types xmlns="` + packageSpace + `/content-types">` +
			`<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>` +
			`<Default Extension="xml" ContentType="application/xml"/>` + types + `</Types>`},
		{"_rels/.rels", linkList(link(1, "officeDocument", "xl/workbook.xml") + link(2, "extended-properties", "docProps/app.xml"))},
		{"docProps/app.xml", `<Properties xmlns="` + officeSpace + `/extended-properties"><Application>` + application +
			`</Application></Properties>`},
		{"xl/workbook.xml", `<workbook xmlns="` + mainSpace + `" xmlns:r="` + officeSpace + `/relationships"><sheets>` + names +
			`</sheets></workbook>`},
		{"xl/_rels/workbook.xml.rels", linkList(links)},
		{"xl/styles.xml", textStyles},
	}
}
