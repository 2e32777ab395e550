package rest

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/internal/qrpicture"
	"dems/internal/qrpicture/qrencode"
)

const qrExample = "K7QF2M4XWJ5TZB3HNC6RDYVPGA"

// whitePixel is a PNG file in base64.
const whitePixel = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGP4DwABAQEAsTj2FAAAAABJRU5ErkJggg=="

func askForQRCodes(codes ...string) call {
	body, _ := json.Marshal(map[string][]string{"codes": append([]string{}, codes...)})
	return validCalls["drawQRCodes"].with(func(c *call) { c.body = string(body) })
}

// The quiet zone is the white margin that a scanner needs. The first code is qrExample as a person might type it.
func TestQRCodesHaveTheirQuietZone(t *testing.T) {
	other := dems.TicketCode{1, 2, 3}.String()
	fake := new(restFake)
	response, body := send(t, newRESTTest(fake), askForQRCodes("k7qf2m4xw-j5tzb3hn c6rdyvpga", other))

	var answer struct{ QRCodes []qrCode }
	if err := json.Unmarshal([]byte(body), &answer); err != nil || len(answer.QRCodes) != 2 {
		t.Fatalf("%v in %s", err, body)
	}
	if got := response.Header.Get("Cache-Control"); got != "no-store" {
		t.Errorf("Cache-Control is %q", got)
	}
	if calls := fake.calledMethods(); len(calls) > 0 {
		t.Errorf("the cluster was asked: %v", calls)
	}

	// A ticket's QR code has 25 by 25 modules, and 1 is a dark one. Its first row has the margin of 4, and then the 7
	// dark modules of a finder pattern (a corner square). It ends with another finder pattern and the margin.
	const side, finder = 25 + 2*qrpicture.QuietZone, "00001111111"
	margin := slices.Repeat([]string{strings.Repeat("0", side)}, qrpicture.QuietZone)
	for i, want := range []string{qrExample, other} {
		code, rows := answer.QRCodes[i].Code, answer.QRCodes[i].Rows
		if code.String() != want || len(rows) != side {
			t.Fatalf("picture %d is of %s, and has %d rows", i, code, len(rows))
		}

		hasMargins := slices.Equal(rows[:qrpicture.QuietZone], margin) && slices.Equal(rows[side-qrpicture.QuietZone:], margin)
		if !hasMargins || !strings.HasPrefix(rows[qrpicture.QuietZone], finder) || !strings.HasSuffix(rows[qrpicture.QuietZone], "10000") {
			t.Errorf("picture %d is\n%s", i, strings.Join(rows, "\n"))
		}
	}
}

func TestOnlyCodesOfTicketsAreDrawn(t *testing.T) {
	h := newRESTTest(new(restFake))
	expectStatus(t, h, askForQRCodes(slices.Repeat([]string{qrExample}, dems.MaxSeats)...), 200)

	for want, codes := range map[string][]string{
		"it contains 0.":   nil,
		"it contains 101.": slices.Repeat([]string{qrExample}, dems.MaxSeats+1),
		"codes[0] is not":  {"https://example.org/" + qrExample},
		"codes[1] is not":  {qrExample, qrExample + "A"},
		"codes[2] is not":  {qrExample, qrExample, strings.Repeat("A", 26)}, // all zero bits, which is never a code
	} {
		response, body := send(t, h, askForQRCodes(codes...))
		if response.StatusCode != 400 || !strings.Contains(body, want) || strings.Contains(body, qrExample) {
			t.Errorf("%d %s, want %q and no code", response.StatusCode, body, want)
		}
	}
}

func askForFile(format string) call {
	return validCalls["drawQRCodes"].with(func(c *call) {
		c.body = fmt.Sprintf(`{"codes":[%q],"format":%q}`, qrExample, format)
	})
}

func askForScan(user, frame string) call {
	return validCalls["scanQRCode"].with(func(c *call) { c.user, c.body = user, fmt.Sprintf(`{"frame":%q}`, frame) })
}

func TestQRCodesAsFiles(t *testing.T) {
	h := newRESTTest(new(restFake))
	drawn := func(format string) qrCode {
		var answer struct{ QRCodes [1]qrCode }
		if _, body := send(t, h, askForFile(format)); json.Unmarshal([]byte(body), &answer) != nil {
			t.Fatal(body)
		}
		return answer.QRCodes[0]
	}
	expectStatus(t, h, askForFile("gif"), 400)

	_, body := send(t, h, askForScan("TORD:gate", base64.StdEncoding.EncodeToString(drawn("png").PNG)))
	if !strings.Contains(body, qrExample) {
		t.Errorf("the PNG is read as %s", body)
	}

	picture := drawn("svg")
	if err := xml.Unmarshal([]byte(picture.SVG), new(struct{})); err != nil {
		t.Fatal(err)
	}
	for y, row := range picture.Rows {
		for x, module := range row {
			// The SVG path has a command "M<x> <y>h…" for each dark module.
			if strings.Contains(picture.SVG, fmt.Sprintf("M%d %dh", x, y)) != (module == '1') {
				t.Fatalf("the SVG differs in module %d, %d", x, y)
			}
		}
	}
}

// All slots for long requests are taken. An expensive request waits for one until its deadline.
func TestOnlyExpensiveQRCodesWaitForASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRESTTest(new(restFake))
		occupy(h, admission.Large, admission.Limits[admission.Large].All)

		expectStatus(t, h, askForQRCodes(qrExample), 200)
		expectStatus(t, h, askForQRCodes(slices.Repeat([]string{qrExample}, 10)...), 200)
		expectStatus(t, h, askForQRCodes(slices.Repeat([]string{qrExample}, 11)...), 429)
		expectStatus(t, h, askForFile("png"), 429)
		expectStatus(t, h, askForFile("svg"), 429)
	})
}

func TestNewOrderCanIncludeItsQRCodes(t *testing.T) {
	for name, test := range map[string]struct {
		prefer     string
		tickets    int
		isOld      bool
		isReplayed bool
		want       int
	}{
		"asked for":         {prefer: "qr-codes", tickets: 10, want: 10},
		"not asked for":     {prefer: "setup", tickets: 1},
		"held":              {prefer: "qr-codes"},
		"too many tickets":  {prefer: "qr-codes", tickets: 11},
		"an existing order": {prefer: "qr-codes", tickets: 1, isOld: true},
		"a retry":           {prefer: "qr-codes", tickets: 1, isReplayed: true},
	} {
		t.Run(name, func(t *testing.T) {
			var tickets []dems.Ticket
			for i := range test.tickets {
				tickets = append(tickets, dems.Ticket{Number: uint64(i + 1), Code: dems.TicketCode{1, byte(i)}})
			}
			h := newRESTTest(&restFake{answer: func(_ context.Context, command dems.Command) (frontend.Reply, error) {
				reply := agreed(command)
				reply.Result.Order.Items[0].Tickets = tickets
				reply.Result.New = !test.isOld
				reply.Result.Replayed = test.isReplayed
				return reply, nil
			}})
			response, body := send(t, h, validCalls["putOrder"].with(func(c *call) { c.headers = []string{"Prefer", test.prefer} }))

			var got struct {
				Outcome string
				QRCodes []qrCode
			}
			if err := json.Unmarshal([]byte(body), &got); err != nil || got.Outcome != "booked" || len(got.QRCodes) != test.want {
				t.Fatalf("got %s (%v), want a booked order with %d QR codes", body, err, test.want)
			}
			if response.ContentLength != int64(len(body)) {
				t.Errorf("Content-Length is %d, want %d", response.ContentLength, len(body))
			}
			for i, picture := range got.QRCodes {
				if code := tickets[i].Code; picture.Code != code || !slices.Equal(picture.Rows, qrencode.Ticket(code)) {
					t.Errorf("picture %d is not that of %s", i, code)
				}
			}
		})
	}
}

// A frame is a camera picture in which the front end looks for a QR code.
func TestFramesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := NewHandler(new(restFake), Config{})
		expectStatus(t, h, askForScan("TORC0001", whitePixel), 403)
		expectStatus(t, h, askForScan("TORM0001", "no base64"), 400)
		expectStatus(t, h, askForScan("TORM0001", whitePixel[:60]), 400)            // a truncated file
		expectStatus(t, h, askForScan("TORM0001", strings.Repeat("A", 1<<16)), 413) // makes the body exceed 64 KiB

		for range admission.Limits[admission.FrameRate].One {
			expectStatus(t, h, askForScan("TORD:a", whitePixel), 200)
		}
		expectStatus(t, h, askForScan("TORD:a", whitePixel), 429)
		expectStatus(t, h, askForScan("TORD:b", whitePixel), 200)
		time.Sleep(time.Second) // the rate is per second
		expectStatus(t, h, askForScan("TORD:a", whitePixel), 200)

		occupy(h, admission.Frames, admission.Limits[admission.Frames].All)
		expectStatus(t, h, askForScan("TORD:b", whitePixel), 429)
	})
}
