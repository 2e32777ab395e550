package gate

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/transport"
)

// board keeps the latest bulletin of each front end, in memory. The zero value is ready to use.
type board struct {
	mu     sync.Mutex
	posted []posted // the oldest first
}

type posted struct {
	cluster.Bulletin
	at time.Time
}

// Post implements replica.Board. A front end can only speak for itself.
func (g *Gate) Post(ctx context.Context, own cluster.Bulletin) ([]cluster.Bulletin, error) {
	role, name, _ := transport.Caller(ctx)
	if role != transport.RoleFrontEnd {
		return nil, cluster.NewReplicaError(cluster.BadRequest, errors.New("only front ends have bulletins"))
	}
	own.FrontEnd = name
	return g.board.post(own), nil
}

func (b *board) post(own cluster.Bulletin) (others []cluster.Bulletin) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.posted = slices.DeleteFunc(b.posted, func(p posted) bool { return p.FrontEnd == own.FrontEnd })
	if len(b.posted) == cluster.MaxBulletins {
		b.posted = slices.Delete(b.posted, 0, 1)
	}

	for _, other := range b.posted {
		other.Age = time.Since(other.at)
		others = append(others, other.Bulletin)
	}
	b.posted = append(b.posted, posted{own, time.Now()})
	return others
}
