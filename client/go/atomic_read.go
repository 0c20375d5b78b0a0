package kvd

import (
	"context"
	"slices"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// The limits of one atomic read. tests/clients/rules.md has the rules, under "Reading many keys".
const (
	mostReadKeys     = 16_384
	mostReadKeyBytes = 4 << 20 // Of all keys together, so that the request fits into a message.
)

// Read is [Client.GetMany] with Atomic(true). It returns up to 16,384 distinct keys as they were at
// one moment, or fails.
func (c *Client) Read(ctx context.Context, keys []string) (map[string]Entry, error) {
	return c.GetMany(ctx, keys, Atomic(true))
}

// readKeys takes several reads if the keys exceed the limits of one, unless mode forbids that.
func (c *Client) readKeys(ctx context.Context, keys []string, mode ReadOption, omitValues bool) (
	map[string]Entry, error) {
	if keys = distinct(keys); slices.Contains(keys, "") {
		return nil, during("read", errEmptyKey)
	}
	if mode == strictlyAtomic && keysOfOneRead(keys) < len(keys) {
		return nil, during("read", invalid("an atomic read has at most %d keys and 4 MiB of keys, "+
			"this one has %d keys; read them from a snapshot", mostReadKeys, len(keys)))
	}
	if err := c.interrupted(ctx); err != nil {
		return nil, during("read", err)
	}
	entries := make(map[string]Entry, keysOfOneRead(keys))
	for len(keys) > 0 {
		values, err := c.readAtOneMoment(ctx, keys[:keysOfOneRead(keys)], omitValues)
		if err != nil {
			return nil, err
		}
		for i, value := range values {
			if !value.Found {
				continue
			}
			entries[keys[i]] = newEntry(keys[i], value)
			if err := c.checkParts(entries[keys[i]], omitValues); err != nil {
				return nil, during("read", err)
			}
		}
		keys = keys[len(values):]
	}
	return entries, nil
}

// keysOfOneRead returns how many of the first keys fit into one read. That is at least one.
func keysOfOneRead(keys []string) int {
	size := 0
	for i, key := range keys {
		if size += len(key); i == mostReadKeys || i > 0 && size > mostReadKeyBytes {
			return i
		}
	}
	return len(keys)
}

// readAtOneMoment joins the pieces of one read, and starts again if their snapshot is lost.
func (c *Client) readAtOneMoment(ctx context.Context, keys []string, omitValues bool) (
	values []*pb.GetResponse, _ error) {
	restarts := restartBudget{client: c}
	var snapshot []byte
	for len(values) < len(keys) {
		piece, err := c.read(ctx, keys[len(values):], &pb.ReadRequest{OmitValues: omitValues,
			AcceptsParts: true, AcceptsPieces: true, Snapshot: snapshot})
		switch {
		case err == nil:
			values, snapshot = append(values, piece.Values...), piece.Snapshot
		case isLost(err) && restarts.awaitRestart(ctx):
			values, snapshot = nil, nil
		default:
			return nil, err
		}
	}
	return values, nil
}

// needsLevel11 says whether a read was refused for its size, which only a cluster below that
// feature level does. The level of a connection's Ping cannot tell, because it may have risen.
func needsLevel11(err error) bool {
	isTooMany := hasReason(err, ReasonBadRequest) &&
		as[*RefusedError](err).Metadata["field"] == "keys"
	return isTooMany || hasReason(err, ReasonValueTooLarge, ReasonNodeTooOld)
}
