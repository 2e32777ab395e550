package dems

import (
	"math"
	"strconv"
	"strings"
)

// Precondition says what an event or an order has to be for a write of it to go ahead. The zero
// Precondition asks for nothing.
type Precondition struct {
	Exists   bool   `json:"exists,omitzero"`   // If-Match: *
	Revision uint64 `json:"revision,omitzero"` // If-Match: the event exists and has this revision
	Absent   bool   `json:"absent,omitzero"`   // If-None-Match: *
}

// noRevision stands for an entity tag that no event can have.
const noRevision = math.MaxUint64

// Holds reports whether an event with a revision meets the precondition. An event that does not
// exist has revision 0.
func (p Precondition) Holds(revision uint64) bool {
	if revision == 0 {
		return !p.Exists && p.Revision == 0
	}
	return !p.Absent && (p.Revision == 0 || p.Revision == revision)
}

// Headers returns the values of If-Match and If-None-Match, "" for one that is not sent.
func (p Precondition) Headers() (ifMatch, ifNoneMatch string) {
	switch {
	case p.Revision != 0:
		ifMatch = ETag(p.Revision)
	case p.Exists:
		ifMatch = "*"
	}

	if p.Absent {
		ifNoneMatch = "*"
	}
	return ifMatch, ifNoneMatch
}

// ETag returns the entity tag of a revision.
func ETag(revision uint64) string { return `"` + strconv.FormatUint(revision, 10) + `"` }

// parseMatch reads If-Match: a star, one entity tag, or a bare revision. It takes a weak tag for a
// strong one, because proxies that compress weaken the tags that they pass.
func (p *Precondition) parseMatch(text string) bool {
	text = strings.TrimFunc(text, isBlank)
	if text == "" || text == "*" {
		p.Exists = text == "*"
		return true
	}

	tag, opened := strings.CutPrefix(strings.TrimPrefix(text, "W/"), `"`)
	tag, closed := strings.CutSuffix(tag, `"`)
	revision, err := strconv.ParseUint(tag, 10, 64)
	if opened != closed || !opened && err != nil || strings.Contains(tag, `"`) {
		return false
	}

	p.Revision = revision
	if err != nil || revision == 0 {
		p.Revision = noRevision
	}
	return true
}

// parseNoneMatch reads If-None-Match, which can only be a star.
func (p *Precondition) parseNoneMatch(text string) bool {
	text = strings.TrimFunc(text, isBlank)
	p.Absent = text == "*"
	return p.Absent || text == ""
}

// appendMatch appends the revision or the star of If-Match, if there is one.
func (p Precondition) appendMatch(dst []byte) []byte {
	switch {
	case p.Revision != 0:
		return strconv.AppendUint(dst, p.Revision, 10)
	case p.Exists:
		return append(dst, '*')
	}
	return dst
}
