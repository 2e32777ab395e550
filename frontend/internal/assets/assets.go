// Package assets holds the files that a front end serves to browsers. It starts no goroutine.
//
// The directory bundle is generated from frontend/console by make bundle, and the directory decoder by make decoder.
// Their files are already compressed, and those with a hash in their name are all served under bundle/.
package assets

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"io"
	"io/fs"
	"mime"
	"path"
	"strings"
	"sync"
)

// The files of the bundle whose names have no hash, because their addresses are fixed.
const (
	Page       = "index.html"
	Element    = "element.js"     // <dems-hall>
	DoorWorker = "door-worker.js" // the service worker; devices look for updates at this address for years
)

//go:embed bundle/*.gz decoder/*.gz
var bundle embed.FS

// File is a file for browsers. Callers share its content, and must not change it.
type File struct {
	Type        string // media type
	Tag         string // an ETag: it changes with the content
	IsImmutable bool   // its name contains a hash of its content

	// Plain and Gzip return the content. The form that is not embedded is computed once, on first use.
	Plain, Gzip func() []byte
}

// Find returns the file that is served as /console/name.
func Find(name string) (file *File, found bool) {
	if name == Page {
		return defaultPage(), true // the bundle has only its template
	}
	file, found = bundled()[name]
	return file, found
}

// InlineScript returns the source expression with which a content security policy allows the script inside the page.
var InlineScript = sync.OnceValue(func() string {
	_, rest, _ := bytes.Cut(bundled()[Page].Plain(), []byte("<script>"))
	script, _, _ := bytes.Cut(rest, []byte("</script>"))
	sum := sha256.Sum256(script)
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
})

var bundled = sync.OnceValue(func() map[string]*File {
	files := map[string]*File{}
	for _, embedded := range must(fs.Glob(bundle, "*/*.gz")) {
		packed := must(bundle.ReadFile(embedded))
		name := strings.TrimSuffix(path.Base(embedded), ".gz")
		file := &File{
			Type:        mime.TypeByExtension(path.Ext(name)),
			Tag:         tagOf(packed),
			IsImmutable: name != Page && name != Element && name != DoorWorker,
			Plain:       sync.OnceValue(func() []byte { return decompress(packed) }),
			Gzip:        func() []byte { return packed },
		}
		if file.IsImmutable {
			name = "bundle/" + name
		}
		files[name] = file
	}
	return files
})

// newPlainFile returns a File whose content is not compressed yet.
func newPlainFile(mediaType string, plain []byte) *File {
	return &File{
		Type:  mediaType,
		Tag:   tagOf(plain),
		Plain: func() []byte { return plain },
		Gzip:  sync.OnceValue(func() []byte { return compress(plain) }),
	}
}

func tagOf(content []byte) string {
	sum := sha256.Sum256(content)
	return fmt.Sprintf(`"%x"`, sum[:8])
}

func compress(plain []byte) []byte {
	var packed bytes.Buffer
	packer := must(gzip.NewWriterLevel(&packed, gzip.BestCompression))
	_, _ = packer.Write(plain) // writing to a bytes.Buffer cannot fail
	_ = packer.Close()
	return packed.Bytes()
}

func decompress(packed []byte) []byte {
	return must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(packed)))))
}

// must is for reading embedded files, which fails only if the binary was built from a damaged source tree.
func must[T any](value T, err error) T {
	if err != nil {
		panic(fmt.Errorf("assets: %w", err))
	}
	return value
}
