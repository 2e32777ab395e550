package imports

import (
	"errors"
	"io"
	"mime"
	"net/http"
	"os"
	"strings"
	"time"

	"dems"
	"dems/frontend/rest/internal/api"
)

// CheckHead refuses a request whose head shows that its body cannot be imported. Any other media type will do,
// because the content decides the format.
func CheckHead(request *http.Request) error {
	mediaType, _, _ := mime.ParseMediaType(request.Header.Get("Content-Type"))

	switch {
	case strings.HasPrefix(mediaType, "multipart/") || request.Header["Content-Encoding"] != nil:
		return dems.Errorf(dems.UnsupportedMediaType,
			"Send the file itself as the request body, uncompressed and not as part of a form. With curl, use --data-binary @FILE.")
	case request.ContentLength > MaxFileBytes:
		return errFileSize()
	}
	return nil
}

func errFileSize() error {
	return dems.Errorf(dems.PayloadTooLarge, "The file is too large: the limit is %d MiB. %s", MaxFileBytes>>20, demsctlAdvice)
}

// demsctlAdvice ends each refusal at a limit.
const demsctlAdvice = "The commands demsctl import and demsctl plan put accept much larger files."

// ReadFile reads the body of a request. It gives up on a client that is slow.
func ReadFile(request *http.Request, connection *http.ResponseController) ([]byte, error) {
	body := &timedBody{source: request.Body, connection: connection, end: time.Now().Add(UploadTimeout)}
	file, err := io.ReadAll(io.LimitReader(body, MaxFileBytes+1))

	switch {
	case len(file) > MaxFileBytes:
		return nil, errFileSize()
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, api.Malformed("The file did not arrive in time: an upload can take at most %v, and can pause for at most %v. "+
			"Send the file again, or use demsctl import.", UploadTimeout, StallTimeout)
	case err != nil:
		return nil, api.Malformed("The file ended early, or its length does not match the Content-Length header. Send it again.")
	}

	_ = connection.SetReadDeadline(time.Time{}) // net/http would take the client for gone
	return file, nil
}

// timedBody gives each read StallTimeout, until its end.
type timedBody struct {
	source     io.Reader
	connection *http.ResponseController
	end        time.Time
}

func (b *timedBody) Read(buffer []byte) (int, error) {
	_ = b.connection.SetReadDeadline(time.Now().Add(min(StallTimeout, time.Until(b.end))))
	return b.source.Read(buffer)
}
