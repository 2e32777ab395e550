package cluster

import (
	"time"

	"dems"
)

// The limits of a cluster. Everything that can grow has a limit.
const (
	// MaxBatchCommands is the maximum number of commands in an ordinary batch. It is large enough for all waiting
	// requests to share one fsync, and small enough for the batch to be applied in well under a millisecond.
	MaxBatchCommands = 512
	// MaxStreamCommands is the maximum number of commands in any batch, from feature level 2 on. Front ends exceed
	// MaxBatchCommands only for batch streams, in which a client sends many commands in one HTTP request.
	MaxStreamCommands = 2048
	// MaxStoredBatches is the number of recent batches per session whose results the replicated state keeps. If such a
	// batch is proposed again, the nodes return its stored results instead of executing it twice.
	MaxStoredBatches = 8
	// MaxSessions is the maximum number of front-end sessions in the replicated state. Beyond it, a new session evicts
	// the least recently used one, whose front end must then open another.
	MaxSessions = 256
	// MaxSessionsOfFrontEnd is the maximum number of sessions of one front end, so that it cannot evict the sessions of
	// the others. A front end uses one session, and opens a new one when it restarts.
	MaxSessionsOfFrontEnd = 8
	// MaxRegistrations is the maximum number of nodes in the registry, and separately of front ends. Beyond it, a new
	// registration evicts the oldest.
	MaxRegistrations = 256
	// MaxNodes is the maximum number of nodes in a cluster. It is small because every node sends its votes to every
	// other.
	MaxNodes = 15
	// MaxEntryBytes is the maximum size of a log entry, not counting what Stamp and Salt add. It has room for
	// MaxBatchCommands commands that carry no event details.
	MaxEntryBytes = 512 << 10
	// MaxPlanEntryBytes applies instead of MaxEntryBytes to a batch that consists of one putPlan, which uploads a
	// seating plan.
	MaxPlanEntryBytes = dems.MaxPlanBytes + 4<<10
	// MaxBatchBytes limits the sum of CommandBytes over the commands of a batch. It leaves room for the entry's other
	// fields.
	MaxBatchBytes = MaxEntryBytes - 1<<10
	// maxPayloadBytes is the maximum size of the payload of an internal operation. It fits into any batch.
	maxPayloadBytes = 256 << 10
	// MaxWaitingMail is the number of records in WaitingLane from which the outbox accepts no more. They take about 20 MB.
	MaxWaitingMail = 50_000
	// maxOutboxDataBytes has room for the captions of an order's events, or for one caption and maxOutboxSharedBytes.
	maxOutboxDataBytes   = 64 << 10
	maxOutboxSharedBytes = 48 << 10
	maxOutboxNoteBytes   = 512
	// MaxResultsBytes is the maximum size of the encoded results of one batch. In the worst case, the batch's last
	// command removes an event with dems.MaxCapacity bookings and a full waiting list. With the longest names, that
	// result takes 350 MB.
	MaxResultsBytes = 384 << 20
	// MaxNameBytes is the longest ID, address or version in a registration, in bytes.
	MaxNameBytes = 255
	// MaxQueries is the maximum number of queries in one request to a node.
	MaxQueries = 512
	// MaxIncidents is the maximum number of incidents in the replicated state. Half of that is reserved for the
	// cluster's own actions, such as convictions and removals, a quarter for verdicts, and a quarter for all other
	// kinds. When one of these shares is full, its oldest incident is dropped.
	MaxIncidents = 1024
	// MaxEvidenceBytes is the longest text of an incident, in bytes.
	MaxEvidenceBytes = 256
	// MaxReportIndexes is the maximum length of Report.Indexes.
	MaxReportIndexes = 8
	// MaxReplacementsPerHour is how often a node may be replaced automatically within an hour, as measured by the
	// timestamps in the log. If it is convicted once more, it is quarantined.
	MaxReplacementsPerHour = 3
	// MaxRevocations is the maximum number of revocations in the replicated state. Beyond it, new ones are rejected,
	// because dropping an old one would make the revoked tokens or certificates valid again.
	MaxRevocations = 65536
	// MaxCertificateLifetime is how long a server's certificate is valid. It is a compromise: an unattended cluster
	// should keep running for a long time, but a stolen private key should not be usable forever.
	MaxCertificateLifetime = 2 * 365 * 24 * time.Hour
	// MaxFaultRequests is the maximum of Fault.Requests.
	MaxFaultRequests = 1_000_000
	// MaxFaultDelay is the longest delay that a drill can inject into a node or its network.
	MaxFaultDelay = 10 * time.Second
	// MaxFaultLasts is the maximum of Fault.Lasts. A partition must stop automatically, because a request to stop it
	// may not reach a node that is cut off.
	MaxFaultLasts = 10 * time.Minute
	// MaxFaultPeers is the maximum length of Fault.Peers.
	MaxFaultPeers = 16
)
