package client

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
)

// If a front end dies while it is responding, a proxy may end the response as if it were complete. Each kind of body
// therefore has a check for truncation: JSON has its closing bracket, a backup has a checksum, a page of changes has
// Dems-Count, a batch has a response for each line, and exports and logs have Dems-Length.

// expectLength makes reading answer.Body fail if it is shorter than the Dems-Length header says.
func expectLength(answer *http.Response) {
	stated := answer.Header["Dems-Length"]
	if len(stated) == 0 {
		return
	}

	if length, err := strconv.ParseInt(stated[0], 10, 64); err == nil {
		answer.Body = &measuredBody{ReadCloser: answer.Body, length: length}
	}
}

// measuredBody is a body of known length.
type measuredBody struct {
	io.ReadCloser
	length, read int64
}

func (b *measuredBody) Read(buffer []byte) (int, error) {
	count, err := b.ReadCloser.Read(buffer)
	b.read += int64(count)

	if err == io.EOF && b.read < b.length {
		err = fmt.Errorf("the response was cut off after %d of %d bytes: %w", b.read, b.length, io.ErrUnexpectedEOF)
	}
	return count, err
}

// checkJSONEnd returns an error if a body ends before its JSON value does.
func checkJSONEnd(body []byte) error {
	_, err := jsontext.NewDecoder(bytes.NewBuffer(body)).ReadValue()
	if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("the response was cut off after %d bytes: %w", len(body), io.ErrUnexpectedEOF)
	}
	return nil
}
