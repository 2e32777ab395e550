package client

import (
	"context"
	"image"
	"net/http"

	"dems"
	"dems/internal/qrpicture"
)

// QRCode is the picture of a ticket's code. It is as secret as the code.
type QRCode struct {
	Code dems.TicketCode `json:"code"`
	// Rows is a square that includes the quiet zone. The character 1 is a dark module, and 0 a light one.
	Rows []string `json:"rows"`
}

// QRCodeList is the result of QRCodes, in the order of the codes.
type QRCodeList struct {
	Reply
	QRCodes []QRCode `json:"qrCodes"`
}

// QRCodes returns the pictures of 1 to dems.MaxSeats codes. It is for customers, shops and managers. It changes
// nothing, and does not check that the tickets exist.
func (c *Client) QRCodes(ctx context.Context, codes ...dems.TicketCode) (*QRCodeList, error) {
	body := map[string][]dems.TicketCode{"codes": codes}
	list, err := fetch[QRCodeList](ctx, c, &request{
		method: http.MethodPost, path: "/v1/qr-codes", body: body, user: c.user, harmless: true,
	})
	return list, explainOlder(err, dems.UpgradeRequired)
}

// Image returns the picture in black on white, for image/png. A module is a square of scale pixels a side, and
// at least one.
func (q *QRCode) Image(scale int) image.Image { return qrpicture.Rows(q.Rows).Image(scale) }

// SVG returns the picture as an SVG document that looks like Image.
func (q *QRCode) SVG(scale int) string { return qrpicture.Rows(q.Rows).SVG(max(scale, 1)) }

// QRScan is the result of ScanQRCode.
type QRScan struct {
	Reply
	// Text is empty if no QR code was found, or several. It need not be the code of a ticket.
	Text string `json:"text"`
}

// ScanQRCode reads the QR code in a JPEG or PNG file of at most 640 pixels a side and 47 KiB. It is for doors and
// managers, and checks nobody in.
func (c *Client) ScanQRCode(ctx context.Context, frame []byte) (*QRScan, error) {
	body := map[string][]byte{"frame": frame}
	scan, err := fetch[QRScan](ctx, c, &request{
		method: http.MethodPost, path: "/v1/qr-scans", body: body, user: c.user, harmless: true,
	})
	return scan, explainOlder(err, dems.UpgradeRequired)
}
