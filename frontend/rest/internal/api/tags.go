package api

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dems"
)

var (
	// listedTag matches the first entity tag in a list. Old versions of Apache append "-gzip" after the closing quote.
	listedTag = regexp.MustCompile(`^(?:W/)?"([^"]*)"(?:-gzip)?[ \t]*(?:,[ \t,]*|$)`)
	// codings matches the suffixes that proxies add to an entity tag when they compress a response.
	codings = regexp.MustCompile(`(?:(?:--?|[;+])(?:gzip|br|deflate|zstd))+$`)
)

// OriginalTags parses value, from If-Match or If-None-Match. It returns the entity tags as the front end originally
// sent them, without quotes, W/ or any suffix that a proxy has added. It returns nil unless value is one tag or a list
// of tags.
func OriginalTags(value string) (tags []string) {
	for rest := strings.TrimLeft(value, " \t,"); rest != ""; {
		found := listedTag.FindStringSubmatch(rest)
		if found == nil {
			return nil
		}

		tags, rest = append(tags, codings.ReplaceAllString(found[1], "")), rest[len(found[0]):]
	}
	return tags
}

// ReadIfMatch parses value, from If-Match. It returns the revisions in it, highest first, and the entity tag for the
// highest one as single, because Catalogue.Parse accepts only one tag. If value isn't a list of tags, such as "*",
// single is value itself, for Catalogue.Parse to handle.
func ReadIfMatch(value string) (single string, revisions []uint64) {
	tags := OriginalTags(value)
	if tags == nil {
		return value, nil
	}

	for _, tag := range tags {
		if revision, err := strconv.ParseUint(tag, 10, 64); err == nil && revision != 0 {
			revisions = append(revisions, revision)
		}
	}
	if len(revisions) == 0 {
		return dems.ETag(0), nil // nothing has revision 0, so the precondition fails
	}

	slices.Sort(revisions)
	slices.Reverse(revisions)
	return dems.ETag(revisions[0]), slices.Compact(revisions)
}

// ContentTag returns a weak ETag that is a hash of body. The last occurrence of disregarded, which may be nil, is
// excluded from the hash.
func ContentTag(body, disregarded []byte) string {
	hash := sha256.New()
	if at := bytes.LastIndex(body, disregarded); at >= 0 {
		hash.Write(body[:at])
		body = body[at+len(disregarded):]
	}
	hash.Write(body)
	return `W/"` + hex.EncodeToString(hash.Sum(nil)[:12]) + `"`
}

// HasTag reports whether values, from If-None-Match, match tag, even if a proxy has modified it.
func HasTag(values []string, tag string) bool {
	if len(values) == 0 {
		return false
	}

	value := strings.Join(values, ",")
	return value == tag || strings.TrimSpace(value) == "*" || slices.Contains(OriginalTags(value), OriginalTags(tag)[0])
}
