// Package frames decodes a QR code in a camera frame. It bounds the work that any frame can cause. Its errors never
// quote a frame's content, and it starts no goroutine.
//
// A "corner" is a finder pattern: one of the three large squares by which a QR code is located.
package frames

import (
	"bytes"
	"image"
	"image/jpeg"
	"image/png"

	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode/decoder"
	"github.com/makiuchi-d/gozxing/qrcode/detector"

	"dems"
	"dems/frontend/rest/internal/api"
)

const (
	// maxSide limits a frame's width and height, in pixels. A ticket's QR code needs only about 100 pixels to be
	// readable.
	maxSide = 640
	// maxScans limits the passes of a progressive JPEG. A pass needs only a few bytes in the file, but makes the
	// decoder visit the whole picture.
	maxScans = 16
	// maxCorners limits the patterns in a frame that look like a corner. The library tries every combination of three.
	maxCorners = 32
)

var (
	pngSignature = []byte("\x89PNG")
	startOfScan  = []byte{0xff, 0xda}

	errDamaged = api.Malformed("The frame is damaged, or is neither JPEG nor PNG. Send another frame.")
)

// Read returns the text of the QR code in file, a JPEG or PNG image, or "" if it finds none. It also returns "" if
// there are several codes, because a printed sheet may include the tickets of guests who aren't present.
func Read(file []byte) (string, error) {
	picture, err := decode(file)
	if err != nil {
		return "", err
	}
	return search(picture), nil
}

// decode returns the image in file. It checks the dimensions before allocating memory for the pixels.
func decode(file []byte) (image.Image, error) {
	readHeader, readPicture := jpeg.DecodeConfig, jpeg.Decode
	if bytes.HasPrefix(file, pngSignature) {
		readHeader, readPicture = png.DecodeConfig, png.Decode
	} else if bytes.Count(file, startOfScan) > maxScans {
		return nil, api.Malformed("The frame is a progressive JPEG with more than %d passes. Send a baseline JPEG.", maxScans)
	}

	header, err := readHeader(bytes.NewReader(file))
	if err != nil {
		return nil, errDamaged
	}
	if max(header.Width, header.Height) > maxSide {
		return nil, dems.Errorf(dems.PayloadTooLarge, "The frame is %d by %d pixels. Send one with at most %d pixels per side.",
			header.Width, header.Height, maxSide)
	}

	picture, err := readPicture(bytes.NewReader(file))
	if err != nil || picture.Bounds().Empty() {
		return nil, errDamaged
	}
	return picture, nil
}

// search returns the text of the only code in a picture, or "".
func search(picture image.Image) string {
	pixels, err := gozxing.NewHybridBinarizer(gozxing.NewLuminanceSourceFromImage(picture)).GetBlackMatrix()
	if err != nil {
		return "" // it has no contrast
	}

	text := takeCode(pixels)
	if text == "" || takeCode(pixels) != "" {
		return ""
	}
	return text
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
