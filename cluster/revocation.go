package cluster

import (
	"strings"
	"time"

	"dems"
	"dems/internal/feature"
)

// Revocation invalidates all credentials that were issued to Subject before the time Before. Those are tokens if the
// subject is a person or an application, and certificates if it is a front end or a node.
type Revocation struct {
	Subject string    `json:"subject"` // for example MTLC0001, operator/alice, frontend/fe2 or node/n4
	Before  time.Time `json:"before"`  // stored to the millisecond
	By      string    `json:"by"`      // the subject of the operator who asked for it
}

// VoidBefore returns a map from the Subject of each revocation to its Before.
func VoidBefore(revocations []Revocation) map[string]time.Time {
	void := make(map[string]time.Time, len(revocations))
	for _, revocation := range revocations {
		void[revocation.Subject] = revocation.Before
	}
	return void
}

// Lifetime returns the maximum time for which a token or certificate of r.Subject can be valid.
func (r *Revocation) Lifetime() time.Duration {
	if strings.HasPrefix(r.Subject, "frontend/") || strings.HasPrefix(r.Subject, "node/") {
		return MaxCertificateLifetime
	}
	return dems.MaxTokenLifetime
}

// Needs returns the feature level that a cluster needs for r. Custom user IDs are case-sensitive, but versions that
// predate them compare subjects without regard to case. Revoking a custom ID therefore needs the level that introduced
// such IDs.
func (r *Revocation) Needs() Level {
	if user, valid := dems.ParseUserID(r.Subject); valid && user.IsOwn() {
		return Level(feature.Catalogue.Level())
	}
	return Level1
}

// RevocationFields encodes or decodes a revocation.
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
