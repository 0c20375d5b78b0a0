package kvd

import (
	"errors"
	"fmt"
	"testing"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// A client kept the closed connection and the address of every node that it had ever used.
func TestAClientForgetsNodesThatHaveLeft(t *testing.T) {
	c := openFake(t, nil)
	pong := &pb.PingResponse{ClusterId: []byte("own")}
	endpoint := c.nodes.endpoints[0]
	use := func(at node) *connection {
		used := newConnection(c.life, at, nil)
		equal(t, c.nodes.guard.admit(used, pong), nil)
		c.calls.connections[at] = used
		return used
	}
	use(endpoint).close(errors.New("restarted"))
	leaving := use(node{"127.0.0.1:100"})
	for port := 1; port <= 60; port++ {
		member := node{fmt.Sprint("127.0.0.1:", port)}
		c.nodes.learn(&pb.GetRingResponse{Nodes: []*pb.RingNode{{Address: member.address}}})
		use(member).close(errors.New("stopped"))
	}
	equal(t, len(c.nodes.guard.haveLedToIt), 1)

	c.calls.dial(endpoint)
	equal(t, len(c.calls.connections), 3) // The endpoint, the last member, and the one in use.
	equal(t, c.calls.connections[leaving.node] == leaving, true)
}
