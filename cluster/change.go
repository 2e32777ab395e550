package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/internal/feature"
)

// ErrNewer means that data was written at a feature level that this binary does not support.
var ErrNewer = errors.New("a newer version of DEMS has written it: use that version")

// ChangeKind says what a Change does.
type ChangeKind uint8

// The kinds of change. Their numbers are part of the format of entries: append, never renumber.
const (
	Raise      ChangeKind = 1 // raises the feature level, and assigns the cluster an ID if it has none
	PutNode    ChangeKind = 2 // adds a node, or changes its address
	RemoveNode ChangeKind = 3
	PutCity    ChangeKind = 4 // adds a city, or renames it

	TrimHistory ChangeKind = 5 // drops the oldest history

	PutZone     ChangeKind = 6 // sets a city's time zone; if City.Name is set, it also acts as PutCity
	PutSettings ChangeKind = 7

	PutOffsets ChangeKind = 8 // replaces the UTC offsets of all time zones; only the leader proposes it

	AcceptLoss ChangeKind = 9 // gives up the changes that a rollback has lost, and skips their ticket numbers
)

// Change is an administrative change to the topology, the history or the settings. It is unrelated to dems.Change,
// which is an item in the change feed. Applying the same Change twice has the same effect as applying it once.
//
// The comment on each field lists the kinds that use it.
type Change struct {
	Kind    ChangeKind
	Node    NodeID         // PutNode, RemoveNode
	Address string         // PutNode
	City    dems.NamedCity // PutCity, PutZone
	// Before is, for TrimHistory, the time before which all facts of a segment must be for it to be dropped. For
	// AcceptLoss, it is the new Topology.LossAccepted, which the leader moves forward to the current time.
	Before time.Time

	Zone     string        // PutZone: the zone's name in the tz database
	Settings dems.Settings // PutSettings
	// KeepsLimit makes PutSettings ignore Settings.MonthlyLimit and keep the current limit. It is needed because a nil
	// MonthlyLimit means "no limit", whereas nil in the other settings means "unchanged".
	KeepsLimit bool
	Offsets    []ZoneOffsets // PutOffsets

	// The leader sets the remaining fields, except that a request may specify Level.

	By      string // who requested the change; "" while the cluster is being bootstrapped
	Time    time.Time
	Level   Level  // Raise; in a request, 0 means the highest level that the requesting server supports
	Cluster ID     // Raise
	Sites   []Site // Raise: the nodes, with the addresses that the leader has for them

	// Secret is a random value from which the key for ticket codes is derived, so it must never be printed. The state
	// machine uses the Secret of the Raise to level 3 and, in a restored cluster, that of the Raise that assigns the
	// new cluster ID. A Raise to a level below 3 does not encode it. That of AcceptLoss decides how many ticket numbers
	// are skipped.
	Secret [16]byte

	// The Raise that assigns the cluster's ID also lists the history that the cluster starts without, for example
	// because it was missing from the backup that the cluster was restored from.

	KeepFrom uint64      // sealed segments with a lower number are dropped; 0 drops none
	LostLogs []dems.City // the city log records from level 1 are dropped for these cities
}

// Changed is the leader's response to a Change.
type Changed struct {
	Index   uint64    // the Topology.Index of a topology that includes the change
	Created bool      // the node or the city is new
	Code    dems.Code // why the change was rejected; OK if it was applied
	Detail  string    // a message that explains a rejection, or why a trim stopped early
	Trimmed Trimmed   // TrimHistory
}

// Refusef returns the response to a rejected change, with code and a formatted Detail.
func Refusef(code dems.Code, format string, arguments ...any) Changed {
	return Changed{Code: code, Detail: fmt.Sprintf(format, arguments...)}
}

// Changer is the part of a Replica that accepts a Change.
type Changer interface {
	// Change validates change and adds it to the Raft log. If it adds or removes a node, Change returns without waiting
	// for that node to join or leave. Only the leader can carry it out.
	Change(ctx context.Context, change Change) (Changed, error)
}

// Check returns an error if the parameters of c are malformed. The message is meant for the operator.
func (c *Change) Check() error {
	if (c.Kind == PutNode || c.Kind == RemoveNode) && !ValidName(string(c.Node)) {
		return fmt.Errorf("node ID %.64q: use 1 to 32 of a-z, 0-9 and hyphen, beginning with a letter", c.Node)
	}

	switch c.Kind {
	case Raise, RemoveNode, AcceptLoss:
		return nil
	case PutNode:
		return checkAddress(c.Address)
	case PutCity:
		return checkCity(c.City)
	case TrimHistory:
		return checkBefore(c.Before)
	case PutZone:
		return checkZone(c.City, c.Zone)
	case PutSettings:
		if c.KeepsLimit && !c.hasSwitch() {
			return errors.New("a change of the settings includes no setting")
		}
		return c.Settings.Validate()
	}
	return fmt.Errorf("a change of the unknown kind %d", c.Kind)
}

// hasSwitch reports whether a PutSettings includes one of the on/off settings.
func (c *Change) hasSwitch() bool {
	return c.Settings != dems.Settings{MonthlyLimit: c.Settings.MonthlyLimit}
}

// Needs returns the feature level that a binary must support to apply the change.
func (c *Change) Needs() Level {
	if c.Kind == AcceptLoss {
		return Level(feature.AcceptedLoss.Level())
	}
	if c.Kind == PutSettings && c.Settings.CloseCustomWhenOver != nil {
		return Level(feature.CustomClosing.Level())
	}
	if c.Kind == PutSettings && c.Settings.OfflineDoors != nil {
		return Level(feature.OfflineDoors.Level())
	}
	if c.Kind == PutOffsets || c.Kind == PutSettings && c.Settings.CloseAtEnd != nil {
		return Level(feature.ShowEnds.Level())
	}
	if c.Kind == PutSettings && c.Settings.CloseWhenOver != nil {
		return Level(feature.Seasons.Level())
	}
	if c.Kind == PutZone || c.Kind == PutSettings {
		return Level(feature.Catalogue.Level())
	}
	return max(Level(feature.Topology.Level()), c.Level)
}

// zoneName matches the syntax of a time zone's name. Whether the zone exists depends on the tz database, which can
// differ between nodes. Front ends therefore check that, and the state machine checks only the syntax.
var zoneName = regexp.MustCompile(`^[A-Za-z][\w+-]*(/[\w+-]+)*$`)

func checkZone(city dems.NamedCity, zone string) error {
	switch {
	case len(zone) > dems.MaxZoneBytes || !zoneName.MatchString(zone):
		return fmt.Errorf("zone %.64q: write its name in the tz database, as in America/Vancouver", zone)
	case city.Name == "" && city.City.Valid():
		return nil
	}
	return checkCity(city)
}

// hostAndPort matches a name, an IPv4 address or an IPv6 address in brackets, and a port.
var hostAndPort = regexp.MustCompile(`^([\w.-]+|\[[\w:.%-]+\]):(\w+)$`)

// checkAddress returns an error unless address is a HOST:PORT that other servers could dial.
func checkAddress(address string) error {
	parts := hostAndPort.FindStringSubmatch(address)
	if parts == nil || len(address) > MaxNameBytes {
		return fmt.Errorf("address %.64q: write HOST:PORT, as in n4.example.org:7000", address)
	}

	host, port := strings.Trim(parts[1], "[]"), parts[2]
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 {
		return fmt.Errorf("address %q: a port is a number from 1 to 65535", address)
	}

	ip, err := netip.ParseAddr(host)
	if err == nil && (ip.IsUnspecified() || ip.IsMulticast()) {
		return fmt.Errorf("address %q: name the address at which other servers reach the node", address)
	}
	return nil
}

func checkBefore(before time.Time) error {
	if year := before.UTC().Year(); year < 1970 || year > 2999 {
		return errors.New("before is a time from 1970 to 2999, as in 2031-05-10T00:00:00Z")
	}
	return nil
}

func checkCity(city dems.NamedCity) error {
	if strings.Contains(city.Name, ",") {
		return fmt.Errorf("city name %.64q: a name has no comma", city.Name)
	}
	if city.Name == "" || city.Name != strings.TrimSpace(city.Name) || !city.City.Valid() {
		return errors.New("a city has three capitals and a name, as in VAN Vancouver")
	}

	_, err := dems.ParseCities(dems.Cities{city}.String())
	return err
}

// ChangeFields encodes or decodes a change, in a log entry or in a request to a node.
func ChangeFields(c *Codec, change *Change) {
	Byte(c, &change.Kind)
	Text(c, &change.By, MaxNameBytes)
	c.Time(&change.Time)

	switch change.Kind {
	case Raise:
		Byte(c, &change.Level)
		c.Fixed(change.Cluster[:])
		List(c, &change.Sites, MaxRegistrations, 1, siteFields)
		c.Uint(&change.KeepFrom)
		List(c, &change.LostLogs, dems.MaxCities, len(dems.City{}), func(c *Codec, city *dems.City) {
			c.Fixed(city[:])
		})
		if feature.Has(change.Level, feature.Orders) {
			c.Fixed(change.Secret[:])
		}
	case PutNode:
		c.Node(&change.Node)
		Text(c, &change.Address, MaxNameBytes)
	case RemoveNode:
		c.Node(&change.Node)
	case PutCity:
		c.Fixed(change.City.City[:])
		Text(c, &change.City.Name, dems.MaxCityNameBytes)
	case TrimHistory:
		c.Time(&change.Before)
	case PutZone:
		c.Fixed(change.City.City[:])
		Text(c, &change.City.Name, dems.MaxCityNameBytes)
		Text(c, &change.Zone, dems.MaxZoneBytes)
	case PutSettings:
		settingsFields(c, &change.Settings)
		if change.hasSwitch() {
			c.Flag(&change.KeepsLimit)
		}
	case PutOffsets:
		OffsetsFields(c, &change.Offsets)
	case AcceptLoss:
		c.Time(&change.Before)
		c.Fixed(change.Secret[:])
	default:
		c.Check(false, "unknown kind of change")
	}
}

// LevelOfEntry returns the feature level that a binary must support to decode and apply the encoded entry in data,
// assuming that it could apply all earlier entries. It need not examine the commands of a batch: they take effect only
// at a level that an earlier Raise has already required.
func LevelOfEntry(data []byte) Level {
	switch {
	case len(data) < 2:
		return Level1
	case EntryKind(data[1]) == ChangeEntry:
		entry, _ := DecodeEntry(data) // the state machine reports a malformed entry when it applies it
		return entry.Change.Needs()
	case data[0] == saltedVersion: // the leader has added a salt; see Salt
		return Level4
	case data[0] == stampedVersion: // the leader has added the time; see Stamp
		return Level2
	}
	return Level1
}

// IsChange reports whether the encoded entry in data is a Change, without decoding it.
func IsChange(data []byte) bool { return len(data) > 1 && EntryKind(data[1]) == ChangeEntry }
