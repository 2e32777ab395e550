package qrsearch

import (
	"testing"

	"github.com/makiuchi-d/gozxing"
)

// The tests with photographs of codes are in frontend/rest/internal/frames, and those of the WebAssembly in test/browser.

// A corner is one of the three large squares by which a QR code is located. The library tries every combination of
// three, so findCorners gives up after maxCorners. It stops the library by clearing the picture.
func TestSearchGivesUpAmongManyCorners(t *testing.T) {
	const side, tile = 640, 16 // in pixels: 40 * 40 tiles, each with one corner

	pixels, err := gozxing.NewSquareBitMatrix(side)
	if err != nil {
		t.Fatal(err)
	}
	for y := range side {
		for x := range side {
			// A corner has 7 modules (squares) a side, numbered 0 to 6, of 2 pixels here. Ring 0 is its dark edge, ring
			// 1 is light, and the rest is dark. The eighth module of a tile is a light gap.
			column, row := x%tile/2, y%tile/2
			if ring := min(column, row, 6-column, 6-row); ring == 0 || ring >= 2 {
				pixels.Set(x, y)
			}
		}
	}

	if findCorners(pixels) != nil || pixels.GetTopLeftOnBit() != nil {
		t.Error("the search has found corners, or has not cleared the picture")
	}
}
