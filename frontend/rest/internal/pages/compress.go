package pages

import (
	"bytes"
	"compress/gzip"
	"sync"
)

const (
	// minCompressedBytes is the size from which compression saves more than its headers cost.
	minCompressedBytes = 1 << 10
	// maxThoroughBytes is the largest page that is compressed at gzip's default level instead of its fastest. That
	// makes a seat map a quarter smaller, but would take too long for a page of several megabytes.
	maxThoroughBytes = 128 << 10
)

// A gzip.Writer takes most of a megabyte, so writers are reused.
var thoroughWriters, fastWriters = writersOf(gzip.DefaultCompression), writersOf(gzip.BestSpeed)

func writersOf(level int) *sync.Pool {
	return &sync.Pool{New: func() any {
		writer, _ := gzip.NewWriterLevel(nil, level) // it fails only for an unknown level
		return writer
	}}
}

// Gzip returns the compressed body, or nil if the page is too short for that. The first call compresses it for all
// readers. A page has no ticket codes or tokens, so its compressed length reveals no secret.
func (p *Page) Gzip() []byte {
	if len(p.Body) < minCompressedBytes {
		return nil
	}
	p.compressOnce.Do(func() { p.compressed = compress(p.Body) })
	return p.compressed
}

func compress(body []byte) []byte {
	writers := thoroughWriters
	if len(body) > maxThoroughBytes {
		writers = fastWriters
	}
	writer := writers.Get().(*gzip.Writer)
	defer writers.Put(writer)

	var compressed bytes.Buffer
	writer.Reset(&compressed)
	_, _ = writer.Write(body) // writing to a bytes.Buffer can't fail
	_ = writer.Close()
	return compressed.Bytes()
}
