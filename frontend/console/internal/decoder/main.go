//go:build wasip1

// Command decoder is the QR decoder that doors run as WebAssembly. make decoder compiles it, and worker.js calls it.
//
// It is a WASI library, not a program for GOOS=js, so it needs none of the JavaScript that comes with each version of
// Go.
package main

import (
	"image"
	"unsafe"

	"dems/frontend/internal/qrsearch"
)

// These variables keep the memory that worker.js accesses from being collected.
var (
	frame = new(image.Gray)
	texts []string
)

// frameAddress returns where to write the next frame: one byte of brightness for each pixel, row by row.
//
//go:wasmexport frameAddress
func frameAddress(width, height int32) unsafe.Pointer {
	if bounds := image.Rect(0, 0, int(width), int(height)); bounds != frame.Rect {
		frame = image.NewGray(bounds)
	}
	return unsafe.Pointer(unsafe.SliceData(frame.Pix))
}

// find searches the frame, and returns the number of codes that it has found.
//
//go:wasmexport find
func find() int32 {
	texts = qrsearch.Find(frame)
	return int32(len(texts))
}

// textAddress returns where the text of a code is, in UTF-8. It stays there until the next search.
//
//go:wasmexport textAddress
func textAddress(index int32) unsafe.Pointer { return unsafe.Pointer(unsafe.StringData(texts[index])) }

// textLength returns the length of that text in bytes.
//
//go:wasmexport textLength
func textLength(index int32) int32 { return int32(len(texts[index])) }

func main() {} // a library's main is never called
