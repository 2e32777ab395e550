package dems

import "strings"

// An own ID is one that the cluster's owner chooses: TORC:48213 or TOR:hamlet-0115. It has the city and the
// role of a short ID, a colon, and a name. No character of a name needs escaping in JSON.

// maxOwnIDBytes is the longest text that is parsed as an own ID. It has room for blanks around the ID.
const maxOwnIDBytes = 4 * MaxOwnNameBytes

// cutOwn splits an own ID at its first colon. The prefix is in capitals.
func cutOwn(text string) (prefix, name string, own bool) {
	if len(text) > maxOwnIDBytes || strings.IndexByte(text, ':') < 0 {
		return "", "", false
	}

	prefix, name, _ = strings.Cut(strings.TrimFunc(text, isBlank), ":")
	return strings.Map(upperASCII, prefix), name, true
}

func parseOwnUserID(prefix, name string) (UserID, bool) {
	if len(prefix) != 4 || name == "" {
		return UserID{}, false
	}

	id := UserID{City: City{prefix[0], prefix[1], prefix[2]}, Role: Role(prefix[3]), Name: name}
	return id, id.Valid()
}

func parseOwnEventID(prefix, name string) (EventID, bool) {
	if len(prefix) != 3 || name == "" {
		return EventID{}, false
	}

	id := EventID{City: City{prefix[0], prefix[1], prefix[2]}, Name: strings.Map(lowerASCII, name)}
	return id, id.Valid()
}

// IsOwn reports whether the ID is an own one, as in TORC:48213.
func (u UserID) IsOwn() bool { return u.Name != "" }

// IsOwn reports whether the ID is an own one, as in TOR:hamlet-0115.
func (e EventID) IsOwn() bool { return e.Name != "" }

// IsShort reports whether the key has neither an own ID nor an own type.
func (k EventKey) IsShort() bool { return !k.ID.IsOwn() && k.Type != OwnType }

func validUserName(name string) bool { return validName(name, isUserNameByte) }

func validEventName(name string) bool { return validName(name, isEventNameByte) }

func validName(name string, allowed func(byte) bool) bool {
	return len(name) >= 1 && len(name) <= MaxOwnNameBytes && consistsOf(name, allowed)
}

func consistsOf(text string, allowed func(byte) bool) bool {
	for i := range len(text) {
		if !allowed(text[i]) {
			return false
		}
	}
	return true
}

func isUpperOrDigit(b byte) bool { return 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' }

func isLowerOrDigit(b byte) bool { return 'a' <= b && b <= 'z' || '0' <= b && b <= '9' }

func isEventNameByte(b byte) bool { return isLowerOrDigit(b) || b == '.' || b == '_' || b == '-' }

func isUserNameByte(b byte) bool {
	capital := 'A' <= b && b <= 'Z'
	return capital || isEventNameByte(b) || b == ':' || b == '|'
}

func upperASCII(r rune) rune {
	if r >= 'a' && r <= 'z' {
		return r - 'a' + 'A'
	}
	return r
}

func lowerASCII(r rune) rune {
	if r >= 'A' && r <= 'Z' {
		return r - 'A' + 'a'
	}
	return r
}
