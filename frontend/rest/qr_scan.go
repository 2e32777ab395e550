package rest

import (
	"context"
	"encoding/base64"
	"net/http"

	"dems"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/frames"
)

const qrScansPath = "/v1/qr-scans"

// qrScans decodes QR codes in camera frames, for door scanners whose browser can't do that itself. It contacts no node,
// and never stores or logs a frame.
type qrScans struct {
	authenticator *authenticator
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
		return dems.Errorf(dems.ForbiddenRole, "Only door scanners and managers can send camera frames to be scanned.")
	}

	var text string
	err := x.pass.During(ctx, admission.Frames, func() error {
		file, err := base64.StdEncoding.DecodeString(x.body.(*scanRequest).Frame)
		if err != nil || len(file) == 0 {
			return api.Malformed("The frame field must contain a base64-encoded JPEG or PNG file.")
		}

		text, err = frames.Read(file)
		return err
	})
	x.header.Set("Cache-Control", "no-store")
	return x.answer(map[string]string{"text": text}, err)
}
