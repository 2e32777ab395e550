package cluster

import "time"

// MaxBulletins is the maximum number of bulletins that a node keeps, one for each front end.
const MaxBulletins = 64

// Bulletin is a front end's report about itself and the server that it runs on. Front ends have no connections to each
// other, so they exchange bulletins through the nodes. That lets each front end show the problems of all of them.
// Bulletins are not replicated, and affect only the cluster status.
type Bulletin struct {
	Problems []Problem
	// TokenKeys, Domain and Account let front ends detect that they are configured differently (see KeysDiffer).
	TokenKeys string // digest of the token-signing keys; "" if authentication is off
	Domain    string // the domain for which the front end gets HTTPS certificates by ACME; "" if it gets none
	Account   string // digest of its ACME account key
	// IsPermanent is set if the front end is expected to run at all times, so that it is reported as a problem when it
	// stops. Other front ends, such as those in containers, may stop without notice.
	IsPermanent bool

	// The node that passes the bulletin on sets the remaining fields: the ID of the front end that posted it, and how
	// long ago that was.

	FrontEnd string
	Age      time.Duration
}

// FrontEndView lists the problems of one front end and its server, for the cluster status.
type FrontEndView struct {
	ID       string   `json:"id"`
	Problems Problems `json:"problems"`
}

// MaxBulletinProblems is how many problems the encoding of a bulletin holds.
const MaxBulletinProblems = 8
