// Package qrpicture draws the modules of a QR code for files and terminals. Package qrencode computes them.
package qrpicture

import (
	"fmt"
	"image"
	"image/color"
	"strings"
)

// QuietZone is the light margin that the standard demands around a QR code, in modules.
const QuietZone = 4

// Rows is a QR code with its quiet zone, as a text for each row: 1 is a dark module, and 0 a light one.
type Rows []string

// Image returns the code in black on white. A module is a square of scale pixels a side, and at least one.
func (r Rows) Image(scale int) image.Image {
	const black = 1 // in the palette

	scale = max(scale, 1)
	side := len(r) * scale
	picture := image.NewPaletted(image.Rect(0, 0, side, side), color.Palette{color.White, color.Black})

	for y, row := range r {
		lines := picture.Pix[y*scale*side : (y+1)*scale*side]
		for x := range min(len(row)*scale, side) {
			if row[x/scale] == '1' {
				lines[x] = black
			}
		}
		for line := 1; line < scale; line++ {
			copy(lines[line*side:], lines[:side])
		}
	}
	return picture
}

// SVG returns a document that looks like Image.
func (r Rows) SVG(scale int) string {
	var path strings.Builder
	for y, row := range r {
		for x, module := range row {
			if module == '1' {
				fmt.Fprintf(&path, "M%d %dh1v1h-1z", x, y)
			}
		}
	}

	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[1]d" viewBox="0 0 %[2]d %[2]d" `+
		`shape-rendering="crispEdges"><rect width="%[2]d" height="%[2]d" fill="#fff"/><path d="%[3]s"/></svg>`,
		len(r)*scale, len(r), path.String())
}

// Terminal returns lines of half blocks. They set their colours, so the code is black on white in a dark terminal too.
func (r Rows) Terminal() string {
	const blackOnWhite, plain = "\x1b[30;107m", "\x1b[0m"
	blocks := []rune(" ▀▄█")

	var text strings.Builder
	for y := 0; y < len(r); y += 2 {
		upper, lower := r[y], r[min(y+1, len(r)-1)]
		text.WriteString(blackOnWhite)
		for x := range len(upper) {
			text.WriteRune(blocks[upper[x]-'0'+2*(lower[x]-'0')])
		}
		text.WriteString(plain + "\n")
	}
	return text.String()
}
