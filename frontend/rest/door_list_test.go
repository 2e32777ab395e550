package rest_test

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/url"
	"testing"
	"time"
)

const (
	pan      = "/v1/events/seminar/TOR:pan"
	doorList = "GET " + pan + "/door-list"
	panItem  = `{"eventType":"seminar","eventID":"TOR:pan","seats":2}`
)

func TestDoorList(t *testing.T) {
	s := newDesk(t)
	door, tickets := s.as("TORD:gate"), s.buy("/v1/customers/TORC:ann/orders/secret-order", panItem)
	door.expect(409, doorList, "", "offline_doors_disabled")
	s.expect(200, "PUT /v1/settings", `{"offlineDoors":true}`, `"monthlyLimit":3`, `"offlineDoors":true`)

	// The hash and the checksum are computed as the API reference describes them. A hash is the first 12 bytes of the
	// code's SHA-256. A ticket's checksum covers seven lines: its number, its hash, and five fields that are empty here
	// (seat, category, ticket type, check-in time and outside).
	var hashes []string
	var checksum uint32
	for i, ticket := range tickets {
		code, _ := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(ticket.Code)
		hashes = append(hashes, fmt.Sprintf("%.12x", sha256.Sum256(code)))
		checksum += crc32.ChecksumIEEE(fmt.Appendf(nil, "%d\n%s\n\n\n\n\n", i+1, hashes[i]))
	}
	door.expect(200, doorList, "", `"complete":true`, `"count":2`, fmt.Sprintf(`"checksum":%d`, checksum), hashes[0], hashes[1],
		lacks(tickets[0].Code), lacks("ann"), lacks("secret-order"))

	var first struct{ Version uint64 }
	if _, body := door.send(doorList, ""); json.Unmarshal([]byte(body), &first) != nil {
		t.Fatal(body)
	}
	since := fmt.Sprint(doorList, "?since=", first.Version)
	door.expect(200, since, "", `"complete":false`, `"tickets":[]`, `"removed":[]`)
	door.expect(201, "POST "+pan+"/check-ins", `{"code":"`+tickets[0].Code+`"}`)
	s.expect(200, "DELETE /v1/tickets/2", "")
	door.expect(200, since, "", `"complete":false`, `"count":1`, `"checkedIn"`, `"removed":[2]`, lacks(hashes[1]))

	door.expect(400, doorList+"?since=soon", "", "malformed_request")
	door.expect(404, "GET /v1/events/seminar/TOR:none/door-list", "", "event_not_found")
	s.expect(200, doorList, "")
	for user, code := range map[string]string{
		"MTLD:gate": "forbidden_city", "MTLM0001": "forbidden_city", "TORC:ann": "forbidden_role", "TORS:web": "forbidden_role",
	} {
		s.as(user).expect(403, doorList, "", code)
	}
	s.as("").expect(401, doorList, "")

	s.expect(200, "PUT /v1/settings", `{"offlineDoors":false}`)
	door.expect(409, since, "", "offline_doors_disabled")
}

// A scanner that was offline reports its scans later, with their time in scannedAt. A check-out or an undo can specify
// the time of the check-in that it means, in checkedIn.
func TestLateScans(t *testing.T) {
	s := newDesk(t)
	door, tickets := s.as("TORD:gate"), s.buy("/v1/customers/TORC:ann/orders/o", panItem)
	code := `{"code":"` + tickets[0].Code + `"` // an open JSON object, to which the requests add fields
	in, out, undo := "POST "+pan+"/check-ins", "POST "+pan+"/check-outs", "DELETE "+pan+"/check-ins/1?checkedIn="

	// A scan in the future is clamped to the present, which also tells the test the cluster's time.
	var now struct{ Ticket struct{ CheckedIn time.Time } }
	if _, body := door.send(in, `{"code":"`+tickets[1].Code+`","scannedAt":"9999-12-31T23:59:59-12:00"}`); json.Unmarshal([]byte(body), &now) != nil ||
		now.Ticket.CheckedIn.IsZero() || now.Ticket.CheckedIn.Year() > 3000 {
		t.Fatalf("a time in the future was not clamped: %s", body)
	}
	scanned := now.Ticket.CheckedIn.Add(-time.Hour)
	at, inOtherZone := scanned.Format(time.RFC3339Nano), scanned.In(time.FixedZone("", 2*60*60)).Format(time.RFC3339Nano)
	wrongTime, checkedIn := scanned.Add(time.Millisecond).Format(time.RFC3339Nano), `"checkedIn":"`+at+`"`

	door.expect(400, in, code+`,"scannedAt":"19:02"}`, "scannedAt must be")
	door.expect(201, in, code+`,"scannedAt":"`+inOtherZone+`"}`, checkedIn)
	s.expect(200, "GET /v1/export", "", checkedIn)
	door.expect(409, out, code+`,"checkedIn":"`+wrongTime+`"}`, "other_check_in", checkedIn, `"by":"TORD:gate"`)
	door.expect(409, undo+wrongTime, "", "other_check_in", checkedIn)
	s.expect(400, out, `{"all":true,`+checkedIn+`}`, "checkedIn")
	door.expect(201, out, code+`,`+checkedIn+`}`)
	door.expect(200, undo+url.QueryEscape(inOtherZone), "")
	// A scanner's clock may even be before the Unix epoch. The feed must show no such date, and a scan's time appears
	// only as checkedIn, never as the time of the change.
	door.expectBatch("201", `{"op":"checkIn","eventType":"seminar","eventID":"TOR:pan",`+code[1:]+`,"scannedAt":"1969-01-01T00:00:00Z"}`)
	s.expect(200, "GET /v1/changes", "", checkedIn, lacks(`"time":"`+at), lacks("scannedAt"), lacks("1970-"))
}

// Scans that arrive out of order leave a guest where the latest one says, and the change feed shows where that is.
func TestScansOutOfOrder(t *testing.T) {
	s := newDesk(t)
	door, tickets := s.as("TORD:gate"), s.buy("/v1/customers/TORC:ann/orders/o", panItem)
	in, out := "POST "+pan+"/check-ins", "POST "+pan+"/check-outs"

	var first struct{ Ticket struct{ CheckedIn time.Time } }
	if _, body := door.send(in, `{"code":"`+tickets[0].Code+`"}`); json.Unmarshal([]byte(body), &first) != nil {
		t.Fatalf("the check-in returns %s", body)
	}
	// scan returns the body of a request for tickets[i], whose parameter is some minutes in the past.
	scan := func(i int, parameter string, minutes time.Duration) string {
		at := first.Ticket.CheckedIn.Add(-minutes * time.Minute).Format(time.RFC3339Nano)
		return `{"code":"` + tickets[i].Code + `","` + parameter + `":"` + at + `"}`
	}

	door.expect(400, in, `{"code":"`+tickets[0].Code+`","passedAt":"19:02"}`, "passedAt")
	s.expect(400, out, `{"all":true,"passedAt":"2027-03-05T19:02:07Z"}`, "passedAt")
	door.expect(409, out, scan(0, "passedAt", 20), "upgrade_required")
	s.expect(200, "POST /v1/cluster/upgrade", "")

	door.expect(409, in, scan(0, "scannedAt", 10), "already_checked_in")
	door.expect(201, in, scan(0, "passedAt", 10), `"again":true`, lacks(`"outside"`))
	door.expect(409, out, scan(0, "passedAt", 20), "other_check_in")
	s.expect(200, "GET /v1/changes", "", `"passedAt"`, lacks(`"outside"`))

	s.expect(201, out, `{"all":true}`, `"count":1`)
	door.expect(201, in, scan(1, "scannedAt", 10), `"outside":true`)
	s.expect(200, "GET /v1/changes", "", `"outside":true`)
	door.expect(201, in, `{"code":"`+tickets[1].Code+`"}`, `"again":true`, lacks(`"outside"`))
}
