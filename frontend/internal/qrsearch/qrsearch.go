// Package qrsearch finds the QR codes in a picture. It bounds the work that any picture can cause, and starts no
// goroutine. Doors run it too, as WebAssembly, so run make decoder after each change.
//
// A "corner" is a finder pattern: one of the three large squares by which a QR code is located.
package qrsearch

import (
	"image"

	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode/decoder"
	"github.com/makiuchi-d/gozxing/qrcode/detector"
)

const (
	// maxCodes is enough for callers to tell one code from several.
	maxCodes = 2
	// maxCorners limits the patterns in a picture that look like a corner. The library tries every combination of three.
	maxCorners = 32
)

// Find returns the texts of at most two QR codes in picture.
func Find(picture image.Image) (texts []string) {
	pixels, err := gozxing.NewHybridBinarizer(gozxing.NewLuminanceSourceFromImage(picture)).GetBlackMatrix()
	if err != nil {
		return nil // it has no contrast
	}

	for len(texts) < maxCodes {
		text := takeCode(pixels)
		if text == "" {
			break
		}
		texts = append(texts, text)
	}
	return texts
}

// takeCode returns the text of a QR code in pixels, or "". It erases that code's corners, so that another call can find
// a second code.
//
// It tries all four rotations. The library stops at the first three corners that it finds, and in about one code in
// 150, part of the data resembles a corner. In another rotation, the real corners are found first.
func takeCode(pixels *gozxing.BitMatrix) string {
	for range 4 {
		corners := findCorners(pixels)
		if corners == nil {
			return ""
		}
		if text := readBetween(pixels, corners); text != "" {
			wipe(pixels, corners.GetTopLeft(), corners.GetTopRight(), corners.GetBottomLeft())
			return text
		}
		pixels.Rotate90()
	}
	return ""
}

// wipe turns the centres of corners white, so that they are no longer detected.
func wipe(pixels *gozxing.BitMatrix, corners ...*detector.FinderPattern) {
	for _, corner := range corners {
		middle := image.Pt(int(corner.GetX()), int(corner.GetY()))
		area := image.Rectangle{Min: middle, Max: middle}.Inset(-int(3 * corner.GetEstimatedModuleSize()))
		area = area.Intersect(image.Rect(0, 0, pixels.GetWidth(), pixels.GetHeight()))

		for y := area.Min.Y; y < area.Max.Y; y++ {
			for x := area.Min.X; x < area.Max.X; x++ {
				pixels.Unset(x, y)
			}
		}
	}
}

// findCorners returns the three corners of a code, or nil. If there are more than maxCorners candidates, it clears
// pixels, which is the only way to stop the library's search.
func findCorners(pixels *gozxing.BitMatrix) *detector.FinderPatternInfo {
	count := 0
	finder := detector.NewFinderPatternFinder(pixels, func(gozxing.ResultPoint) {
		if count++; count > maxCorners {
			pixels.Clear()
		}
	})

	corners, err := finder.Find(nil)
	if err != nil || count > maxCorners {
		return nil
	}
	return corners
}

// readBetween decodes the QR code that corners locate in pixels. It returns "" if that fails.
func readBetween(pixels *gozxing.BitMatrix, corners *detector.FinderPatternInfo) string {
	modules, err := detector.NewDetector(pixels).ProcessFinderPatternInfo(corners)
	if err != nil {
		return ""
	}
	content, err := decoder.NewDecoder().Decode(modules.GetBits(), nil)
	if err != nil {
		return ""
	}
	return content.GetText()
}
