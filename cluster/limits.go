package cluster

import (
	"time"

	"dems"
)

// Limits of the cluster. Everything that can grow has one; each says its unit and its reason.
const (
	// MaxBatchCommands is how many commands one log entry carries: enough to share an fsync among
	// all waiting requests, few enough to be applied in well under a millisecond.
	MaxBatchCommands = 512
	// MaxStreamCommands is how many it may carry from level 2 on. Only batch streams fill that many.
	MaxStreamCommands = 2048
	// MaxStoredBatches is how many batches of each session the replicated state keeps the results
	// of, so it recognises a batch that is proposed again.
	MaxStoredBatches = 8
	// MaxSessions is how many front-end sessions the replicated state remembers. A new one replaces
	// the one unused for longest, whose front end then has to open another.
	MaxSessions = 256
	// MaxSessionsOfFrontEnd is how many of them one front end may have, so that none can displace
	// the others' sessions. A front end uses one, and opens another when it starts again.
	MaxSessionsOfFrontEnd = 8
	// MaxRegistrations is how many nodes, and how many front ends, the registry holds. A new one
	// replaces the oldest.
	MaxRegistrations = 256
	// MaxNodes is how many nodes a cluster can grow to. Every node sends its votes to every other.
	MaxNodes = 15
	// MaxEntryBytes is the largest log entry, in bytes, without its stamp: MaxBatchCommands commands
	// without details fit.
	MaxEntryBytes = 512 << 10
	// MaxPlanEntryBytes takes its place for a batch of one putPlan.
	MaxPlanEntryBytes = dems.MaxPlanBytes + 4<<10
	// MaxBatchBytes is how large the CommandBytes of a batch may be together.
	MaxBatchBytes = MaxEntryBytes - 1<<10
	// MaxResultsBytes bounds the results of one batch, in bytes. Its last command can remove an event of
	// dems.MaxCapacity bookings with a full waiting list, which takes 350 MB with the longest names.
	MaxResultsBytes = 384 << 20
	// MaxNameBytes is the longest ID, address or version in a registration, in bytes.
	MaxNameBytes = 255
	// MaxQueries is how many queries one request to a node carries.
	MaxQueries = 512
	// MaxIncidents is how many incidents the replicated state remembers. Half of them are what the
	// cluster found and did, a quarter verdicts, a quarter what was reported. Of each share, the
	// oldest is forgotten first.
	MaxIncidents = 1024
	// MaxEvidenceBytes is the longest text of an incident, in bytes.
	MaxEvidenceBytes = 256
	// MaxReportIndexes is how many log entries a report names.
	MaxReportIndexes = 8
	// MaxReplacementsPerHour is how many automatic replacements a node gets within an hour of log
	// time. The next conviction quarantines it.
	MaxReplacementsPerHour = 3
	// MaxRevocations is how many revocations the replicated state holds. Beyond it a new one is
	// refused, because forgetting one would make valid again what it declares void.
	MaxRevocations = 65536
	// MaxCertificateLifetime is how long a server's certificate is valid: long enough for a cluster
	// that nobody looks after, short enough for a stolen key.
	MaxCertificateLifetime = 2 * 365 * 24 * time.Hour
	// MaxFaultRequests is the largest number of requests after which a fault ends.
	MaxFaultRequests = 1_000_000
	// MaxFaultDelay is the longest delay of a slow node or network.
	MaxFaultDelay = 10 * time.Second
	// MaxFaultLasts is the longest duration of a fault of the network. A node that is cut off
	// cannot be told to end it.
	MaxFaultLasts = 10 * time.Minute
	// MaxFaultPeers is how many peers a fault of the network names.
	MaxFaultPeers = 16
)
