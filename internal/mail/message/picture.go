package message

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"image/png"
	"sync"

	"dems"
	"dems/internal/qrpicture/qrencode"
)

const (
	modulePixels = 7
	// picturePixels is the width of a picture.
	picturePixels = qrencode.TicketSide * modulePixels
)

// pictureEncoder reuses its buffers, because a new compressor takes about 1 MB.
var pictureEncoder = png.Encoder{BufferPool: new(encoderBuffers)}

type encoderBuffers struct{ pool sync.Pool }

func (b *encoderBuffers) Put(buffer *png.EncoderBuffer) { b.pool.Put(buffer) }

func (b *encoderBuffers) Get() *png.EncoderBuffer {
	buffer, _ := b.pool.Get().(*png.EncoderBuffer)
	return buffer
}

// pictureOf returns code as a QR code. Its white margin is part of the picture, so it also scans in dark mode. name is
// that of its file, without the extension.
func pictureOf(code dems.TicketCode, name string) Picture {
	var file bytes.Buffer
	_ = pictureEncoder.Encode(&file, qrencode.Ticket(code).Image(modulePixels)) // writing to memory cannot fail

	// Mail programs cache pictures by their ID. If two codes shared one, a replaced ticket could show its old code.
	id := sha256.Sum256(file.Bytes())
	return Picture{Name: name + ".png", ContentID: fmt.Sprintf("%x@dems", id[:10]), PNG: file.Bytes()}
}
