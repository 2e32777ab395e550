package rest

import (
	"dems/frontend/rest/internal/admission"
	"dems/internal/network/connlimit"
)

const (
	// maxConnections is the most connections that a server keeps open, provided it has enough file descriptors and
	// memory (see capacity).
	maxConnections = admission.MaxConnections
	// maxOfAddress is how many connections one address may have.
	maxOfAddress = 1024
	// spareDescriptors is how many file descriptors clients cannot take. A front end needs them to look
	// up nodes, to read certificates and to ask identity providers.
	spareDescriptors = 64
)

// connectionLimits returns the connection limits for a process that may open descriptors files. It logs a warning if
// that is too few for maxConnections.
func (c Config) connectionLimits(descriptors int) connlimit.Limits {
	spare := min(spareDescriptors, descriptors/2)
	limits := connlimit.Limits{Total: min(maxConnections, descriptors-spare), OfAddress: maxOfAddress, IsProxy: c.isProxy}

	if limits.Total < maxConnections {
		c.Logger.Warn("the limit on open files lowers the limit on connections: raise ulimit -n",
			"connections", limits.Total, "descriptors", descriptors, "needed", maxConnections+spareDescriptors)
	}
	return limits
}
