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

// CheckHead returns an error if the headers of request show that its body can't be imported. It accepts any media type
// except multipart, because the file format is detected from the content.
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

// demsctlAdvice ends the message of every error about an exceeded limit.
const demsctlAdvice = "The commands demsctl import and demsctl plan put accept much larger files."

// ReadFile reads the body of request. It fails if the client exceeds UploadTimeout or StallTimeout.
func ReadFile(request *http.Request, connection *http.ResponseController) ([]byte, error) {
	body := &timedBody{source: request.Body, connection: connection, end: time.Now().Add(UploadTimeout)}
	file, err := io.ReadAll(io.LimitReader(body, MaxFileBytes+1))

	switch {
	case len(file) > MaxFileBytes:
		return nil, errFileSize()
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, api.Malformed("The file did not arrive in time: an upload can take at most %v, and can pause for at most %v. "+
			"Send the file again, or use demsctl.", UploadTimeout, StallTimeout)
	case err != nil:
		return nil, api.Malformed("The file ended early, or its length does not match the Content-Length header. Send it again.")
	}

	_ = connection.SetReadDeadline(time.Time{}) // if the deadline expired later, net/http would cancel the request
	return file, nil
}

// timedBody is a request body on which each read times out after StallTimeout, or at the time end if that is earlier.
type timedBody struct {
	source     io.Reader
	connection *http.ResponseController
	end        time.Time
}

func (b *timedBody) Read(buffer []byte) (int, error) {
	_ = b.connection.SetReadDeadline(time.Now().Add(min(StallTimeout, time.Until(b.end))))
	return b.source.Read(buffer)
}
