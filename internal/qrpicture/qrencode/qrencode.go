// Package qrencode turns ticket codes and links into QR codes. It is separate from qrpicture so that applications that
// import the Go client don't link the encoder. It starts no goroutine.
package qrencode

import (
	"bytes"

	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode/decoder"
	"github.com/makiuchi-d/gozxing/qrcode/encoder"

	"dems/internal/qrpicture"
)

// Text returns the smallest QR code for text, which has the lowest error correction level. It fails if text is too long.
func Text(text string) (qrpicture.Rows, error) {
	modules, err := encode(text, decoder.ErrorCorrectionLevel_L, nil)
	if err != nil {
		return nil, err
	}
	return rowsOf(len(modules), func(x, y int) byte { return byte(modules[y][x]) }), nil
}

// encode returns the modules of a QR code, row by row. 1 is dark, and 0 is light.
func encode(text string, level decoder.ErrorCorrectionLevel, hints map[gozxing.EncodeHintType]any) ([][]int8, error) {
	code, err := encoder.Encoder_encode(text, level, hints)
	if err != nil {
		return nil, err
	}
	return code.GetMatrix().GetArray(), nil
}

// rowsOf returns a QR code of width modules a side, with a quiet zone around it. module returns 1 for a dark module.
func rowsOf(width int, module func(x, y int) byte) qrpicture.Rows {
	side := width + 2*qrpicture.QuietZone
	digits := bytes.Repeat([]byte{'0'}, side*side)
	for y := range width {
		start := (qrpicture.QuietZone+y)*side + qrpicture.QuietZone
		for x := range width {
			digits[start+x] += module(x, y)
		}
	}

	all := string(digits) // the rows share one allocation
	rows := make(qrpicture.Rows, side)
	for y := range rows {
		rows[y] = all[y*side : (y+1)*side]
	}
	return rows
}
