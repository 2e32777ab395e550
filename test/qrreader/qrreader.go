// Package qrreader reads QR codes for tests. It uses the library that also draws them, so the independent check is
// TestRandomTicketCodesScan, which runs zbar.
package qrreader

import (
	"bytes"
	"image/png"

	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode"
)

// Read returns the text of a PNG file that shows an upright QR code with a light margin, and nothing else.
//
// It does not search a larger picture: the library's search fails for about one in 150 valid codes, whose data
// resembles a finder pattern.
func Read(file []byte) (string, error) {
	picture, err := png.Decode(bytes.NewReader(file))
	if err != nil {
		return "", err
	}
	bitmap, err := gozxing.NewBinaryBitmapFromImage(picture)
	if err != nil {
		return "", err
	}

	hints := map[gozxing.DecodeHintType]any{gozxing.DecodeHintType_PURE_BARCODE: true}
	result, err := qrcode.NewQRCodeReader().Decode(bitmap, hints)
	if err != nil {
		return "", err
	}
	return result.GetText(), nil
}
