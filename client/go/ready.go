package kvd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// WaitReady returns when every partition has an owner with a majority. It waits for nodes that are
// down, and for a cluster that is not founded yet. At the deadline, its error also matches the last
// obstacle. Wrong credentials fail at once.
func (c *Client) WaitReady(ctx context.Context) error {
	const name = "wait for the cluster"
	ctx, cancel := context.WithDeadline(ctx, c.deadline(ctx))
	defer cancel()
	var obstacle error
	for ; c.interrupted(ctx) == nil; c.sleep(ctx, jitter(pollPause)) {
		switch err := c.checkReady(ctx); {
		case err == nil:
			return nil
		case c.interrupted(ctx) != nil, errors.Is(err, context.DeadlineExceeded):
			obstacle = cmp.Or(obstacle, err) // The end of the wait may be the cause of err.
		case !isOutage(err), errors.Is(err, errTLSMismatch):
			return during(name, err)
		default:
			obstacle = err
		}
	}
	if end := c.interrupted(ctx); end != context.DeadlineExceeded || obstacle == nil {
		return during(name, end)
	}
	return during(name, waitIsOver(ctx.Err(), obstacle))
}

// checkReady confirms the view of a node by a scan, if the client may scan all keys.
func (c *Client) checkReady(ctx context.Context) error {
	if err := c.findReadyNode(ctx); err != nil {
		return err
	}
	_, err := c.page(ctx, &pb.ScanRequest{Want: pb.ScanRequest_WANT_KEYS}, 1)
	if hasReason(err, ReasonPermissionDenied) {
		return nil
	}
	return errors.Unwrap(err) // Without the name of the scan.
}

// findReadyNode asks one node after another, because any of them may be cut off or still joining.
func (c *Client) findReadyNode(ctx context.Context) (obstacle error) {
	var asked []node
	for {
		at, err := c.calls.connect(ctx, c.deadline(ctx), asked)
		if err != nil {
			return cmp.Or(obstacle, err)
		}
		if err = at.checkRing(ctx); !isOutage(err) {
			return err
		}
		asked, obstacle = append(asked, at.node), cmp.Or(obstacle, err)
	}
}

func (c *connection) checkRing(ctx context.Context) error {
	attempt, cancel := context.WithTimeout(ctx, c.pipeline.extend(pageFactor*firstLimit))
	defer cancel()
	ring, err := c.ring(attempt)
	if errors.Is(err, errSilent) && ctx.Err() == nil || hasReason(err, ReasonUnauthenticated) {
		c.pipeline.retire()
	}
	for number, partition := range ring.GetPartitions() {
		if !isServed(partition, ring.Nodes) {
			message := fmt.Sprintf("partition %d has no owner with a majority; see kvctl status",
				number)
			return &RefusedError{Reason: ReasonNoMajority, Message: message, Endpoint: c.address}
		}
	}
	return err
}

// isServed counts the replicas too, because a node reports only its own partitions as leaderless.
func isServed(partition *pb.RingPartition, nodes []*pb.RingNode) bool {
	up := 0
	for _, node := range partition.Replicas {
		if int(node) < len(nodes) && (nodes[node].State == pb.NodeState_NODE_STATE_UP ||
			nodes[node].State == pb.NodeState_NODE_STATE_DRAINING) {
			up++
		}
	}
	return !partition.Leaderless && 2*up > len(partition.Replicas)
}
