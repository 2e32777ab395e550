package qrencode

import (
	"math"
	"strings"
	"sync"

	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode/decoder"

	"dems"
	"dems/internal/qrpicture"
)

// In a rush, calling the library for each ticket would be the front end's largest single cost, and would leave 30 kB of
// garbage each time. But all tickets' QR codes have the same layout, and their error correction is linear: flipping one
// bit of the data always flips the same modules, and so does changing the mask. So the library draws each such
// difference once, and Ticket combines them. The result is exactly what the library would draw.

const (
	// TicketSide is the width of a ticket's QR code in modules, including the quiet zone.
	TicketSide = ticketWidth + 2*qrpicture.QuietZone
	// ticketWidth is that of a QR code of version 2.
	ticketWidth = 25

	// A QR code stores each pair of characters from alphabet as a number of pairBits bits.
	alphabet    = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ $%*+-./:"
	pairBits    = 11
	ticketPairs = 13
	// basePair is the number for "0A". Without a letter, the library would choose its encoding for digits.
	basePair = 10

	maskCount = 8
)

// differences has the parts from which Ticket combines a QR code.
type differences struct {
	base  symbol                        // every pair is basePair, and the mask is 0
	bits  [ticketPairs][pairBits]symbol // the modules that flip with each bit of each pair
	masks [maskCount]symbol             // the modules that flip when a mask replaces mask 0
}

// Ticket returns the QR code of a ticket. code must not be zero.
func Ticket(code dems.TicketCode) qrpicture.Rows {
	parts, text := ticketDifferences(), code.String()

	data := parts.base
	for pair := range len(text) / 2 {
		number := len(alphabet)*strings.IndexByte(alphabet, text[2*pair]) + strings.IndexByte(alphabet, text[2*pair+1])
		for bit := range pairBits {
			if (number^basePair)&(1<<bit) != 0 {
				data.flip(&parts.bits[pair][bit])
			}
		}
	}

	best, lowest := data, math.MaxInt
	for mask := range maskCount {
		masked := data
		masked.flip(&parts.masks[mask])
		if penalty := masked.penalty(); penalty < lowest {
			best, lowest = masked, penalty
		}
	}
	return rowsOf(ticketWidth, best.module)
}

var ticketDifferences = sync.OnceValue(func() *differences {
	pairText := func(number int) string {
		return string([]byte{alphabet[number/len(alphabet)], alphabet[number%len(alphabet)]})
	}
	baseText := strings.Repeat(pairText(basePair), ticketPairs)

	parts := &differences{base: drawTicket(baseText, 0)}
	for pair := range ticketPairs {
		for bit := range pairBits {
			text := baseText[:2*pair] + pairText(basePair^(1<<bit)) + baseText[2*pair+2:]
			parts.bits[pair][bit] = drawTicket(text, 0)
			parts.bits[pair][bit].flip(&parts.base)
		}
	}
	for mask := range maskCount {
		parts.masks[mask] = drawTicket(baseText, mask)
		parts.masks[mask].flip(&parts.base)
	}
	return parts
})

// drawTicket has the library draw text with mask. The error correction level is Q, which can recover a quarter of a
// damaged QR code. For a ticket code, the result is no larger than at the lower levels.
func drawTicket(text string, mask int) symbol {
	hints := map[gozxing.EncodeHintType]any{gozxing.EncodeHintType_QR_MASK_PATTERN: mask}
	modules, _ := encode(text, decoder.ErrorCorrectionLevel_Q, hints) // 26 characters always fit
	return symbolOf(modules)
}
