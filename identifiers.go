package dems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// City is the three capital letters of a city, for example TOR. The zero City is no city.
type City [3]byte

// String returns the three letters, or "" for the zero City.
func (c City) String() string {
	if c == (City{}) {
		return ""
	}
	return string(c[:])
}

func (c City) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// ParseCity parses three letters in either case, with spaces around them. It does not check that
// the city exists; Cities.Has does.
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

// The roles. Each is the letter that user IDs have.
const (
	Manager  Role = 'M'
	Customer Role = 'C'
)

// UserID identifies a manager or a customer, for example TORM2345. It is comparable. The zero
// UserID is no user.
type UserID struct {
	City   City
	Role   Role
	Number uint16 // 0 to 9999
}

// ParseUserID parses a city, M or C, and four digits, in either case, with spaces around them.
func ParseUserID(text string) (UserID, bool) {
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
	return u.City.Valid() && (u.Role == Manager || u.Role == Customer) && u.Number <= 9999
}

// IsManager reports whether the user is a manager.
func (u UserID) IsManager() bool { return u.Role == Manager }

// IsCustomer reports whether the user is a customer.
func (u UserID) IsCustomer() bool { return u.Role == Customer }

// String returns the canonical form, or "" for the zero UserID.
func (u UserID) String() string {
	if u == (UserID{}) {
		return ""
	}
	return string(u.AppendText(make([]byte, 0, 8)))
}

// AppendText appends the canonical form to dst. The UserID must not be zero.
func (u UserID) AppendText(dst []byte) []byte {
	dst = append(dst, u.City[0], u.City[1], u.City[2], byte(u.Role))
	return appendDigits(dst, uint(u.Number), 4)
}

func (u UserID) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// Order returns an integer that is unique to the user and sorts by city, role and number.
func (u UserID) Order() uint64 {
	return u.City.order()<<16<<8 | uint64(u.Role)<<16 | uint64(u.Number)
}

// UserIDFromOrder is the inverse of UserID.Order for valid IDs.
func UserIDFromOrder(order uint64) UserID {
	return UserID{City: cityFromOrder(order >> 24), Role: Role(order >> 16), Number: uint16(order)}
}

// order packs the letters into the low 24 bits, so that integers sort like the letters.
func (c City) order() uint64 {
	return uint64(c[0])<<16 | uint64(c[1])<<8 | uint64(c[2])
}

func cityFromOrder(order uint64) City {
	return City{byte(order >> 16), byte(order >> 8), byte(order)}
}

// Slot is a part of a day.
type Slot uint8

// The slots of a day, in their order.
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

// ParseDate parses a date that begins with its year, such as 2019-05-10, 2019-5-10 or 2019/05/10,
// with spaces around it.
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

// EventID identifies an event among those of its type, for example TORM100519: city, slot, and day,
// month and year.
type EventID struct {
	City City
	Slot Slot
	Date Date
}

// ParseEventID parses a city, M, A or E, and ddmmyy, in either case, with spaces around them.
func ParseEventID(text string) (EventID, bool) {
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
	return e.City.Valid() && e.Slot >= Morning && e.Slot <= Evening && e.Date.Valid()
}

// String returns the canonical form, or "" for the zero EventID.
func (e EventID) String() string {
	if e == (EventID{}) {
		return ""
	}
	return string(e.AppendText(make([]byte, 0, 10)))
}

// AppendText appends the canonical form of a valid EventID to dst.
func (e EventID) AppendText(dst []byte) []byte {
	dst = append(dst, e.City[0], e.City[1], e.City[2], slotLetters[e.Slot&3])
	dst = appendDigits(dst, uint(e.Date.Day), 2)
	dst = appendDigits(dst, uint(e.Date.Month), 2)
	return appendDigits(dst, uint(e.Date.Year), 2)
}

func (e EventID) MarshalText() ([]byte, error) { return []byte(e.String()), nil }

// EventType is a kind of event. The zero EventType is none.
type EventType uint8

// The event types, in the order in which events of the same slot and city are listed.
const (
	Conference EventType = 1
	Seminar    EventType = 2
	TradeShow  EventType = 3
)

// EventTypes lists every event type in order.
var EventTypes = [...]EventType{Conference, Seminar, TradeShow}

var eventTypeNames = [...]string{"", "conference", "seminar", "tradeshow"}

// ParseEventType parses the name of a type. It ignores case, spaces, hyphens, underscores and a
// plural s.
func ParseEventType(text string) (EventType, bool) {
	if len(text) > maxIdentifierBytes {
		return 0, false
	}
	name := strings.Map(func(r rune) rune {
		switch {
		case isBlank(r) || isDash(r) || r == '_':
			return -1
		case r >= 'A' && r <= 'Z':
			return r + 'a' - 'A'
		}
		return r
	}, text)
	name = strings.TrimSuffix(name, "s")
	for _, eventType := range EventTypes {
		if eventTypeNames[eventType] == name {
			return eventType, true
		}
	}
	return 0, false
}

// Valid reports whether the type exists.
func (t EventType) Valid() bool { return t >= Conference && t <= TradeShow }

// String returns the name of the type, or "" for none.
func (t EventType) String() string {
	if !t.Valid() {
		return ""
	}
	return eventTypeNames[t]
}

func (t EventType) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// EventKey identifies an event: its type and its ID. It is comparable and eight bytes long.
type EventKey struct {
	Type EventType
	ID   EventID
}

// Valid reports whether the key has a type and an ID that exist.
func (k EventKey) Valid() bool { return k.Type.Valid() && k.ID.Valid() }

// String returns type/ID, for example seminar/TORM100519.
func (k EventKey) String() string { return k.Type.String() + "/" + k.ID.String() }

func (k EventKey) MarshalText() ([]byte, error) {
	if k.ID == (EventID{}) {
		return []byte(k.Type.String() + "/"), nil
	}
	return []byte(k.String()), nil
}

// AppendText appends type/ID of a well-formed EventKey to dst.
func (k EventKey) AppendText(dst []byte) []byte {
	return k.ID.AppendText(append(append(dst, k.Type.String()...), '/'))
}

// Compare orders events chronologically: date, slot, city, type.
func (k EventKey) Compare(other EventKey) int { return cmp.Compare(k.Order(), other.Order()) }

// Order returns an integer that is unique to the event and sorts as Compare does. Without a type it
// sorts before all events with the same ID.
func (k EventKey) Order() uint64 {
	date := uint64(k.ID.Date.Year)<<9 | uint64(k.ID.Date.Month)<<5 | uint64(k.ID.Date.Day)
	return (date<<2|uint64(k.ID.Slot))<<26 | k.ID.City.order()<<2 | uint64(k.Type)
}

// EventKeyFromOrder is the inverse of EventKey.Order for valid keys.
func EventKeyFromOrder(order uint64) EventKey {
	date := order >> 28
	return EventKey{
		Type: EventType(order & 3),
		ID: EventID{
			City: cityFromOrder(order >> 2),
			Slot: Slot(order >> 26 & 3),
			Date: Date{Year: uint8(date >> 9), Month: uint8(date >> 5 & 15), Day: uint8(date & 31)},
		},
	}
}

// IsForeign reports whether the event is outside the customer's home city.
func (k EventKey) IsForeign(customer UserID) bool { return k.ID.City != customer.City }

// maxIdentifierBytes is the longest text that is parsed as an identifier. The longest canonical
// form has 10 bytes.
const maxIdentifierBytes = 64

// canonical removes spaces around text and changes a to z to capitals. Parsers refuse anything
// else.
func canonical(text string) string {
	if len(text) > maxIdentifierBytes {
		return ""
	}
	text = strings.TrimFunc(text, isBlank)
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' {
			return r - 'a' + 'A'
		}
		return r
	}, text)
}

// isBlank reports whether a character is white space or invisible. Text that is copied from a mail or
// a spreadsheet brings no-break spaces, zero-width spaces and direction marks along.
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

// Cities are the cities of a cluster, in the order of their letters. All nodes of a cluster must
// have the same.
type Cities []NamedCity

// DefaultCities returns Montreal, Ottawa and Toronto.
func DefaultCities() Cities {
	return Cities{
		{City{'M', 'T', 'L'}, "Montreal"},
		{City{'O', 'T', 'W'}, "Ottawa"},
		{City{'T', 'O', 'R'}, "Toronto"},
	}
}

// ParseCities parses a list such as TOR=Toronto,MTL=Montreal and returns it in the order of the
// letters.
func ParseCities(text string) (Cities, error) {
	var cities Cities
	for part := range strings.SplitSeq(text, ",") {
		code, name, ok := strings.Cut(strings.TrimSpace(part), "=")
		city, valid := ParseCity(code)
		if !ok || !valid || strings.TrimSpace(name) == "" {
			return nil, fmt.Errorf("city %q: write three letters, an equals sign and a name, as in TOR=Toronto", part)
		}
		name = strings.TrimSpace(name)
		if len(name) > MaxCityNameBytes {
			return nil, fmt.Errorf("city %s: a name has at most %d bytes", city, MaxCityNameBytes)
		}
		if !printable(name) {
			return nil, fmt.Errorf("city %s: a name consists of printable characters", city)
		}
		if cities.Has(city) {
			return nil, fmt.Errorf("city %s is listed twice", city)
		}
		if cities = append(cities, NamedCity{city, name}); len(cities) > MaxCities {
			return nil, fmt.Errorf("a cluster has at most %d cities", MaxCities)
		}
	}
	slices.SortFunc(cities, func(a, b NamedCity) int { return cmp.Compare(a.City.order(), b.City.order()) })
	return cities, nil
}

// printable reports whether text is valid UTF-8 without control characters.
func printable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// Has reports whether the cluster has a city.
func (c Cities) Has(city City) bool { return c.Index(city) >= 0 }

// String returns the form that ParseCities reads.
func (c Cities) String() string {
	parts := make([]string, len(c))
	for i, named := range c {
		parts[i] = named.City.String() + "=" + named.Name
	}
	return strings.Join(parts, ",")
}

// Index returns the position of a city, or -1.
func (c Cities) Index(city City) int {
	return slices.IndexFunc(c, func(named NamedCity) bool { return named.City == city })
}
