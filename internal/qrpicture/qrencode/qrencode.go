// Package qrencode turns ticket codes and links into QR codes. It is separate from qrpicture so that applications that
// import the Go client don't link the encoder. It starts no goroutine.
package qrencode

import (
	"bytes"

	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode/decoder"
	"github.com/makiuchi-d/gozxing/qrcode/encoder"

	"dems"
	"dems/internal/qrpicture"
)

// TicketSide is the width of a ticket's QR code in modules, including the quiet zone.
const TicketSide = 25 + 2*qrpicture.QuietZone

// ticketHints selects version 2, which has 25 modules a side. Otherwise, a code without letters would get a smaller one.
var ticketHints = map[gozxing.EncodeHintType]any{gozxing.EncodeHintType_QR_VERSION: 2}

// Ticket returns the QR code of a ticket. Its error correction level is Q, which can recover a quarter of a damaged QR
// code. For a ticket code, the result is no larger than at the lower levels.
func Ticket(code dems.TicketCode) qrpicture.Rows {
	rows, _ := encode(code.String(), decoder.ErrorCorrectionLevel_Q, ticketHints) // 26 capitals and digits always fit
	return rows
}

// Text returns the smallest QR code for text, which has the lowest error correction level. It fails if text is too long.
func Text(text string) (qrpicture.Rows, error) {
	return encode(text, decoder.ErrorCorrectionLevel_L, nil)
}

func encode(text string, level decoder.ErrorCorrectionLevel, hints map[gozxing.EncodeHintType]any) (qrpicture.Rows, error) {
	symbol, err := encoder.Encoder_encode(text, level, hints)
	if err != nil {
		return nil, err
	}

	modules := symbol.GetMatrix().GetArray() // 1 is dark, and 0 is light
	side := len(modules) + 2*qrpicture.QuietZone
	digits := bytes.Repeat([]byte{'0'}, side*side)
	for y, row := range modules {
		start := (qrpicture.QuietZone+y)*side + qrpicture.QuietZone
		for x, module := range row {
			digits[start+x] += byte(module)
		}
	}

	all := string(digits) // the rows share one allocation
	rows := make(qrpicture.Rows, side)
	for y := range rows {
		rows[y] = all[y*side : (y+1)*side]
	}
	return rows, nil
}
