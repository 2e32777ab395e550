package cluster

import "time"

// MaxBulletins is of how many front ends a node keeps the bulletin.
const MaxBulletins = 64

// Bulletin is what a front end knows about its server. Nodes pass it on to the other front ends, so that each can show
// the problems of all. It is in no log, and nothing but the status depends on it.
type Bulletin struct {
	Problems  []Problem
	TokenKeys string // a digest of the keys of the cluster's own tokens; "" without authentication
	Domain    string // for which it orders certificates; "" if it orders none
	Account   string // a digest of the key with which it orders them
	// IsPermanent says that the front end is missed when it stops. Others come and go, as in containers.
	IsPermanent bool

	// The node sets the rest.

	FrontEnd string
	Age      time.Duration
}

// FrontEndView is the problems of one front end and of its server.
type FrontEndView struct {
	ID       string   `json:"id"`
	Problems Problems `json:"problems"`
}
