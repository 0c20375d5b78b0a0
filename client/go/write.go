package kvd

import (
	"cmp"
	"context"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// Put sets a key, and returns its new version. Without an expiry option the key does not expire,
// even if it had an expiry time.
func (c *Client) Put(ctx context.Context, key string, value []byte, options ...WriteOption) (
	version uint64, err error) {
	result, err := c.write(ctx, "put", putWithoutCopy(key, value, options))
	return result.GetVersion(), err
}

// Delete removes a key, and returns the version of the deletion. That is 0 if the key was absent.
func (c *Client) Delete(ctx context.Context, key string, options ...WriteOption) (
	version uint64, err error) {
	result, err := c.write(ctx, "delete", Delete(key, options...))
	return result.GetVersion(), err
}

// Increment adds to a value that is a decimal number, and returns the sum. An absent key counts as
// 0. Without an expiry option the key keeps its expiry time.
func (c *Client) Increment(ctx context.Context, key string, by int64, options ...WriteOption) (
	sum int64, err error) {
	result, err := c.write(ctx, "increment", Increment(key, by, options...))
	return result.GetSum(), err
}

// Touch gives a key the expiry time of its options, or none, and returns its new version. It fails
// with [ErrNotFound] if the key is absent.
func (c *Client) Touch(ctx context.Context, key string, options ...WriteOption) (
	version uint64, err error) {
	result, err := c.write(ctx, "touch", Touch(key, options...))
	if err == nil && !result.Written {
		return 0, ErrNotFound
	}
	return result.GetVersion(), err
}

func (c *Client) write(ctx context.Context, name string, item Item) (*pb.WriteResponse, error) {
	op, err := newWrite(name, item)
	if err := cmp.Or(item.check(), err); err != nil {
		return nil, op.failed(err)
	}
	op.request = item.request(op.id)
	answer, err := c.run(ctx, op)
	if err != nil {
		return nil, err
	}
	result := writeResult(answer)
	if result.ActualVersion != nil {
		return nil, &ConditionError{item.key, *result.ActualVersion}
	}
	return result, nil
}

// newWrite returns an operation that still lacks its request.
func newWrite(name string, item Item) (op operation, err error) {
	op = operation{name: name, key: item.key, id: &pb.RequestId{}, isRepeat: item.requestID != nil}
	if op.isRepeat {
		op.id, err = parseRequestID(*item.requestID)
	}
	return op, err
}

func (i Item) request(id *pb.RequestId) *request {
	key, w, r := []byte(i.key), i.write, &request{}
	switch {
	case i.isPlain() && w.GetPut() != nil:
		r.Request = &pb.PipelineRequest_Operation_Put{Put: &pb.PutRequest{
			Key: key, Value: w.GetPut().Value, IfVersion: w.IfVersion, RequestId: id}}
	case i.isPlain() && w.GetDelete() != nil:
		r.Request = &pb.PipelineRequest_Operation_Delete{Delete: &pb.DeleteRequest{
			Key: key, IfVersion: w.IfVersion, RequestId: id}}
	case i.isPlain() && w.GetIncrement() != nil && w.IfVersion == nil:
		r.Request = &pb.PipelineRequest_Operation_Increment{Increment: &pb.IncrementRequest{
			Key: key, By: w.GetIncrement().By, RequestId: id}}
	default:
		r.Request = &pb.PipelineRequest_Operation_Write{Write: &pb.WriteRequest{
			Key: key, Write: w, RequestId: id}}
	}
	return r
}

func writeResult(a *answer) *pb.WriteResponse {
	if r := a.GetPut(); r != nil {
		return &pb.WriteResponse{Version: r.Version, ActualVersion: r.ActualVersion}
	}
	if r := a.GetDelete(); r != nil {
		return &pb.WriteResponse{Version: r.Version, ActualVersion: r.ActualVersion}
	}
	if r := a.GetIncrement(); r != nil {
		return &pb.WriteResponse{Sum: &r.Value}
	}
	return cmp.Or(a.GetWrite(), &pb.WriteResponse{})
}
