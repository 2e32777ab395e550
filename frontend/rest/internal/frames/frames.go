// Package frames finds a QR code in a frame of a camera. It bounds the work that any frame can cause. Its errors
// repeat nothing of a frame, and it starts no goroutine.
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
	// maxSide bounds the width and the height, in pixels. A ticket's code is legible from about 100 on.
	maxSide = 640
	// maxScans bounds the passes of a progressive JPEG. Each takes a few bytes, and visits the whole picture.
	maxScans = 16
	// maxCorners bounds the patterns that look like the corner of a code. The library tries every three of them.
	maxCorners = 32
)

var (
	pngSignature = []byte("\x89PNG")
	startOfScan  = []byte{0xff, 0xda}

	errDamaged = api.Malformed("The frame is damaged, or is neither JPEG nor PNG. Send another frame.")
)

// Read returns the text of a QR code in a JPEG or PNG file, or "" if it finds none. Of several codes it returns
// none: a sheet may have the tickets of guests who are not there.
func Read(file []byte) (string, error) {
	picture, err := decode(file)
	if err != nil {
		return "", err
	}
	return search(picture), nil
}

// decode returns the picture in a file. It checks the size before it takes the memory.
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

// takeCode returns the text of a code, and wipes its corners. It looks from each side: the library stops at the first
// three corners, and the data of about one code in 150 resembles one. From another side, the real ones come first.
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

// wipe makes the middles of corners light.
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

// findCorners returns the three corners of a code, or nil. It wipes a picture that has too many, because the
// library's search cannot be stopped otherwise.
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

// readBetween returns the text of the code that has some corners, or "".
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
