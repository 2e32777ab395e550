package rest

import (
	"context"
	"encoding/base64"
	"net/http"
	"runtime"
	"time"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/frames"
	"dems/internal/wait"
)

const (
	qrScansPath = "/v1/qr-scans"
	// frameRate is how many frames one caller may send in a second. The console sends up to four.
	frameRate = 20
	// framePatience is how long a frame waits for its turn. By then the camera has a better one.
	framePatience = time.Second
)

// qrScans reads QR codes for cameras whose browser cannot. It asks no node, and neither keeps nor logs a frame.
type qrScans struct {
	authenticator *authenticator
	sent          rate[string]
	reading       chan struct{} // holds one for each frame that is being read
}

// newQRScans returns a reader that leaves most processors to bookings.
func newQRScans(callers *authenticator) *qrScans {
	return &qrScans{authenticator: callers, reading: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/4))}
}

// scanRequest is the body of POST /v1/qr-scans.
type scanRequest struct {
	Frame string `json:"frame"`
}

func (q *qrScans) routes() []route {
	return []route{
		{method: http.MethodPost, path: qrScansPath, may: doors | managers, body: bodyOf[scanRequest], serve: q.scan},
	}
}

// scan serves the text of the QR code in a frame.
func (q *qrScans) scan(ctx context.Context, x *exchange) error {
	if err := q.authenticator.checkUser(x); err != nil {
		return err
	}
	if user, isNamed := dems.ParseUserID(x.by); isNamed && !user.IsDoor() && !user.IsManager() {
		return dems.Errorf(dems.ForbiddenRole, "Only doors and managers may have frames read.")
	}
	if !q.sent.allows(x.tenantName(), frameRate, x.start) {
		wait.For(ctx, refusalPause)
		return dems.Errorf(dems.RateLimited,
			"One caller may send %d frames a second; send fewer, or give each door its own ID.", frameRate)
	}

	file, err := base64.StdEncoding.DecodeString(x.body.(*scanRequest).Frame)
	if err != nil || len(file) == 0 {
		return api.Malformed("The body needs frame: a JPEG or PNG file in base64.")
	}

	text, err := q.read(ctx, file)
	x.header.Set("Cache-Control", "no-store")
	return x.answer(map[string]string{"text": text}, err)
}

// read reads a frame when its turn has come.
func (q *qrScans) read(ctx context.Context, file []byte) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, framePatience)
	defer cancel()

	select {
	case q.reading <- struct{}{}:
		defer func() { <-q.reading }()
		return frames.Read(file)
	case <-ctx.Done():
		return "", dems.Errorf(dems.RateLimited, "This front end is busy with other frames; send the next one.")
	}
}
