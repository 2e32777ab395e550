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

	errDamaged = api.Malformed("The frame is damaged, or is neither JPEG nor PNG; send another.")
)

// Read returns the text of a QR code in a JPEG or PNG file, or "" if it finds none.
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
		return nil, api.Malformed("The frame has more than %d scans; send a baseline JPEG.", maxScans)
	}

	header, err := readHeader(bytes.NewReader(file))
	if err != nil {
		return nil, errDamaged
	}
	if max(header.Width, header.Height) > maxSide {
		return nil, dems.Errorf(dems.PayloadTooLarge, "The frame has %d by %d pixels; send at most %d a side.",
			header.Width, header.Height, maxSide)
	}

	picture, err := readPicture(bytes.NewReader(file))
	if err != nil || picture.Bounds().Empty() {
		return nil, errDamaged
	}
	return picture, nil
}

// search looks for a code from each side. The library stops at the first three corners, and the data of about one
// code in 150 resembles a corner. From another side, the real ones come first.
func search(picture image.Image) string {
	pixels, err := gozxing.NewHybridBinarizer(gozxing.NewLuminanceSourceFromImage(picture)).GetBlackMatrix()
	if err != nil {
		return "" // it has no contrast
	}

	for range 4 {
		corners := findCorners(pixels)
		if corners == nil {
			return ""
		}
		if text := readBetween(pixels, corners); text != "" {
			return text
		}
		pixels.Rotate90()
	}
	return ""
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
