package transport

import (
	"context"
	"math"
	"time"

	"dems/cluster"
)

var bulletinRPC = unary("bulletin", bulletinFields, bulletinsFields, Handler.Post)

// Post stores own, the calling front end's report about itself, on the node, and returns the reports of the other front
// ends. Front ends have no connections to each other, so this is how they learn of each other's problems.
func (r *Replica) Post(ctx context.Context, own cluster.Bulletin) ([]cluster.Bulletin, error) {
	own.Problems = asLines(own.Problems)
	return bulletinRPC.ask(ctx, r, own)
}

func bulletinsFields(c *cluster.Codec, all *[]cluster.Bulletin) {
	cluster.List(c, all, cluster.MaxBulletins, 1, bulletinFields)
}

func bulletinFields(c *cluster.Codec, b *cluster.Bulletin) {
	cluster.List(c, &b.Problems, cluster.MaxBulletinProblems, 1, problemFields)
	for _, text := range []*string{&b.TokenKeys, &b.Domain, &b.Account, &b.FrontEnd} {
		cluster.Text(c, text, cluster.MaxNameBytes)
		c.Check(isLine(*text), "a name that is no line of text")
	}
	c.Flag(&b.IsPermanent)

	seconds := int(b.Age / time.Second)
	cluster.Integer(c, &seconds, math.MaxInt32)
	if c.Reading() {
		b.Age = time.Duration(seconds) * time.Second
	}
}
