package api

import (
	"bytes"

	"dems"
)

// maxBlockingBytes bounds a request that blocks places. It has room for the longest list of them, even if JSON escapes
// all that is not ASCII.
const maxBlockingBytes = 256 << 10

// LargestBody returns how many bytes a body of an operation can have. The zero Op stands for other routes.
func LargestBody(op dems.Op) int {
	switch op {
	case dems.PutPlan:
		return dems.MaxPlanBytes
	case dems.AddEvent:
		return maxBlockingBytes
	}
	return MaxBodyBytes
}

// BodyLimit returns how many bytes a body with some content may have. Only plans and blocked places get more than
// MaxBodyBytes.
func BodyLimit(op dems.Op, content []byte) int {
	if op == dems.AddEvent && !bytes.Contains(content, []byte(`"blocked"`)) {
		return MaxBodyBytes
	}
	return LargestBody(op)
}

// TooLarge refuses a body of an operation that is beyond its BodyLimit. Its content may be unread.
func TooLarge(op dems.Op) error {
	if op == dems.AddEvent {
		return dems.Errorf(dems.PayloadTooLarge, "The body can have at most %d bytes, or %d if it lists blocked seats. "+
			"Send a smaller body.",
			MaxBodyBytes, maxBlockingBytes)
	}
	return dems.Errorf(dems.PayloadTooLarge, "The body can have at most %d bytes. Send a smaller body.", LargestBody(op))
}

// CheckPlanUploader refuses a plan from a user who is no manager. The nodes would do so too, but only after the plan has
// been read, compiled and stored in the log. It leaves a malformed user to Parse.
func CheckPlanUploader(by string) error {
	if user, valid := dems.ParseUserID(by); valid && !user.IsManager() {
		return dems.Errorf(dems.ForbiddenRole, "Only a manager in the plan's city can upload a seating plan.")
	}
	return nil
}
