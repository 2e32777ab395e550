package rest

import (
	"context"
	"image"
	"image/color"
	"net/http"

	"github.com/boombuler/barcode/qr"

	"dems"
	"dems/frontend/rest/internal/api"
)

const (
	qrCodesPath = "/v1/qr-codes"
	// quietZone is the light margin that the standard demands around a QR code, in modules.
	quietZone = 4
)

// qrCodes draws the codes of tickets. It asks no node, so it does not check that a ticket exists.
type qrCodes struct {
	authenticator *authenticator
}

// qrRequest is the body of POST /v1/qr-codes. Codes are secrets, and addresses end up in logs.
type qrRequest struct {
	Codes []string `json:"codes"`
}

// qrCode is the picture of one code.
type qrCode struct {
	Code dems.TicketCode `json:"code"`
	Rows []string        `json:"rows"`
}

// routes returns a route for the roles that see codes. It is large because drawing takes time.
func (q *qrCodes) routes() []route {
	return []route{
		{method: http.MethodPost, path: qrCodesPath, may: customers | managers | shops, large: true,
			body: bodyOf[qrRequest], serve: q.draw},
	}
}

// draw serves a QR code for each code, in their order.
func (q *qrCodes) draw(_ context.Context, x *exchange) error {
	if err := q.authenticator.checkUser(x); err != nil {
		return err
	}
	codes, err := x.body.(*qrRequest).parse()
	if err != nil {
		return err
	}

	pictures := make([]qrCode, len(codes))
	for i, code := range codes {
		// Level Q restores a quarter of a damaged picture, and needs no more modules than the lower levels.
		symbol, err := qr.Encode(code.String(), qr.Q, qr.AlphaNumeric)
		if err != nil {
			return err
		}
		pictures[i] = qrCode{Code: code, Rows: rowsOf(symbol)}
	}

	x.header.Set("Cache-Control", "no-store")
	return x.encode(map[string][]qrCode{"qrCodes": pictures})
}

// parse returns the codes. Its errors repeat none of them.
func (r *qrRequest) parse() ([]dems.TicketCode, error) {
	if len(r.Codes) == 0 || len(r.Codes) > dems.MaxSeats {
		return nil, api.Malformed("The body needs codes: 1 to %d codes of tickets. It has %d.",
			dems.MaxSeats, len(r.Codes))
	}

	codes := make([]dems.TicketCode, len(r.Codes))
	for i, text := range r.Codes {
		code, valid := dems.ParseTicketCode(text)
		if !valid || code == (dems.TicketCode{}) {
			return nil, api.Malformed("Element %d of codes, counted from 0, is not the code of a ticket; "+
				"send the 26 letters and digits that its order or booking has.", i)
		}
		codes[i] = code
	}
	return codes, nil
}

// rowsOf returns a picture with its quiet zone, as a text for each row: 1 is a dark module, and 0 a light one.
func rowsOf(symbol image.Image) (rows []string) {
	frame := symbol.Bounds().Inset(-quietZone)
	for y := frame.Min.Y; y < frame.Max.Y; y++ {
		var row []byte
		for x := frame.Min.X; x < frame.Max.X; x++ {
			module := byte('0')
			if image.Pt(x, y).In(symbol.Bounds()) && isDark(symbol.At(x, y)) {
				module = '1'
			}
			row = append(row, module)
		}
		rows = append(rows, string(row))
	}
	return rows
}

func isDark(c color.Color) bool { return color.GrayModel.Convert(c).(color.Gray).Y < 0x80 }
