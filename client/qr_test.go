package client_test

import (
	"bytes"
	"context"
	"image/png"
	"io"
	"net/http"
	"testing"

	"dems"
	"dems/client"
)

// lastAttempt delivers a request, loses its answer, and ends the call.
type lastAttempt struct{ end context.CancelFunc }

func (l lastAttempt) RoundTrip(request *http.Request) (*http.Response, error) {
	if answer, err := http.DefaultTransport.RoundTrip(request); err == nil {
		answer.Body.Close()
	}
	l.end()
	return nil, io.ErrUnexpectedEOF
}

func TestLostQRCodesLeaveNoDoubt(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := start(t, "TORC0001", 1, func(config *client.Config) { config.RoundTripper = lastAttempt{cancel} })

	code, _ := dems.ParseTicketCode("K7QF2M4XWJ5TZB3HNC6RDYVPGA")
	_, err := s.QRCodes(ctx, code)
	wantError(t, err, dems.Unavailable)
}

func TestDrawnCodeIsScanned(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	code := dems.TicketCode{1, 2, 3}
	list, err := s.QRCodes(t.Context(), code)
	if err != nil {
		t.Fatal(err)
	}

	var frame bytes.Buffer
	if err := png.Encode(&frame, list.QRCodes[0].Image(4)); err != nil {
		t.Fatal(err)
	}
	if scan, err := s.ScanQRCode(t.Context(), frame.Bytes()); err != nil || scan.Text != code.String() {
		t.Errorf("%+v, %v", scan, err)
	}
}
