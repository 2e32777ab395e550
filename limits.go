package dems

import (
	"time"

	"dems/internal/seating"
)

// The limits. Everything that can grow has one.
const (
	// MaxCapacity is the largest capacity of an event, in seats.
	MaxCapacity = 1_000_000
	// MaxForeignBookingsPerMonth is how many bookings outside the home city a customer may have
	// among the events of one calendar month, unless Settings say otherwise.
	MaxForeignBookingsPerMonth = 3
	// MaxMonthlyLimit is the highest limit that Settings can have.
	MaxMonthlyLimit = 1000
	// MaxOwnNameBytes is the longest name in an own ID, in bytes.
	MaxOwnNameBytes = 64
	// MaxTypes is how many types a cluster may have, the three included.
	MaxTypes = 255
	// MaxTypeNameBytes is the longest name of a type, in bytes.
	MaxTypeNameBytes = 32
	// MaxZoneBytes is the longest name of a time zone, in bytes.
	MaxZoneBytes = 64
	// MaxKeyBytes is the longest idempotency key, in bytes.
	MaxKeyBytes = 128
	// MaxKeys is how many idempotency keys the replicated state remembers. A new one replaces the
	// oldest: from level 2 on, the oldest of the user who has most.
	MaxKeys = 1_000_000
	// KeyLifetime is how long a key is remembered, unless the table is full. It is measured
	// by the times of commands.
	KeyLifetime = 24 * time.Hour
	// MaxPage is how many elements a page has at most, and DefaultPage how many it has unless the
	// client says otherwise. A thousand events take 170 KB.
	MaxPage     = 1000
	DefaultPage = 100
	// MaxTitleCharacters is the longest title, venue, label and search text, and MaxDescriptionCharacters
	// the longest description, in Unicode code points.
	MaxTitleCharacters       = 200
	MaxDescriptionCharacters = 2000
	// MaxHoldSeconds is a customer's longest hold, and DefaultHoldSeconds its length unless the client says
	// otherwise: enough for a payment.
	MaxHoldSeconds     = 3600
	DefaultHoldSeconds = 600
	// MaxShopHoldSeconds is the longest hold by a shop or a manager: 14 days, as a bank transfer needs.
	MaxShopHoldSeconds = 1_209_600
	// MaxOfferSeconds is the longest time that a customer from the waiting list has to book: a week.
	MaxOfferSeconds = 604_800
	// MaxHolds is how many holds a customer may have, offers not counted, so nobody blocks many seats.
	MaxHolds = 10
	// MaxSeats is the most seats of one request, of one order, and of one customer at one event.
	MaxSeats = 100
	// MaxOrderItems is how many items an order has at most.
	MaxOrderItems = 20
	// MaxCategories is how many categories an event has at most.
	MaxCategories = 32
	// MaxTicketTypes is how many ticket types an event lists at most, and MaxTicketTypeCharacters the longest one, in
	// Unicode code points. A door shows it in large letters.
	MaxTicketTypes          = 16
	MaxTicketTypeCharacters = 32
	// MaxPlaces is how many places a plan has at most, and MaxPlanBytes how large its JSON may be.
	MaxPlaces    = seating.MaxPlaces
	MaxPlanBytes = 1 << 20
	// MaxShapes is how many shapes a drawing has at most, and MaxShapePoints how many points one of them. A phone
	// draws them all at once.
	MaxShapes      = 1000
	MaxShapePoints = 1000
	// MaxCoordinate bounds the numbers of a drawing in both directions. It is a kilometre in millimetres.
	MaxCoordinate = 1_000_000
	// MaxPlans is how many plans a cluster may have. Their list has no pages.
	MaxPlans = 4096
	// MaxWaiting is how many customers a waiting list has at most.
	MaxWaiting = 100_000
	// MaxTokenLifetime is how long a token may be valid.
	MaxTokenLifetime = 90 * 24 * time.Hour
	// MaxCities is how many cities a cluster may have.
	MaxCities = 64
	// MaxCityNameBytes is the longest name of a city, in bytes.
	MaxCityNameBytes = 64
	// MaxCitiesBytes is the longest text of Cities.String, in bytes: each city has its letters, an
	// equals sign, its name and a comma.
	MaxCitiesBytes = MaxCities * (MaxCityNameBytes + 5)
)
