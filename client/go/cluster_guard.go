package kvd

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const surveyTimeout = 1500 * time.Millisecond

var uuidPattern = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// A clusterGuard decides which connections of a client lead to its cluster. tests/clients/rules.md
// has the rules, under "Keeping to one cluster".
type clusterGuard struct {
	endpoints  map[string]bool
	isPinned   bool
	followsAny bool                        // One endpoint has nothing to be compared with.
	clusterAt  func(address string) string // Asks on a new connection. Empty: no answer.

	mu            sync.Mutex
	id, name      string
	admitted      map[*connection]bool
	haveLedToIt   map[string]bool
	leadElsewhere map[string]bool
	isSurveying   bool
}

func newClusterGuard(options Options, clusterAt func(string) string) (*clusterGuard, error) {
	g := &clusterGuard{id: strings.ToLower(options.ClusterID), isPinned: options.ClusterID != "",
		clusterAt: clusterAt, endpoints: map[string]bool{}, admitted: map[*connection]bool{},
		haveLedToIt: map[string]bool{}, leadElsewhere: map[string]bool{}}
	if g.isPinned && !uuidPattern.MatchString(g.id) {
		return nil, invalid("ClusterID %q is not a UUID; kvctl ping -o json shows the id",
			options.ClusterID)
	}
	for _, endpoint := range options.Endpoints {
		g.endpoints[endpoint] = true
	}
	g.followsAny = len(g.endpoints) == 1 && !g.isPinned
	return g, nil
}

// rejectsAllEndpoints says whether the cluster is pinned, and each endpoint has last led elsewhere.
func (g *clusterGuard) rejectsAllEndpoints() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.isPinned && len(g.leadElsewhere) == len(g.endpoints)
}

// admit returns nil if c may be used. It closes c when the client follows to another cluster.
func (g *clusterGuard) admit(c *connection, pong *pb.PingResponse) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	id := formatUUID(pong.ClusterId)
	switch {
	case !g.endpoints[c.address]: // Behind a tunnel, learned addresses lead elsewhere.
		if id == "" || id != g.id {
			return errors.New(c.address + " is not a node of this cluster")
		}
	case id == "" && g.followsAny:
		return nil
	case id == "":
		return &RefusedError{Reason: ReasonNodeJoining, Endpoint: c.address,
			Message: c.address + " is not in a cluster yet; kvctl status says what it waits for"}
	case id == g.id:
	case g.id == "" || g.followsAny:
		g.moveTo(id, pong.Cluster)
	default:
		return g.reject(c, id, pong.Cluster)
	}
	if g.endpoints[c.address] {
		g.haveLedToIt[c.address] = true
	}
	delete(g.leadElsewhere, c.address)
	if g.admitted[c] {
		return nil
	}
	g.admitted[c] = true
	context.AfterFunc(c.life, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.admitted, c)
	})
	return nil
}

// reject handles an endpoint with another id, which may be the successor of the client's cluster.
func (g *clusterGuard) reject(c *connection, id, name string) error {
	if g.isPinned || name != g.name && !g.haveLedToIt[c.address] {
		g.leadElsewhere[c.address] = true
		message := fmt.Sprintf("%s leads to cluster %q with the id %s, not to the cluster with "+
			"the id %s; check the endpoints, and any tunnel or balancer", c.address, name, id, g.id)
		return &RefusedError{Reason: ReasonWrongCluster, Message: message, Endpoint: c.address,
			Metadata: map[string]string{"expected": g.id, "actual": id}}
	}
	if !c.isSpare && !g.isSurveying {
		g.isSurveying = true
		go g.survey(c.address, id, name)
	}
	return errors.New(c.address +
		" has a new cluster id, and another endpoint may still lead to the old one")
}

// survey follows to the cluster that was found at address, unless another endpoint has the old id.
func (g *clusterGuard) survey(address, id, name string) {
	answers := make(chan string)
	for endpoint := range g.endpoints {
		if endpoint != address {
			go func() { answers <- g.clusterAt(endpoint) }()
		}
	}
	found := map[string]bool{}
	for range len(g.endpoints) - 1 {
		found[<-answers] = true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.isSurveying = false
	if !found[g.id] {
		g.moveTo(id, name)
	}
}

func (g *clusterGuard) moveTo(id, name string) {
	g.id, g.name = id, name
	clear(g.haveLedToIt)
	for c := range g.admitted {
		c.close(brokeOff(c.address, "the client has followed to another cluster"))
	}
}

func formatUUID(id []byte) string {
	if len(id) != 16 {
		return fmt.Sprintf("%x", id)
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}
