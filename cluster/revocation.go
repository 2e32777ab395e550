package cluster

import (
	"strings"
	"time"

	"dems"
	"dems/internal/feature"
)

// Revocation declares void what was issued to a subject before a moment: tokens of a user, an
// operator or an auditor, certificates of a front end or a node.
type Revocation struct {
	Subject string    `json:"subject"` // as MTLC0001, operator/alice, frontend/fe2 or node/n4
	Before  time.Time `json:"before"`  // in milliseconds
	By      string    `json:"by"`      // the subject of the operator who asked for it
}

// VoidBefore returns the moment of each revocation by its subject.
func VoidBefore(revocations []Revocation) map[string]time.Time {
	void := make(map[string]time.Time, len(revocations))
	for _, revocation := range revocations {
		void[revocation.Subject] = revocation.Before
	}
	return void
}

// Lifetime returns how long something that is issued to the subject can be valid at most.
func (r *Revocation) Lifetime() time.Duration {
	if strings.HasPrefix(r.Subject, "frontend/") || strings.HasPrefix(r.Subject, "node/") {
		return MaxCertificateLifetime
	}
	return dems.MaxTokenLifetime
}

// Needs returns the level that a cluster needs for the revocation. Older servers match every subject in
// any letter case, which counts in an own ID.
func (r *Revocation) Needs() Level {
	if user, valid := dems.ParseUserID(r.Subject); valid && user.IsOwn() {
		return Level(feature.Catalogue.Level())
	}
	return Level1
}

// RevocationFields are subject, moment and who asked for it.
func RevocationFields(c *Codec, r *Revocation) {
	Text(c, &r.Subject, MaxNameBytes)
	c.Time(&r.Before)
	Text(c, &r.By, MaxNameBytes)
	c.Check(r.Subject != "", "a revocation for nobody")
}

// AppendRevocations appends the number of revocations, then each as in a log entry.
func AppendRevocations(dst []byte, revocations []Revocation) []byte {
	return Append(dst, &revocations, revocationsFields)
}

// DecodeRevocations is the inverse of AppendRevocations.
func DecodeRevocations(data []byte) ([]Revocation, error) {
	return Decode(data, "revocations", revocationsFields)
}

func revocationsFields(c *Codec, revocations *[]Revocation) {
	List(c, revocations, MaxRevocations, minRevocationBytes, RevocationFields)
}
