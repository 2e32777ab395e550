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
	// listedTag matches the first tag of a list. Old versions of Apache put the coding after the quote.
	listedTag = regexp.MustCompile(`^(?:W/)?"([^"]*)"(?:-gzip)?[ \t]*(?:,[ \t,]*|$)`)
	// codings matches what proxies that compress append to a tag.
	codings = regexp.MustCompile(`(?:(?:--?|[;+])(?:gzip|br|deflate|zstd))+$`)
)

// OriginalTags returns the tags of a conditional header as a front end has sent them, without their quotes. It
// returns nil unless the value is one tag or a list of tags.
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

// ReadIfMatch returns the revisions that a value of If-Match names, highest first, and a value with only the
// first of them, which Cities.Parse reads. Anything but tags is left to that.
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
		return dems.ETag(0), nil // which no event has
	}

	slices.Sort(revisions)
	slices.Reverse(revisions)
	return dems.ETag(revisions[0]), slices.Compact(revisions)
}

// ContentTag returns a weak ETag for a body. It disregards the last occurrence of some text in it, which may be nil.
func ContentTag(body, disregarded []byte) string {
	hash := sha256.New()
	if at := bytes.LastIndex(body, disregarded); at >= 0 {
		hash.Write(body[:at])
		body = body[at+len(disregarded):]
	}
	hash.Write(body)
	return `W/"` + hex.EncodeToString(hash.Sum(nil)[:12]) + `"`
}

// HasTag reports whether the values of If-None-Match name a tag, also in a form that a proxy has given it.
func HasTag(values []string, tag string) bool {
	if len(values) == 0 {
		return false
	}

	value := strings.Join(values, ",")
	return value == tag || strings.TrimSpace(value) == "*" || slices.Contains(OriginalTags(value), OriginalTags(tag)[0])
}
