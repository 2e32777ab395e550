package rest

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"dems"
)

const qrExample = "K7QF2M4XWJ5TZB3HNC6RDYVPGA"

func askForQRCodes(codes ...string) call {
	body, _ := json.Marshal(map[string][]string{"codes": append([]string{}, codes...)})
	return validCalls["drawQRCodes"].with(func(c *call) { c.body = string(body) })
}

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
	if calls := fake.seen(); len(calls) > 0 {
		t.Errorf("the cluster was asked: %v", calls)
	}

	const side, finder = 25 + 2*quietZone, "00001111111"
	margin := slices.Repeat([]string{strings.Repeat("0", side)}, quietZone)
	for i, want := range []string{qrExample, other} {
		code, rows := answer.QRCodes[i].Code, answer.QRCodes[i].Rows
		if code.String() != want || len(rows) != side {
			t.Fatalf("picture %d is of %s, and has %d rows", i, code, len(rows))
		}

		hasMargins := slices.Equal(rows[:quietZone], margin) && slices.Equal(rows[side-quietZone:], margin)
		if !hasMargins || !strings.HasPrefix(rows[quietZone], finder) || !strings.HasSuffix(rows[quietZone], "10000") {
			t.Errorf("picture %d is\n%s", i, strings.Join(rows, "\n"))
		}
	}
}

func TestOnlyCodesOfTicketsAreDrawn(t *testing.T) {
	h := newRESTTest(new(restFake))
	expectStatus(t, h, askForQRCodes(slices.Repeat([]string{qrExample}, dems.MaxSeats)...), 200)

	for want, codes := range map[string][]string{
		"It has 0.":          nil,
		"It has 101.":        slices.Repeat([]string{qrExample}, dems.MaxSeats+1),
		"Element 0 of codes": {"https://example.org/" + qrExample},
		"Element 1 of codes": {qrExample, qrExample + "A"},
		"Element 2 of codes": {qrExample, qrExample, strings.Repeat("A", 26)},
	} {
		response, body := send(t, h, askForQRCodes(codes...))
		if response.StatusCode != 400 || !strings.Contains(body, want) || strings.Contains(body, qrExample) {
			t.Errorf("%d %s, want %q and no code", response.StatusCode, body, want)
		}
	}
}
