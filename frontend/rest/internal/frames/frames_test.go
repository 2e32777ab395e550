package frames

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"dems"
	"dems/internal/qrpicture"
	"dems/internal/qrpicture/qrencode"
)

const example = "K7QF2M4XWJ5TZB3HNC6RDYVPGA"

// draw returns the QR code for text, with scale pixels per module (one of its small squares).
func draw(tb testing.TB, text string, scale int) image.Image {
	tb.Helper()
	code, isValid := dems.ParseTicketCode(text)
	if !isValid {
		tb.Fatalf("%q is not a ticket code", text)
	}
	return qrencode.Ticket(code).Image(scale)
}

func fileOf(tb testing.TB, picture image.Image) []byte {
	tb.Helper()
	var file bytes.Buffer
	if err := jpeg.Encode(&file, picture, &jpeg.Options{Quality: 60}); err != nil {
		tb.Fatal(err)
	}
	return file.Bytes()
}

// photograph returns a picture as a camera sees it: turned, noisy, and lit from one side.
func photograph(picture image.Image, degrees int) image.Image {
	const side = 480

	frame, noise := image.NewGray(image.Rect(0, 0, side, side)), rand.New(rand.NewPCG(1, 2))
	sin, cos := math.Sincos(float64(degrees) * math.Pi / 180)
	middle := float64(picture.Bounds().Dx()) / 2

	for i := range frame.Pix {
		x, y := float64(i%side-side/2), float64(i/side-side/2)
		light := 120 + i%side/5 + noise.IntN(16) // grey paper that gets brighter towards the right, with noise
		if picture.At(int(x*cos-y*sin+middle), int(x*sin+y*cos+middle)) == color.Black {
			light /= 3 // ink
		}
		frame.Pix[i] = uint8(light)
	}
	return frame
}

func TestCodeIsReadAtAnyAngle(t *testing.T) {
	for degrees := 0; degrees < 360; degrees += 35 { // a step that yields oblique angles in every quadrant
		if got, err := Read(fileOf(t, photograph(draw(t, example, 7), degrees))); got != example {
			t.Errorf("at %d degrees: %q, %v", degrees, got, err)
		}
	}
}

// By chance, the data in a QR code can resemble the finder patterns in its corners. Many random codes include such
// cases.
func TestCodesThatResembleTheirCornersAreRead(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for range 600 {
		var code dems.TicketCode
		_, _ = random.Read(code[:])
		if got := search(draw(t, code.String(), 4)); got != code.String() {
			t.Errorf("%s is read as %q", code, got)
		}
	}
}

func TestOfTwoCodesNoneIsRead(t *testing.T) {
	codes := []image.Image{draw(t, example, 4), draw(t, dems.TicketCode{1}.String(), 4)}
	side := codes[0].Bounds().Dx()
	sheet := image.NewGray(image.Rect(0, 0, side, 2*side))
	for i := range sheet.Pix {
		x, y := i%side, i/side
		sheet.Set(x, y, codes[y/side].At(x, y%side))
	}

	if got := search(sheet); got != "" {
		t.Errorf("%s is read", got)
	}
}

// wallOfCorners returns a frame of the maximum size that is tiled with QR finder patterns.
func wallOfCorners(tb testing.TB) image.Image {
	tb.Helper()
	// At 2 pixels per module, a tile is the 7 modules of a finder pattern, and the white one beside it.
	const tile, margin = 16, 2 * qrpicture.QuietZone

	code, wall := draw(tb, example, 2), image.NewGray(image.Rect(0, 0, maxSide, maxSide))
	for y := range maxSide {
		for x := range maxSide {
			wall.Set(x, y, code.At(margin+x%tile, margin+y%tile))
		}
	}
	return wall
}

func TestBadFramesAreRefused(t *testing.T) {
	whole := fileOf(t, draw(t, example, 4))
	for want, file := range map[string][]byte{
		"damaged":        whole[:len(whole)/2],
		"neither JPEG":   []byte("GIF89a"),
		"641 by 1":       fileOf(t, image.NewGray(image.Rect(0, 0, maxSide+1, 1))),
		"than 16 passes": append(bytes.Clone(whole), bytes.Repeat(startOfScan, maxScans)...),
	} {
		if _, err := Read(file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func BenchmarkRead(b *testing.B) {
	for name, picture := range map[string]image.Image{
		"ticket": photograph(draw(b, example, 7), 20), "corners": wallOfCorners(b),
	} {
		file := fileOf(b, picture)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := Read(file); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
