package rest

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"image/png"
	"net/http"

	"dems"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/internal/qrpicture"
	"dems/internal/qrpicture/qrencode"
)

const (
	qrCodesPath = "/v1/qr-codes"
	// qrScale is the width in pixels of a module (one square of a QR code) in a PNG or SVG file.
	qrScale = 8
	// fewQRCodes is the most codes in a request that doesn't count as large. It covers a family's tickets.
	fewQRCodes = 10
)

// qrCodes renders ticket codes as QR codes. It contacts no node, so it doesn't check that the tickets exist.
type qrCodes struct {
	authenticator *authenticator
}

// qrRequest is the body of POST /v1/qr-codes. The route uses POST because ticket codes are secret, and URLs end up in
// logs.
type qrRequest struct {
	Codes  []string `json:"codes"`
	Format string   `json:"format"`
}

// qrResponse is the response to POST /v1/qr-codes.
type qrResponse struct {
	QRCodes []qrCode `json:"qrCodes"`
}

// qrCode is the picture of one code.
type qrCode struct {
	Code dems.TicketCode `json:"code"`
	Rows qrpicture.Rows  `json:"rows"`
	PNG  []byte          `json:"png,omitempty"`
	SVG  string          `json:"svg,omitempty"`
}

// routes returns the route, which is open to the roles that can see ticket codes.
func (q *qrCodes) routes() []route {
	return []route{
		{method: http.MethodPost, path: qrCodesPath, may: customers | managers | shops, body: bodyOf[qrRequest], serve: q.draw},
	}
}

// draw serves a QR code for each code, in their order.
func (q *qrCodes) draw(ctx context.Context, x *exchange) error {
	if err := q.authenticator.checkUser(x); err != nil {
		return err
	}
	request := x.body.(*qrRequest)
	codes, err := request.parse()
	if err != nil {
		return err
	}

	if len(codes) > fewQRCodes || request.Format != "" {
		err = x.pass.Enter(ctx, admission.Large)
	} else {
		// In a rush, every guest asks for a few codes right after booking, and must not queue for a slot. The time is
		// still charged, which throttles only a caller who keeps asking.
		err = x.pass.Resume(ctx)
	}
	if err != nil {
		return err
	}

	pictures := make([]qrCode, len(codes))
	for i, code := range codes {
		pictures[i] = qrCode{Code: code, Rows: qrencode.Ticket(code)}
		if err := pictures[i].addFile(request.Format); err != nil {
			return err
		}
	}

	x.header["Cache-Control"] = noStore
	return x.encode(&qrResponse{QRCodes: pictures})
}

// attachQRCodes adds the field qrCodes to the response for a new order, if the request has "Prefer: qr-codes". That saves
// a guest's page a second request in a rush.
//
// The work isn't throttled, because the order has already taken effect. So it is done only for a few tickets, and only
// once: a retry gets no QR codes.
func (x *exchange) attachQRCodes(result *dems.Result) {
	if result.Order == nil || !result.New || result.Replayed || !hasPreference(x.request.Header["Prefer"], "qr-codes") {
		return
	}

	var pictures []qrCode
	for _, item := range result.Order.Items {
		for _, ticket := range item.Tickets {
			pictures = append(pictures, qrCode{Code: ticket.Code})
		}
	}
	if len(pictures) == 0 || len(pictures) > fewQRCodes { // a held order has no tickets yet
		return
	}

	for i := range pictures {
		pictures[i].Rows = qrencode.Ticket(pictures[i].Code)
	}
	// Such an order is far too small to have been sent in pieces, so x.output has the whole JSON object.
	field, _ := json.Marshal(&qrResponse{QRCodes: pictures}) // encoding strings can't fail
	x.output = append(append(bytes.TrimSuffix(x.output, []byte("}")), ','), field[len("{"):]...)
}

// parse returns the ticket codes. Its errors never quote a code, because codes are secret.
func (r *qrRequest) parse() ([]dems.TicketCode, error) {
	if len(r.Codes) == 0 || len(r.Codes) > dems.MaxSeats {
		return nil, api.Malformed("The codes field must contain 1 to %d ticket codes, but it contains %d.",
			dems.MaxSeats, len(r.Codes))
	}

	codes := make([]dems.TicketCode, len(r.Codes))
	for i, text := range r.Codes {
		code, valid := dems.ParseTicketCode(text)
		if !valid || code == (dems.TicketCode{}) {
			return nil, api.Malformed("codes[%d] is not a ticket code. Send the 26 letters and digits from the ticket's "+
				"order or booking.", i)
		}
		codes[i] = code
	}
	return codes, nil
}

// addFile renders the QR code as a file in format, which is "png" or "svg". It does nothing if format is empty.
func (c *qrCode) addFile(format string) error {
	switch format {
	case "":
	case "svg":
		c.SVG = c.Rows.SVG(qrScale)
	case "png":
		var file bytes.Buffer
		if err := png.Encode(&file, c.Rows.Image(qrScale)); err != nil {
			return err
		}
		c.PNG = file.Bytes()
	default:
		return api.Malformed("The format must be png or svg, or be omitted.")
	}
	return nil
}
