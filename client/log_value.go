package client

import "log/slog"

// The responses in this file can contain ticket codes or a token, both in their fields and in Reply.Body. They implement
// slog.LogValuer, so that logging one reveals neither. The receivers are values, so that this also holds for a copy.

// LogValue returns a summary without ticket codes.
func (r Result) LogValue() slog.Value {
	if r.Outcome == 0 { // a read
		return r.summary()
	}
	return r.summary(slog.String("outcome", r.Outcome.String()))
}

// LogValue returns a summary without ticket codes.
func (a BatchAnswer) LogValue() slog.Value {
	return a.summary(slog.Int("line", a.Line), slog.Int("status", a.Status))
}

// LogValue returns a summary without ticket codes.
func (p SchedulePage) LogValue() slog.Value { return p.summary(slog.Int("bookings", len(p.Bookings))) }

// LogValue returns a summary without ticket codes.
func (l QRCodeList) LogValue() slog.Value { return l.summary(slog.Int("qrCodes", len(l.QRCodes))) }

// LogValue returns a summary without the scanned text.
func (s QRScan) LogValue() slog.Value { return s.summary(slog.Bool("found", s.Text != "")) }

// LogValue returns a summary without the token and the email address.
func (t AccountToken) LogValue() slog.Value { return t.summary(slog.Time("expires", t.Expires)) }

// summary returns a group of attrs, followed by what identifies the request in the cluster's logs.
func (r *Reply) summary(attrs ...slog.Attr) slog.Value {
	return slog.GroupValue(append(attrs,
		slog.Uint64("sequence", r.Sequence), slog.Bool("replayed", r.Replayed), slog.String("endpoint", r.Endpoint))...)
}
