package message

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"image/png"
	"sync"

	"github.com/boombuler/barcode/qr"

	"dems"
	"dems/internal/qrpicture"
)

const (
	modulePixels = 7
	// picturePixels is the width of a picture. A ticket code needs 25 modules.
	picturePixels = (25 + 2*qrpicture.QuietZone) * modulePixels
)

// pictureEncoder reuses its buffers, because a new compressor takes about 1 MB.
var pictureEncoder = png.Encoder{BufferPool: new(encoderBuffers)}

type encoderBuffers struct{ pool sync.Pool }

func (b *encoderBuffers) Put(buffer *png.EncoderBuffer) { b.pool.Put(buffer) }

func (b *encoderBuffers) Get() *png.EncoderBuffer {
	buffer, _ := b.pool.Get().(*png.EncoderBuffer)
	return buffer
}

// pictureOf returns code as a QR code. Its white margin is part of the picture, so it also scans in dark mode. number
// counts the pictures in a message.
func pictureOf(code dems.TicketCode, number int) Picture {
	symbol, _ := qr.Encode(code.String(), qr.Q, qr.AlphaNumeric) // 26 capitals and digits always fit
	var file bytes.Buffer
	_ = pictureEncoder.Encode(&file, qrpicture.Of(symbol).Image(modulePixels)) // writing to memory cannot fail

	// Mail programs cache pictures by their ID. If two codes shared one, a replaced ticket could show its old code.
	id := sha256.Sum256(file.Bytes())
	return Picture{Name: fmt.Sprintf("ticket-%d.png", number), ContentID: fmt.Sprintf("%x@dems", id[:10]), PNG: file.Bytes()}
}
