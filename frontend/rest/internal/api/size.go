package api

import (
	"bytes"

	"dems"
)

// maxBlockingBytes is the size limit for an addEvent request with a list of blocked seats. It has room for the longest
// such list, even if every non-ASCII character is escaped.
const maxBlockingBytes = 256 << 10

// LargestBody returns the most bytes that any body of op may have. op is zero for routes that aren't operations.
func LargestBody(op dems.Op) int {
	switch op {
	case dems.PutPlan:
		return dems.MaxPlanBytes
	case dems.AddEvent:
		return maxBlockingBytes
	}
	return MaxBodyBytes
}

// BodyLimit returns the size limit for content, a body of op. Only seating plans and events with blocked seats may
// exceed MaxBodyBytes.
func BodyLimit(op dems.Op, content []byte) int {
	if op == dems.AddEvent && !bytes.Contains(content, []byte(`"blocked"`)) {
		return MaxBodyBytes
	}
	return LargestBody(op)
}

// TooLarge returns the error for a body of op that exceeds its limit. The body may not have been read, so for
// addEvent, the message gives both limits.
func TooLarge(op dems.Op, limit int64) error {
	if op == dems.AddEvent {
		return dems.Errorf(dems.PayloadTooLarge, "The body can have at most %d bytes, or %d if it lists blocked seats. "+
			"Send a smaller body.",
			MaxBodyBytes, maxBlockingBytes)
	}
	return dems.Errorf(dems.PayloadTooLarge, "The body can have at most %d bytes. Send a smaller body.", limit)
}

// CheckPlanUploader rejects the upload of a seating plan if the user ID in by isn't a manager's. The nodes would reject
// it too, but only after the plan had been read, compiled and stored in the log. A malformed user ID passes, because
// Parse reports it.
func CheckPlanUploader(by string) error {
	if user, valid := dems.ParseUserID(by); valid && !user.IsManager() {
		return dems.Errorf(dems.ForbiddenRole, "Only a manager in the plan's city can upload a seating plan.")
	}
	return nil
}
