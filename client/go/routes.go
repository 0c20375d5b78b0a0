package kvd

import (
	"cmp"
	"math/bits"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const lookForOwnersEvery = time.Second

// routes guesses the owner of a key. A wrong guess costs only the hop that a right one saves.
type routes struct {
	cluster string
	hasTags bool
	owners  []atomic.Pointer[string] // The name of a node, by partition.
}

func newRoutes(ring *pb.GetRingResponse) *routes {
	r := &routes{cluster: string(ring.ClusterId), hasTags: ring.KeyTags,
		owners: make([]atomic.Pointer[string], len(ring.Partitions))}
	for i, partition := range ring.Partitions {
		if int(partition.Owner) < len(ring.Nodes) {
			r.owners[i].Store(&ring.Nodes[partition.Owner].Name)
		}
	}
	return r
}

// ownerOf returns nil if the owner is not known.
func (r *routes) ownerOf(key string) *string {
	if r == nil || len(r.owners) == 0 || key == "" {
		return nil
	}
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, isClosed := strings.Cut(rest, "}"); r.hasTags && isClosed && tag != "" {
		key = tag
	}
	partition, _ := bits.Mul64(xxh3.HashString(key), uint64(len(r.owners))) // Its top bits.
	return r.owners[partition].Load()
}

// learn notes the owner to which an operation was forwarded.
func (r *routes) learn(a *answer) {
	served := cmp.Or(a.GetGet().GetServed(), a.GetPut().GetServed(), a.GetDelete().GetServed(),
		a.GetIncrement().GetServed(), a.GetWrite().GetServed())
	if r != nil && served.GetHops() > 0 && int(served.Partition) < len(r.owners) {
		r.owners[served.Partition].Store(&served.Owner)
	}
}

// toOwner returns the connection to the owner of a key, if that is one of the endpoints. Otherwise
// it returns nil. It never waits, but connects to the other endpoints for later calls.
func (p *pool) toOwner(key string) *connection {
	routes := p.nodes.routes.Load()
	owner := routes.ownerOf(key)
	if owner == nil || len(p.nodes.endpoints) == 1 {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, endpoint := range p.nodes.endpoints {
		c := p.connections[endpoint]
		if c == nil || c.hasEnded() && time.Since(c.dialledAt) >= lookForOwnersEvery {
			c = newConnection(p.life, endpoint, c)
			c.isSpare, p.connections[endpoint] = true, c
			go c.connect(p.nodes)
		} else if c.isUsable() && c.pong.Node == *owner &&
			string(c.pong.ClusterId) == routes.cluster {
			return c
		}
	}
	return nil
}
