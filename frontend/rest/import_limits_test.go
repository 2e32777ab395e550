package rest_test

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/imports"
	"dems/test/fakecluster"
)

// xmlPart returns one of the XML files ("parts") in an xlsx archive.
func xmlPart(root, content string) string {
	return "<" + root + ` xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" ` +
		`xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships">` + content + "</" + root + ">"
}

func textCell(text string) string { return `<c t="inlineStr"><is><t>` + text + `</t></is></c>` }

// workbook returns an xlsx file with a header and rows, in which parts are replaced or added. It includes an image of
// random bytes, so that it isn't rejected for a suspiciously high compression ratio.
func workbook(t testing.TB, rows string, parts map[string]string) string {
	const relationships = `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">`
	noise, _ := io.ReadAll(io.LimitReader(rand.NewChaCha8([32]byte{}), 200<<10))
	header := "<row>" + textCell("event") + textCell("title") + "</row>"

	all := map[string]string{
		"_rels/.rels": relationships + `<Relationship Id="a" Target="xl/workbook.xml" ` +
			`Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument"/></Relationships>`,
		"xl/_rels/workbook.xml.rels": relationships + `<Relationship Id="a" Target="worksheets/sheet1.xml"/></Relationships>`,
		"xl/workbook.xml":            xmlPart("workbook", `<sheets><sheet name="One" sheetId="1" r:id="a"/></sheets>`),
		"xl/worksheets/sheet1.xml":   xmlPart("worksheet", "<sheetData>"+header+rows+"</sheetData>"),
		"xl/media/image1.png":        string(noise),
	}
	maps.Copy(all, parts)

	var data bytes.Buffer
	writer := zip.NewWriter(&data)
	for name, content := range all {
		target, err := writer.Create(name)
		if err == nil {
			_, err = io.WriteString(target, content)
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	return data.String()
}

// inVirtualTime runs test on a site in virtual time, so that it can't hit a timeout on a slow machine.
func inVirtualTime(t *testing.T, test func(*testing.T, site)) {
	synctest.Test(t, func(t *testing.T) {
		cluster, err := fakecluster.NewCluster()
		if err != nil {
			t.Fatal(err)
		}
		test(t, site{t: t, user: "TORM0001"}.viaNewFrontEnd(cluster))
	})
}

func TestFilesBeyondLimitsInBulk(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, testFilesBeyondLimits)
}

func testFilesBeyondLimits(t *testing.T, s site) {
	repeat := strings.Repeat
	texts := func(content string) map[string]string {
		return map[string]string{"xl/sharedStrings.xml": xmlPart("sst", content)}
	}

	var oneDay strings.Builder
	oneDay.WriteString("date,time,type,title\n")
	manyParts := make(map[string]string)
	for i := range 2001 {
		fmt.Fprintf(&oneDay, "2031-03-04,9:00,seminar,Talk %d\n", i)
		manyParts[fmt.Sprint("xl/part", i)] = ""
	}

	// Each @ of a number format repeats the text of its cell.
	longText := texts("<si><t>" + repeat("x", 30_000) + "</t></si>")
	longText["xl/styles.xml"] = xmlPart("styleSheet", `<numFmts><numFmt numFmtId="164" formatCode="`+repeat("@", 255)+
		`"/></numFmts><cellXfs><xf/><xf numFmtId="164"/></cellXfs>`)

	// Each file exceeds the limit that its row quotes. XFD is column 16,384, and IV is column 256. 7,900 rows of 256
	// cells are 2,022,400 cells, and 600 cells of 30,000 characters are 18 MB.
	for _, test := range []struct{ limit, file string }{
		{"too large: the limit is 8 MiB", repeat("x", imports.MaxFileBytes+1)},
		{"too many rows: the limit is 50000", "event\n" + repeat("a\n", 50_001)},
		{"too many columns: the limit is 256", "event\n" + repeat(",", 60_000)},
		{"too many cells: the limit is 2000000", "event\n" + repeat("a"+repeat(",", 255)+"\n", 7900)},
		{"without an eventID: the limit is 2000", oneDay.String()},
		{"unpacked: the limit is 32 MiB", workbook(t, "", map[string]string{"xl/zeros.bin": repeat("\x00", 32<<20)})},
		{"too many parts: the limit is 2000", workbook(t, "", manyParts)},
		{"too many columns: the limit is 256", workbook(t, `<row><c r="XFD2"><v>1</v></c></row>`, nil)},
		{"too many cells: the limit is 2000000", workbook(t, repeat(`<row><c r="IV2"><v>1</v></c></row>`, 7900), nil)},
		{"too many texts: the limit is 200000", workbook(t, "", texts(repeat("<si/>", 200_001)))},
		{"too much text: the limit is 16 MiB", workbook(t, repeat(`<row><c t="s"><v>0</v></c></row>`, 600), longText)},
		{"too many elements: the limit is 100000", workbook(t, "", map[string]string{
			"xl/styles.xml": xmlPart("styleSheet", "<cellXfs>"+repeat("<xf/>", 100_000)+"</cellXfs>"),
		})},
	} {
		response, answer := s.send(previewImport, test.file)
		namesLimit := strings.Contains(answer, test.limit) && strings.Contains(answer, "demsctl import")
		if response.StatusCode != http.StatusRequestEntityTooLarge || !namesLimit {
			t.Errorf("%s: %d %.300s", test.limit, response.StatusCode, answer)
		}
	}
}

func TestDamagedWorkbooks(t *testing.T) {
	s := newSite(t)
	whole := workbook(t, "<row>"+textCell("seminar/TORM040331")+"</row>", nil)
	s.expect(200, previewImport+"capacity=1", whole, `"format":"xlsx"`, `"sheets":["One"]`, `"created":1`)

	for _, file := range []string{
		whole[:len(whole)/2], // truncated
		workbook(t, `<row r="99999999999"><c><v>1</v></c></row>`, nil),                                    // an impossible row
		workbook(t, `<row><c r="ZZZZZZZZZZ2"><v>1</v></c></row>`, nil),                                    // an impossible column
		workbook(t, `<row><c t="s"><v>7</v></c></row>`, nil),                                              // refers to a shared text that doesn't exist
		workbook(t, "<row><c>", nil),                                                                      // unclosed elements
		workbook(t, `<row><c t="inlineStr"><c/><is>`+strings.Repeat("<r/>", 1000)+"</is></c></row>", nil), // a cell within a cell
		workbook(t, "", map[string]string{"xl/worksheets/SHEET1.xml": ""}),                                // two parts whose names differ only in case
	} {
		s.expect(400, previewImport, file, "damaged")
	}
}

// TestImportNeedsNoTemporaryFolder imports a sheet and shared texts of 1.2 MB each, which demsctl would keep on disk.
func TestImportNeedsNoTemporaryFolder(t *testing.T) {
	folder := t.TempDir()
	t.Setenv("TMPDIR", filepath.Join(folder, "missing"))

	text := "<si><t>" + strings.Repeat("x", 30_000) + "</t></si>"
	row := "<row>" + textCell(strings.Repeat("y", 10_000)) + `<c t="s"><v>0</v></c></row>`
	file := workbook(t, strings.Repeat(row, 120), map[string]string{"xl/sharedStrings.xml": xmlPart("sst", strings.Repeat(text, 40))})
	inVirtualTime(t, func(_ *testing.T, s site) { s.expect(200, previewImport, file, `"rows":120`) })
}

// stalling is a cluster whose reads block until released is closed. A preview needs such a read.
type stalling struct {
	*fakecluster.Cluster
	released chan struct{}
}

func (s stalling) Read(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	select {
	case <-s.released:
		return s.Cluster.Read(ctx, command)
	case <-ctx.Done():
		return frontend.Reply{}, &dems.Error{Code: dems.Unavailable}
	}
}

// uploads sends previews to a front end in a synctest bubble.
type uploads struct {
	t        *testing.T
	client   *http.Client
	released chan struct{}
	answers  chan string // each begins with the status
}

func startUploads(t *testing.T, http2 bool) *uploads {
	cluster, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}

	u := &uploads{t: t, released: make(chan struct{}), answers: make(chan string, 100)}
	u.client = rest.ServeInBubble(t, rest.NewHandler(stalling{cluster, u.released}, rest.Config{Deadline: time.Minute}), http2)
	return u
}

const oneEventFile = "event,seats\nseminar/TORM040331,3\n"

// start uploads file as a manager, and waits until the request has finished or is blocked.
func (u *uploads) start(manager int, file io.Reader) {
	request, _ := http.NewRequest(http.MethodPost, "http://localhost/v1/import/preview", file)
	request.Header.Set("Dems-User", fmt.Sprintf("TORM%04d", manager))

	go func() {
		response, err := u.client.Do(request)
		if err != nil {
			u.answers <- err.Error()
			return
		}
		defer response.Body.Close()

		body, _ := io.ReadAll(response.Body)
		u.answers <- fmt.Sprint(response.StatusCode, " ", string(body))
	}()
	synctest.Wait()
}

// wantedAnswers describes the next count answers.
type wantedAnswers struct {
	count        int
	within       time.Duration // in virtual time
	status, text string
}

func (u *uploads) expect(want wantedAnswers) {
	u.t.Helper()
	begun := time.Now()

	for range want.count {
		if answer := <-u.answers; !strings.HasPrefix(answer, want.status) || !strings.Contains(answer, want.text) {
			u.t.Errorf("the answer is %.300s, want %s with %q", answer, want.status, want.text)
		}
	}
	if took := time.Since(begun); took > want.within {
		u.t.Errorf("%s took %v, want at most %v", want.text, took, want.within)
	}
}

// admission.Limits allows 8 uploads, and 2 for one manager. Only 2 files are read at a time, and the others wait for up
// to 5 s.
func TestManyImportsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const http2 = true
		u := startUploads(t, http2)
		for _, manager := range []int{1, 1, 1} {
			u.start(manager, strings.NewReader(oneEventFile))
		}
		u.expect(wantedAnswers{count: 1, within: time.Second, status: "429", text: "uploaded files is 2 for one caller"})

		// Seven more make nine uploads. One is rejected immediately, six wait in vain, and two time out on the stalled
		// cluster.
		for manager := 2; manager <= 8; manager++ {
			u.start(manager, strings.NewReader(oneEventFile))
		}
		u.expect(wantedAnswers{count: 1, within: time.Second, status: "429", text: "uploaded files is 8 for this front end"})
		u.expect(wantedAnswers{count: 6, within: 5 * time.Second, status: "429", text: "limit on files being read"})
		u.expect(wantedAnswers{count: 2, within: 30 * time.Second, status: "413", text: "takes too long to read and compare: the limit is 30s"})

		// The limit on uploads has been released again, and files that have to wait are processed in turn.
		for manager := range admission.Limits[admission.Uploads].All {
			u.start(manager, strings.NewReader(oneEventFile))
		}
		close(u.released)
		u.expect(wantedAnswers{count: admission.Limits[admission.Uploads].All, within: 0, status: "200", text: `"created":1`})

		u.start(1, io.LimitReader(rand.NewChaCha8([32]byte{}), imports.MaxFileBytes+1)) // its length is not stated
		u.expect(wantedAnswers{count: 1, within: 0, status: "413", text: "the limit is 8 MiB"})
	})
}

// trickle is a file that never ends. A byte of it comes after each pause.
type trickle struct {
	pause time.Duration
	ended <-chan struct{}
}

func (s trickle) Read(buffer []byte) (int, error) {
	select {
	case <-time.After(s.pause):
		return copy(buffer, "x"), nil
	case <-s.ended:
		return 0, io.EOF
	}
}

func TestSlowUploads(t *testing.T) {
	for _, http2 := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) { testSlowUploads(t, startUploads(t, http2)) })
	}
}

func testSlowUploads(t *testing.T, u *uploads) {
	close(u.released)

	for manager := range 3 {
		u.start(manager, trickle{time.Hour, t.Context().Done()})              // exceeds StallTimeout
		u.start(manager, trickle{700 * time.Millisecond, t.Context().Done()}) // never stalls, but exceeds UploadTimeout
	}

	u.start(9, strings.NewReader(oneEventFile)) // another manager is not held up
	u.expect(wantedAnswers{count: 1, within: 0, status: "200", text: `"created":1`})
	u.expect(wantedAnswers{count: 3, within: imports.StallTimeout + time.Second, status: "400", text: "did not arrive in time"})
	u.expect(wantedAnswers{count: 3, within: imports.UploadTimeout, status: "400", text: "did not arrive in time"})
}
