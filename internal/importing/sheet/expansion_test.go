package sheet

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

// packed returns a workbook with one sheet, whose second row and following XML is given, and with other parts
// replaced or added. A picture of noise gives the file a size.
func packed(t *testing.T, rows string, parts map[string]string, noiseBytes int64) []byte {
	const header = `<row><c t="inlineStr"><is><t>event</t></is></c><c t="inlineStr"><is><t>title</t></is></c></row>`
	all := map[string]string{
		"_rels/.rels": `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">` +
			`<Relationship Id="a" Target="xl/workbook.xml" ` +
			`Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument"/></Relationships>`,
		"xl/_rels/workbook.xml.rels": `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">` +
			`<Relationship Id="a" Target="worksheets/sheet1.xml"/></Relationships>`,
		"xl/workbook.xml":          sheetsXML(1),
		"xl/worksheets/sheet1.xml": inPart("worksheet", "<sheetData>"+header+rows+"</sheetData>"),
	}
	maps.Copy(all, parts)

	var data bytes.Buffer
	writer := zip.NewWriter(&data)
	add := func(name string, method uint16, content io.Reader) {
		target, err := writer.CreateHeader(&zip.FileHeader{Name: name, Method: method})
		if err == nil {
			_, err = io.Copy(target, content)
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	for name, content := range all {
		add(name, zip.Deflate, strings.NewReader(content))
	}
	add("xl/media/image1.png", zip.Store, io.LimitReader(rand.NewChaCha8([32]byte{}), noiseBytes))

	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
}

func inPart(root, content string) string {
	return fmt.Sprintf(`<%s xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" `+
		`xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships">%s</%[1]s>`, root, content)
}

// sheetsXML returns the main part of a workbook whose sheets are all the same part.
func sheetsXML(count int) string {
	var sheets strings.Builder
	for i := range count {
		fmt.Fprintf(&sheets, `<sheet name="S%d" sheetId="%[1]d" r:id="a"/>`, i+1)
	}
	return inPart("workbook", "<sheets>"+sheets.String()+"</sheets>")
}

func TestWorkbooksThatExpandAreRefused(t *testing.T) {
	const (
		event  = `<c t="inlineStr"><is><t>TORM040331</t></is></c>`
		shared = `<c t="s"><v>0</v></c>`
		row    = "<row>" + event + shared + "</row>"
	)
	repeat, long := strings.Repeat, strings.Repeat("a", 32_000)
	text := func(item string) map[string]string {
		return map[string]string{"xl/sharedStrings.xml": inPart("sst", "<si>"+item+"</si>")}
	}
	styles := func(content string) map[string]string {
		return map[string]string{"xl/styles.xml": inPart("styleSheet", content)}
	}

	for _, test := range []struct {
		name, rows string
		parts      map[string]string
		want       string
	}{
		{"an ordinary one", row, text("<t>Jazz</t>"), "seminar/TORM040331|Jazz"},
		{"a text in a row of cells", "<row>" + repeat(shared, 16_000) + "</row>", text("<t>" + long + "</t>"),
			"error: row 2 has too much text: the limit is 1 MiB"},
		{"a text in a column of cells", repeat(row, 16_000), text("<t>" + long + "</t>"),
			"error: repeats too much text: the limit is 256 MiB"},
		{"a text of empty runs", row, text(repeat("<r/>", 1<<20)), "seminar/TORM040331"},
		{"a cell in a cell", `<row><c t="inlineStr"><c/><is>` + repeat("<r/>", 1<<20) + "</is></c></row>", nil,
			"error: a cell is inside another"},
		{"a row in a row", "<row><row/></row>", nil, "error: a row is inside another"},
		{"namespaces", "<a " + repeat(`xmlns:a="b" `, maxAttributes+1) + "/>", nil, "error: more than 1000 attributes"},
		{"encodings", repeat(`<?xml version="1.0" encoding="latin1"?>`, 2), nil, "error: names its encoding twice"},
		{"a text of many runs", row, text(repeat("<r><t>"+long+"</t></r>", 40)), "error: a text is too large"},
		{"a text with brackets", row, text("<t><![CDATA[" + repeat("<", 2<<20) + "]]></t>"), "error: a text is too large"},
		{"a cell of many runs", `<row><c t="inlineStr"><is>` + repeat("<r><t>"+long+"</t></r>", 40) + "</is></c></row>",
			nil, "error: a text is too large"},
		{"a merged text", "", map[string]string{"xl/worksheets/sheet1.xml": inPart("worksheet", "<sheetData>"+
			`<row><c t="inlineStr"><is><t>event</t></is></c><c t="inlineStr"><is><t>title</t></is></c></row>`+
			"<row>"+event+`<c t="inlineStr"><is><t>`+repeat(long, 30)+"</t></is></c></row>"+
			repeat("<row>"+event+"</row>", 300)+`</sheetData><mergeCell ref="B2:B302"/>`)},
			"error: repeats too much text"},
		{"styles", "", styles("<cellXfs>" + repeat("<xf/>", 500_000) + "</cellXfs>"),
			"error: xl/styles.xml has too many elements: the limit is 500000"},
		{"names", "", map[string]string{"xl/workbook.xml": inPart("workbook", repeat("<a/>", 500_000))},
			"error: xl/workbook.xml has too many elements"},
		{"formats", "", styles("<numFmts>" + repeat("<numFmt/>", 10_001) + "</numFmts>"), "error: too many number formats"},
		{"a format", "", styles(`<numFmts><numFmt formatCode="` + repeat("@", 256) + `"/></numFmts>`),
			"error: a number format is too long"},
		{"a later format", "", styles(`<numFmts><numFmt formatCode16="` + repeat("@", 256) + `"/></numFmts>`),
			"error: a number format is too long"},
		{"sheets", "", map[string]string{"xl/workbook.xml": strings.ReplaceAll(sheetsXML(10_001), `r:id="a"`, "")},
			"error: too many sheets"},
		{"one part as two sheets", "", map[string]string{"xl/workbook.xml": sheetsXML(2)}, "error: two sheets"},
	} {
		expect(t, test.name, reading(packed(t, test.rows, test.parts, 64<<10), "", testOptions()), test.want)
	}
}

func TestSmallFileMayNotUnpackToMuch(t *testing.T) {
	blanks := strings.Repeat("<a/>"+strings.Repeat(" ", 64<<10), 9<<4) // 9 MiB, which pack far more than 200 times

	expect(t, "small", reading(packed(t, blanks, nil, 0), "", testOptions()), "error: more than 200 times its size")
	expect(t, "larger", reading(packed(t, blanks, nil, 64<<10), "", testOptions()), "")

	const relations = "xl/_rels/workbook.xml.rels"
	for name, parts := range map[string]map[string]string{
		"relations": {relations: inPart("Relationships", blanks)},
		"another suffix": {
			relations:      inPart("Relationships", `<Relationship Id="a" Target="sheet.png"/>`),
			"xl/sheet.png": inPart("worksheet", blanks),
		},
	} {
		expect(t, name, reading(packed(t, "", parts, 0), "", testOptions()), "error: more than 200 times its size")
	}
	expect(t, "a picture", reading(packed(t, "", map[string]string{"xl/media/blank.bmp": blanks}, 0), "", testOptions()), "")
}

func TestTextsOfAWorkbook(t *testing.T) {
	for stored, want := range map[string]string{
		`<r><rPr><b/></rPr><t>Jazz</t></r> <r><t xml:space="preserve"> night</t></r>`: "Jazz night",
		`<t>東京</t><rPh sb="0" eb="2"><t>トウキョウ</t></rPh>`:                              "東京",
		`<t>_x0041__x005F_x0042_ _xD83C__xDFB7_ _x00_</t>`:                            "A_x0042_ 🎷 _x00_",
	} {
		texts := map[string]string{"xl/sharedStrings.xml": inPart("sst", "<si/><si>"+stored+"</si>")}
		for _, title := range []string{`<c t="s"><v>1</v></c>`, `<c t="inlineStr"><is>` + stored + "</is></c>"} {
			row := `<row><c t="str"><v>TORM040331</v></c>` + title + "</row>"
			expect(t, stored, reading(packed(t, row, texts, 0), "", testOptions()), "seminar/TORM040331|"+want)
		}
	}
}

// Each of these files takes long and gives no row. The reading has to pause, and to stop, within any of them.
func TestReadingStopsAnywhere(t *testing.T) {
	const size, stopAt = 4 << 20, 50
	filling := strings.Repeat("<r/>", size/4)

	for name, data := range map[string][]byte{
		"empty lines":  []byte(strings.Repeat("\n", size) + "event\n"),
		"no header":    []byte(strings.Repeat("a,", 1000)),
		"one cell":     packed(t, `<row><c t="inlineStr"><is>`+filling+"</is></c></row>", nil, 0),
		"shared texts": packed(t, "", map[string]string{"xl/sharedStrings.xml": inPart("sst", "<si>"+filling+"</si>")}, 0),
		"styles":       packed(t, "", map[string]string{"xl/styles.xml": inPart("a", "<cellXfs><xf>"+filling+"</xf></cellXfs>")}, 0),
	} {
		ctx, stop := context.WithCancel(t.Context())
		limits, pauses := fileLimits, 0
		limits.Pause = func() {
			if pauses++; pauses == stopAt {
				stop()
			}
		}

		if _, err := limits.OpenBytes(ctx, data, "", "", new(Options)); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v after %d pauses", name, err, pauses)
		}
		stop()
	}
}
