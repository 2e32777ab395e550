package dems

import (
	"time"

	"dems/internal/seating"
)

// The limits. Everything that can grow has a limit.
const (
	// MaxCapacity is the largest capacity of an event, in seats.
	MaxCapacity = 1_000_000
	// DefaultMonthlyLimit is the default of Settings.MonthlyLimit: the number of events outside their home city that a
	// customer can book in one calendar month.
	DefaultMonthlyLimit = 3
	// MaxMonthlyLimit is the highest value of Settings.MonthlyLimit.
	MaxMonthlyLimit = 1000
	// MaxOwnNameBytes is the maximum length of the name in a custom ID, in bytes.
	MaxOwnNameBytes = 64
	// MaxTypes is the maximum number of event types in a cluster, including the three built-in ones.
	MaxTypes = 255
	// MaxTypeNameBytes is the maximum length of an event type's name, in bytes.
	MaxTypeNameBytes = 32
	// MaxZoneBytes is the maximum length of a time zone's name, in bytes.
	MaxZoneBytes = 64
	// MaxKeyBytes is the maximum length of an idempotency key, in bytes.
	MaxKeyBytes = 128
	// MaxKeys is the maximum number of idempotency keys that the cluster stores. When the table is full, a new key
	// replaces the oldest key of the user who has the most.
	MaxKeys = 1_000_000
	// KeyLifetime is how long an idempotency key is kept, unless the table is full. It is measured using the commands'
	// timestamps.
	KeyLifetime = 24 * time.Hour
	// MaxPage is the maximum number of entries per page, and DefaultPage is the default. A page of a thousand events is
	// about 170 KB.
	MaxPage     = 1000
	DefaultPage = 100
	// MaxTitleCharacters is the maximum length of a title, venue, label or search text, and MaxDescriptionCharacters is
	// the maximum length of a description. Both are in Unicode code points.
	MaxTitleCharacters       = 200
	MaxDescriptionCharacters = 2000
	// MaxFoundTickets is the maximum number of tickets that a search returns.
	MaxFoundTickets = 100
	// MaxContactNameBytes is the maximum length of a contact's name, and MaxEmailBytes is that of an email address, which
	// SMTP imposes. Both are in bytes.
	MaxContactNameBytes = 200
	MaxEmailBytes       = 254
	// MaxFoundContacts is the maximum number of contacts that a search for a text returns.
	MaxFoundContacts = 100
	// MaxGuestKeys is the maximum number of hashes that one request can have keyed. They take about 1 MB.
	MaxGuestKeys = 50_000
	// MaxGuestLinks is the maximum number of links that the managers of one city can store in a GuestRecord.
	MaxGuestLinks = 100_000
	// MaxDoorTickets is the maximum number of tickets in a DoorList. A list of that size is about 2.5 MB compressed.
	MaxDoorTickets = 100_000
	// ScanTolerance is by how much a scan must precede another one to count as earlier, because the clocks of door
	// scanners differ slightly. Scans that are closer together take effect in the order of their arrival.
	ScanTolerance = 5 * time.Second
	// MaxScanAge is how long before its request a check-in can have been scanned. An earlier scannedAt is clamped.
	MaxScanAge = 7 * 24 * time.Hour
	// MaxHoldSeconds is the longest hold that a customer can request. DefaultHoldSeconds is the default, which leaves
	// enough time to pay.
	MaxHoldSeconds     = 3600
	DefaultHoldSeconds = 600
	// MaxShopHoldSeconds is the longest hold that a shop or manager can request. It is 14 days, which leaves time for a
	// bank transfer.
	MaxShopHoldSeconds = 1_209_600
	// MaxOfferSeconds is the longest that a waiting-list offer can last, which is one week.
	MaxOfferSeconds = 604_800
	// MaxHolds is the maximum number of holds per customer, not counting waiting-list offers. It stops one customer
	// from tying up many seats.
	MaxHolds = 10
	// MaxSeats is the maximum number of seats per request, per order, and per customer at one event.
	MaxSeats = 100
	// MaxOrderItems is the maximum number of items in an order.
	MaxOrderItems = 20
	// MaxCategories is the maximum number of categories in an event.
	MaxCategories = 32
	// MaxTicketTypes is the maximum number of ticket types in an event. MaxTicketTypeCharacters is the maximum length
	// of each, in Unicode code points. Door scanners display the type in large letters.
	MaxTicketTypes          = 16
	MaxTicketTypeCharacters = 32
	// MaxPlaces is the maximum number of seats in a seating plan, and MaxPlanBytes is the maximum size of its JSON.
	MaxPlaces    = seating.MaxPlaces
	MaxPlanBytes = 1 << 20
	// MaxShapes is the maximum number of shapes in a drawing, and MaxShapePoints is the maximum number of points in a
	// shape. A phone has to be able to draw all of them at once.
	MaxShapes      = 1000
	MaxShapePoints = 1000
	// MaxCoordinate is the largest absolute value of a number in a drawing. If the unit is millimetres, it equals one
	// kilometre.
	MaxCoordinate = 1_000_000
	// MaxPlans is the maximum number of seating plans in a cluster. The list of plans is not paginated.
	MaxPlans = 4096
	// MaxWaiting is the maximum number of customers on a waiting list.
	MaxWaiting = 100_000
	// MaxTokenLifetime is the longest that a token can be valid.
	MaxTokenLifetime = 90 * 24 * time.Hour
	// MaxCities is the maximum number of cities in a cluster.
	MaxCities = 64
	// MaxCityNameBytes is the maximum length of a city's name, in bytes.
	MaxCityNameBytes = 64
	// MaxCitiesBytes is the maximum length of the result of Cities.String, in bytes. Each city takes up its three
	// letters, an equals sign, its name and a comma.
	MaxCitiesBytes = MaxCities * (MaxCityNameBytes + 5)
)
