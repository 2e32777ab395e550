package qrsearch

import (
	"testing"

	"github.com/makiuchi-d/gozxing"
)

// The tests with real codes are in frontend/rest/internal/frames, and those of the WebAssembly in test/browser.

func TestSearchGivesUpAmongManyCorners(t *testing.T) {
	const side, tile = 640, 16

	pixels, err := gozxing.NewSquareBitMatrix(side)
	if err != nil {
		t.Fatal(err)
	}
	for y := range side {
		for x := range side {
			// A corner has 7 modules a side, of 2 pixels here. Its second ring from the outside is light.
			column, row := x%tile/2, y%tile/2
			if ring := min(column, row, 6-column, 6-row); ring == 0 || ring >= 2 {
				pixels.Set(x, y)
			}
		}
	}

	if findCorners(pixels) != nil || pixels.GetTopLeftOnBit() != nil {
		t.Error("the search went on")
	}
}
