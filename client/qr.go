package client

import (
	"context"
	"image"
	"net/http"

	"dems"
	"dems/internal/qrpicture"
)

// QRCode is a ticket code as a QR code. Keep it as secret as the ticket code itself.
type QRCode struct {
	Code dems.TicketCode `json:"code"`
	// Rows contains the rows of the QR code, including the blank border (quiet zone). Each 1 is a dark square (module),
	// and each 0 is a light one.
	Rows []string `json:"rows"`
}

// QRCodeList is the result of QRCodes, in the same order as the ticket codes.
type QRCodeList struct {
	Reply
	QRCodes []QRCode `json:"qrCodes"`
}

// QRCodes generates QR codes for 1 to dems.MaxSeats ticket codes. It requires the customer, shop or manager role. It
// changes nothing, and doesn't check that the tickets exist.
func (c *Client) QRCodes(ctx context.Context, codes ...dems.TicketCode) (*QRCodeList, error) {
	body := map[string][]dems.TicketCode{"codes": codes}
	return fetch[QRCodeList](ctx, c, &request{
		method: http.MethodPost, path: "/v1/qr-codes", body: body, user: c.user, harmless: true,
	})
}

// Image returns the QR code as a black-and-white image, which you can encode with image/png. Each module is scale
// pixels wide and high, with a minimum of one pixel.
func (q *QRCode) Image(scale int) image.Image { return qrpicture.Rows(q.Rows).Image(scale) }

// SVG returns the same picture as Image, as an SVG document.
func (q *QRCode) SVG(scale int) string { return qrpicture.Rows(q.Rows).SVG(max(scale, 1)) }

// QRScan is the result of ScanQRCode.
type QRScan struct {
	Reply
	// Text is the text in the QR code, which is not necessarily a ticket code. It is empty if the frame contains no QR
	// code, or more than one.
	Text string `json:"text"`
}

// ScanQRCode reads the QR code in frame, which is a JPEG or PNG file of at most 640 pixels per side and 47 KiB. It
// requires the door or manager role, and doesn't check anyone in.
func (c *Client) ScanQRCode(ctx context.Context, frame []byte) (*QRScan, error) {
	body := map[string][]byte{"frame": frame}
	return fetch[QRScan](ctx, c, &request{
		method: http.MethodPost, path: "/v1/qr-scans", body: body, user: c.user, harmless: true,
	})
}
