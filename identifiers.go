package dems

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// City is the three-letter uppercase prefix of every ID, such as TOR. The zero City means no city.
type City [3]byte

// String returns the three letters, or "" for the zero City.
func (c City) String() string {
	if c == (City{}) {
		return ""
	}
	return string(c[:])
}

func (c City) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// ParseCity parses three letters in either case, ignoring surrounding spaces. To check that the city exists, use
// Cities.Has.
func ParseCity(text string) (City, bool) {
	text = canonical(text)
	if len(text) != 3 {
		return City{}, false
	}
	city := City{text[0], text[1], text[2]}
	return city, city.Valid()
}

// Valid reports whether the city consists of three capital letters.
func (c City) Valid() bool {
	for _, letter := range c {
		if letter < 'A' || letter > 'Z' {
			return false
		}
	}
	return true
}

// Role is the role of a user.
type Role byte

// The roles. Each value is the letter that represents the role in user IDs.
const (
	Manager  Role = 'M'
	Customer Role = 'C'
	Shop     Role = 'S' // acts on behalf of any customer; always has a custom ID
	Door     Role = 'D' // checks tickets in for events in its city; always has a custom ID
)

// UserID identifies a user, either by a short ID such as TORM2345 or by a custom ID such as TORC:48213. It is
// comparable. The zero UserID means no user.
type UserID struct {
	City   City
	Role   Role
	Number uint16 // for a short ID: 0 to 9999
	Name   string // for a custom ID: the part after the colon
}

// ParseUserID parses a short or custom user ID. A short ID consists of a city, M or C, and four digits. A custom ID
// consists of a city, M, C, S or D, a colon and a name. Only the name is case-sensitive, and surrounding spaces are
// ignored.
func ParseUserID(text string) (UserID, bool) {
	if prefix, name, own := cutOwn(text); own {
		return parseOwnUserID(prefix, name)
	}

	text = canonical(text)
	if len(text) != 8 {
		return UserID{}, false
	}
	id := UserID{City: City{text[0], text[1], text[2]}, Role: Role(text[3])}
	for _, digit := range []byte(text[4:]) {
		if digit < '0' || digit > '9' {
			return UserID{}, false
		}
		id.Number = id.Number*10 + uint16(digit-'0')
	}
	return id, id.Valid()
}

// Valid reports whether String returns an ID that ParseUserID accepts.
func (u UserID) Valid() bool {
	isPerson := u.IsManager() || u.IsCustomer()
	if !u.IsOwn() {
		return u.City.Valid() && isPerson && u.Number <= 9999
	}

	hasRole := isPerson || u.IsShop() || u.IsDoor()
	return u.City.Valid() && hasRole && u.Number == 0 && validUserName(u.Name)
}

// IsManager reports whether the user is a manager.
func (u UserID) IsManager() bool { return u.Role == Manager }

// IsCustomer reports whether the user is a customer.
func (u UserID) IsCustomer() bool { return u.Role == Customer }

// IsShop reports whether the user is a shop.
func (u UserID) IsShop() bool { return u.Role == Shop }

// IsDoor reports whether the user has the door role.
func (u UserID) IsDoor() bool { return u.Role == Door }

// String returns the canonical form, or "" for the zero UserID.
func (u UserID) String() string {
	if u == (UserID{}) {
		return ""
	}
	return string(u.AppendText(make([]byte, 0, 32)))
}

// AppendText appends the canonical form to dst. The UserID must not be zero.
func (u UserID) AppendText(dst []byte) []byte {
	dst = append(dst, u.City[0], u.City[1], u.City[2], byte(u.Role))
	if u.IsOwn() {
		return append(append(dst, ':'), u.Name...)
	}
	return appendDigits(dst, uint(u.Number), 4)
}

func (u UserID) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// Fingerprint returns a hash of the ID, by which an event remembers a customer who has left it.
func (u UserID) Fingerprint() uint64 {
	digest := sha256.Sum256(u.AppendText(make([]byte, 0, 80)))
	return binary.BigEndian.Uint64(digest[:])
}

// Compare orders users by city and role. Within those, short IDs come first, sorted by number, followed by custom IDs,
// sorted by name.
func (u UserID) Compare(other UserID) int {
	return cmp.Or(cmp.Compare(u.City.order(), other.City.order()), cmp.Compare(u.Role, other.Role),
		cmp.Compare(u.Name, other.Name), cmp.Compare(u.Number, other.Number))
}

// Order returns an integer that is unique to a short ID and sorts by city, role and number. It is not unique for custom
// IDs.
func (u UserID) Order() uint64 {
	return u.City.order()<<16<<8 | uint64(u.Role)<<16 | uint64(u.Number)
}

// order packs the letters into the low 24 bits, so that integers sort like the letters.
func (c City) order() uint64 {
	return uint64(c[0])<<16 | uint64(c[1])<<8 | uint64(c[2])
}

// Slot is a time slot: morning, afternoon or evening.
type Slot uint8

// The time slots, in chronological order.
const (
	Morning   Slot = 1
	Afternoon Slot = 2
	Evening   Slot = 3
)

const slotLetters = " MAE"

var slotNames = [...]string{"", "morning", "afternoon", "evening"}

// String returns morning, afternoon or evening.
func (s Slot) String() string { return NameOf(slotNames[:], s) }

func (s Slot) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// Date is a day between 2000-01-01 and 2099-12-31.
type Date struct {
	Year  uint8 // years since 2000, 0 to 99
	Month uint8 // 1 to 12
	Day   uint8 // 1 to 31
}

// ParseDate parses a date that begins with the year, such as 2019-05-10, 2019-5-10 or 2019/05/10, ignoring surrounding
// spaces.
func ParseDate(text string) (Date, bool) {
	text = strings.Map(func(r rune) rune {
		if r == '/' || r == '.' || isDash(r) {
			return '-'
		}
		return r
	}, canonical(text))

	day, err := time.Parse("2006-1-2", text)
	if err != nil || day.Year() < 2000 || day.Year() > 2099 {
		return Date{}, false
	}
	return Date{uint8(day.Year() - 2000), uint8(day.Month()), uint8(day.Day())}, true
}

// String returns the form that ParseDate reads, or "" for the zero Date.
func (d Date) String() string {
	if d == (Date{}) {
		return ""
	}
	return fmt.Sprintf("20%02d-%02d-%02d", d.Year, d.Month, d.Day)
}

func (d Date) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// Valid reports whether the date exists.
func (d Date) Valid() bool {
	if d.Year > 99 || d.Month < 1 || d.Month > 12 || d.Day < 1 {
		return false
	}
	days := [...]uint8{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}[d.Month-1]
	if d.Month == 2 && d.Year%4 == 0 { // from 2000 to 2099 every fourth year is a leap year
		days = 29
	}
	return d.Day <= days
}

// MonthNumber returns a number that is unique to the calendar month.
func (d Date) MonthNumber() int { return int(d.Year)*12 + int(d.Month) }

// EventID identifies an event among the events of the same type. A short ID, such as TORM100519, consists of a city, a
// time slot and a date in ddmmyy format. A custom ID, such as TOR:hamlet-0115, consists of a city and a name, and the
// event's date is in its Details.
type EventID struct {
	City City
	Slot Slot   // for a short ID
	Date Date   // for a short ID
	Name string // for a custom ID: the part after the colon
}

// ParseEventID parses a short or custom event ID. After the city, a short ID has M, A or E and a date in ddmmyy format,
// and a custom ID has a colon and a name. Case and surrounding spaces are ignored.
func ParseEventID(text string) (EventID, bool) {
	if prefix, name, own := cutOwn(text); own {
		return parseOwnEventID(prefix, name)
	}

	text = canonical(text)
	if len(text) != 10 {
		return EventID{}, false
	}
	id := EventID{City: City{text[0], text[1], text[2]}}
	if slot := strings.IndexByte(slotLetters, text[3]); slot > 0 {
		id.Slot = Slot(slot)
	}
	parts := [3]uint8{}
	for i, digit := range []byte(text[4:]) {
		if digit < '0' || digit > '9' {
			return EventID{}, false
		}
		parts[i/2] = parts[i/2]*10 + digit - '0'
	}
	id.Date = Date{Day: parts[0], Month: parts[1], Year: parts[2]}
	return id, id.Valid()
}

// Valid reports whether String returns an ID that ParseEventID accepts.
func (e EventID) Valid() bool {
	if e.IsOwn() {
		return e.City.Valid() && e.Slot == 0 && e.Date == Date{} && validEventName(e.Name)
	}
	return e.City.Valid() && e.Slot >= Morning && e.Slot <= Evening && e.Date.Valid()
}

// String returns the canonical form, or "" for the zero EventID.
func (e EventID) String() string {
	if e == (EventID{}) {
		return ""
	}
	return string(e.AppendText(make([]byte, 0, 32)))
}

// AppendText appends the canonical form of a valid EventID to dst.
func (e EventID) AppendText(dst []byte) []byte {
	if e.IsOwn() {
		return append(append(dst, e.City[0], e.City[1], e.City[2], ':'), e.Name...)
	}

	dst = append(dst, e.City[0], e.City[1], e.City[2], slotLetters[e.Slot&3])
	dst = appendDigits(dst, uint(e.Date.Day), 2)
	dst = appendDigits(dst, uint(e.Date.Month), 2)
	return appendDigits(dst, uint(e.Date.Year), 2)
}

func (e EventID) MarshalText() ([]byte, error) { return []byte(e.String()), nil }

// EventKey identifies an event: its type and its ID. It is comparable.
type EventKey struct {
	Type     EventType
	start    EventStart // set only in a cursor; see At
	ID       EventID
	TypeName string // set if Type is OwnType
}

// Equal is equivalent to ==. It lets packages that compare by reflection avoid reading the unexported field.
func (k EventKey) Equal(other EventKey) bool { return k == other }

// Valid reports whether the key has a type and an ID that are well formed.
func (k EventKey) Valid() bool { return k.ValidType() && k.ID.Valid() }

// String returns type/ID, for example seminar/TORM100519.
func (k EventKey) String() string {
	if k.ID == (EventID{}) {
		return k.TypeString() + "/"
	}
	return string(k.AppendText(make([]byte, 0, 64)))
}

func (k EventKey) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// AppendText appends a well-formed key to dst as type/ID. For a cursor, it also appends the chronological position.
func (k EventKey) AppendText(dst []byte) []byte {
	dst = k.ID.AppendText(append(append(dst, k.TypeString()...), '/'))
	if k.start != (EventStart{}) {
		dst = k.start.appendText(dst)
	}
	return dst
}

// Compare orders keys by Start, city, type and ID. This order is chronological for short IDs and cursors. A custom ID
// that is not a cursor has no Start, so it sorts first. To sort such events chronologically, use EventView.Compare.
func (k EventKey) Compare(other EventKey) int {
	if k.IsShort() && other.IsShort() {
		return cmp.Compare(k.Order(), other.Order())
	}
	return cmp.Or(k.Start().Compare(other.Start()), cmp.Compare(k.ID.City.order(), other.ID.City.order()),
		compareTypes(k, other), cmp.Compare(k.ID.Name, other.ID.Name))
}

// Order returns an integer that sorts in the same way as Compare. It is unique only among keys for which IsShort is
// true. A key without a type sorts before all events with the same ID.
func (k EventKey) Order() uint64 {
	// From the highest bits to the lowest: year, month (4 bits), day (5), slot (2), city (24) and type (2).
	date := uint64(k.ID.Date.Year)<<9 | uint64(k.ID.Date.Month)<<5 | uint64(k.ID.Date.Day)
	return (date<<2|uint64(k.ID.Slot))<<26 | k.ID.City.order()<<2 | uint64(k.Type&3)
}

// IsForeign reports whether the event is outside the customer's home city.
func (k EventKey) IsForeign(customer UserID) bool { return k.ID.City != customer.City }

// maxIdentifierBytes is the longest text that is parsed as a short ID, a type, a date or a time.
const maxIdentifierBytes = 64

// canonical trims the blanks around text and converts ASCII letters to uppercase. It leaves other characters for the
// caller to reject. It returns "" if text is longer than maxIdentifierBytes.
func canonical(text string) string {
	if len(text) > maxIdentifierBytes {
		return ""
	}
	if consistsOf(text, isUpperOrDigit) { // fast path: applications usually send canonical text
		return text
	}
	return strings.Map(upperASCII, strings.TrimFunc(text, isBlank))
}

// isBlank reports whether r is white space or invisible. Text that is copied from an email or a spreadsheet can contain
// no-break spaces, zero-width spaces and direction marks.
func isBlank(r rune) bool {
	return unicode.IsSpace(r) || r > unicode.MaxASCII && unicode.Is(unicode.Cf, r)
}

// isDash reports whether a character is a hyphen, or a dash that a word processor puts in its place.
func isDash(r rune) bool {
	return r == '-' || r > unicode.MaxASCII && unicode.Is(unicode.Pd, r)
}

func appendDigits(dst []byte, number uint, width int) []byte {
	start := len(dst)
	for range width {
		dst = append(dst, '0')
	}
	for i := len(dst) - 1; i >= start; i-- {
		dst[i] = byte('0' + number%10)
		number /= 10
	}
	return dst
}

// NamedCity is a city with its name.
type NamedCity struct {
	City City   `json:"city"`
	Name string `json:"name"`
}

// Cities lists a cluster's cities, sorted by their three letters. All nodes in a cluster must have the same list.
type Cities []NamedCity

// DefaultCities returns Montreal, Ottawa and Toronto.
func DefaultCities() Cities {
	return Cities{
		{City{'M', 'T', 'L'}, "Montreal"},
		{City{'O', 'T', 'W'}, "Ottawa"},
		{City{'T', 'O', 'R'}, "Toronto"},
	}
}

// ParseCities parses a list such as TOR=Toronto,MTL=Montreal, and returns the cities sorted by their three letters.
func ParseCities(text string) (Cities, error) {
	var cities Cities
	for part := range strings.SplitSeq(text, ",") {
		code, name, ok := strings.Cut(strings.TrimSpace(part), "=")
		city, valid := ParseCity(code)
		if !ok || !valid || strings.TrimSpace(name) == "" {
			return nil, fmt.Errorf("city %q: write three letters, an equals sign and a name, such as TOR=Toronto", part)
		}
		name = strings.TrimSpace(name)
		if len(name) > MaxCityNameBytes {
			return nil, fmt.Errorf("city %s: the name can have at most %d bytes", city, MaxCityNameBytes)
		}
		if !printable(name) {
			return nil, fmt.Errorf("city %s: the name must consist of printable characters", city)
		}
		if cities.Has(city) {
			return nil, fmt.Errorf("city %s is listed twice", city)
		}

		cities = append(cities, NamedCity{city, name})
		if len(cities) > MaxCities {
			return nil, fmt.Errorf("a cluster can have at most %d cities", MaxCities)
		}
	}
	slices.SortFunc(cities, func(a, b NamedCity) int { return cmp.Compare(a.City.order(), b.City.order()) })
	return cities, nil
}

// printable reports whether text is valid UTF-8 without control characters.
func printable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// Has reports whether city is in the list.
func (c Cities) Has(city City) bool { return c.Index(city) >= 0 }

// String returns the form that ParseCities reads.
func (c Cities) String() string {
	parts := make([]string, len(c))
	for i, named := range c {
		parts[i] = named.City.String() + "=" + named.Name
	}
	return strings.Join(parts, ",")
}

// Index returns the index of city in the list, or -1 if it is not there.
func (c Cities) Index(city City) int {
	return slices.IndexFunc(c, func(named NamedCity) bool { return named.City == city })
}

// A custom ID ("own" in Go names) is one that the cluster's owner chooses, such as TORC:48213 or TOR:hamlet-0115. It
// consists of a city, a role if it is a user's ID, a colon and a name. No character of a name needs escaping in JSON.

// maxOwnIDBytes is the longest text that is parsed as a custom ID. It leaves room for blanks around the ID.
const maxOwnIDBytes = 4 * MaxOwnNameBytes

// cutOwn splits a custom ID at its first colon, and converts the prefix to uppercase. own is false if text has no colon
// or is too long.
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

// IsOwn reports whether the ID is a custom ID, such as TORC:48213.
func (u UserID) IsOwn() bool { return u.Name != "" }

// IsOwn reports whether the ID is a custom ID, such as TOR:hamlet-0115.
func (e EventID) IsOwn() bool { return e.Name != "" }

// IsShort reports whether the key has neither a custom ID nor a custom type.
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

// EventType is one of the three built-in event types, or OwnType for a custom type. The zero EventType means no type.
type EventType uint8

// The event types, in the order in which events of the same slot and city are listed.
const (
	Conference EventType = 1
	Seminar    EventType = 2
	TradeShow  EventType = 3

	// OwnType represents any custom type that a manager has added. The accompanying TypeName field specifies which one.
	OwnType EventType = 255
)

// EventTypes lists the three built-in event types, in order.
var EventTypes = [...]EventType{Conference, Seminar, TradeShow}

var eventTypeNames = [...]string{"", "conference", "seminar", "tradeshow"}

// ownTypeText is the text of OwnType. The parentheses keep it distinct from every valid type name.
const ownTypeText = "(own)"

// ParseEventType parses the name of a built-in event type. It ignores case, spaces, hyphens, underscores and a plural
// s. For custom types, use Catalogue.ParseType.
func ParseEventType(text string) (EventType, bool) {
	name := strings.TrimSuffix(foldType(text), "s")
	for _, eventType := range EventTypes {
		if eventTypeNames[eventType] == name {
			return eventType, true
		}
	}
	return 0, false
}

// foldType converts a type name to lowercase, and removes its spaces, hyphens and underscores.
func foldType(text string) string {
	if len(text) > maxIdentifierBytes {
		return ""
	}
	if consistsOf(text, isLowerOrDigit) { // fast path: applications usually send canonical text
		return text
	}

	return strings.Map(func(r rune) rune {
		if isBlank(r) || isDash(r) || r == '_' {
			return -1
		}
		return lowerASCII(r)
	}, text)
}

// parseAnyType parses the name of a type, whether or not a cluster has it. The key has no ID.
func parseAnyType(text string) (EventKey, bool) {
	if eventType, known := ParseEventType(text); known {
		return EventKey{Type: eventType}, true
	}

	name := foldType(text)
	if !validTypeName(name) {
		return EventKey{}, false
	}
	return EventKey{Type: OwnType, TypeName: name}, true
}

// validTypeName reports whether name is valid for a custom type. The built-in names and their plurals are reserved.
func validTypeName(name string) bool {
	for _, taken := range eventTypeNames[1:] {
		if strings.TrimSuffix(name, "s") == taken {
			return false
		}
	}
	return len(name) >= 2 && len(name) <= MaxTypeNameBytes && validName(name, isLowerOrDigit)
}

// Valid reports whether the type is one of the three built-in types. To accept custom types too, use
// EventKey.ValidType.
func (t EventType) Valid() bool { return t >= Conference && t <= TradeShow }

// String returns the name of a built-in type, "(own)" for OwnType, or "" for the zero EventType. To get the name of any
// type, use EventKey.TypeString.
func (t EventType) String() string {
	switch {
	case t == OwnType:
		return ownTypeText
	case !t.Valid():
		return ""
	}
	return eventTypeNames[t]
}

func (t EventType) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// KeyOf returns an event's key, given its ID and its type name as it appears in responses. If typeName is empty, the
// key has no type. KeyOf doesn't validate its arguments.
func KeyOf(typeName string, id EventID) EventKey {
	if eventType, known := Named[EventType](eventTypeNames[:], typeName); known {
		return EventKey{Type: eventType, ID: id}
	}
	return EventKey{Type: OwnType, TypeName: typeName, ID: id}
}

// WithID returns a key with the same type and the given ID.
func (k EventKey) WithID(id EventID) EventKey {
	return EventKey{Type: k.Type, TypeName: k.TypeName, ID: id}
}

// TypeString returns the name of the key's type, or "" if it has none.
func (k EventKey) TypeString() string {
	if k.Type == OwnType {
		return k.TypeName
	}
	return k.Type.String()
}

// ValidType reports whether the key has a built-in type, or a custom type with a well-formed name.
func (k EventKey) ValidType() bool {
	if k.Type == OwnType {
		return validTypeName(k.TypeName)
	}
	return k.Type.Valid() && k.TypeName == ""
}

// SameType reports whether two keys have the same type.
func (k EventKey) SameType(other EventKey) bool {
	return k.Type == other.Type && k.TypeName == other.TypeName
}

// compareTypes orders the built-in types first, followed by the custom types by name.
func compareTypes(a, b EventKey) int {
	return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.TypeName, b.TypeName))
}

// NamedType is an event type together with its display label.
type NamedType struct {
	Name  string `json:"eventType"`
	Label string `json:"label,omitzero"`
}
