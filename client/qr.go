package client

import (
	"context"
	"image"
	"image/color"
	"net/http"

	"dems"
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
func (q *QRCode) Image(scale int) image.Image {
	const black = 1 // in the palette

	scale = max(scale, 1)
	side := len(q.Rows) * scale
	picture := image.NewPaletted(image.Rect(0, 0, side, side), color.Palette{color.White, color.Black})

	for y := range side {
		row := q.Rows[y/scale]
		for x := range len(row) * scale {
			if row[x/scale] == '1' {
				picture.SetColorIndex(x, y, black)
			}
		}
	}
	return picture
}
