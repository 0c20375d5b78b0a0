// A tour of kvd from Go: values that are bytes, a condition, a count that stays exact whatever
// breaks, a refusal, and a pipeline.
//
//	../run go 127.0.0.1:7400,127.0.0.1:7410
//
// generates the package tour/kvd/v1 from the proto files, and runs this.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"

	kvd "tour/kvd/v1"
)

// The write may or may not have been applied.
var errOutcomeUnknown = errors.New("outcome unknown")

// Of every channel; proto/README.md says why.
var options = []grpc.DialOption{
	grpc.WithInsecure(),
	grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"round_robin": {}}]}`),
	grpc.WithNoProxy(),
	grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(5 << 20)),
	grpc.WithKeepaliveParams(keepalive.ClientParameters{
		Time: 10 * time.Second, Timeout: 5 * time.Second}),
	grpc.WithConnectParams(grpc.ConnectParams{
		Backoff: backoff.Config{
			BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
		MinConnectTimeout: 5 * time.Second,
	}),
}

// refusalOf is what a node says about a call that failed; nil if no node said anything.
func refusalOf(err error) *errdetails.ErrorInfo {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return info
		}
	}
	return nil
}

// passes says whether a refusal does. Nothing was applied, so that anything may be sent again.
func passes(info *errdetails.ErrorInfo) bool {
	switch info.GetReason() {
	case "NO_MAJORITY", "NODE_DRAINING", "NODE_JOINING", "NOT_OWNER", "OVERLOADED":
		return true
	}
	return false
}

// isLost says whether a call may have been carried out although it failed.
func isLost(err error, info *errdetails.ErrorInfo) bool {
	if info != nil {
		return info.Reason == "OUTCOME_UNKNOWN"
	}
	code := status.Code(err)
	return code == codes.Unavailable || code == codes.DeadlineExceeded
}

// A client calls any of its endpoints, and another one if that fails. For one goroutine.
type client struct {
	kvd.KVClient
	cluster              kvd.ClusterClient
	number, writes, base uint64
	baseUntil            time.Time
}

func dial(endpoints string) (*client, error) {
	var state resolver.State
	for _, endpoint := range strings.Split(endpoints, ",") {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: endpoint})
	}
	nodes := manual.NewBuilderWithScheme("kvd")
	nodes.InitialState(state)
	conn, err := grpc.Dial("kvd:///", append(options, grpc.WithResolvers(nodes))...)
	if err != nil {
		return nil, err
	}
	var number [8]byte
	if _, err := rand.Read(number[:]); err != nil {
		return nil, err
	}
	return &client{KVClient: kvd.NewKVClient(conn), cluster: kvd.NewClusterClient(conn),
		number: binary.BigEndian.Uint64(number[:])}, nil
}

// once names a write, so that it is applied at most once however often it is sent.
func (c *client) once(ctx context.Context) (*kvd.RequestId, error) {
	if time.Now().After(c.baseUntil) {
		err := retry(ctx, nil, func(ctx context.Context) error {
			answer, err := c.cluster.Ping(ctx, &kvd.PingRequest{})
			c.base = answer.GetBase()
			return err
		})
		if err != nil {
			return nil, err
		}
		c.baseUntil = time.Now().Add(10 * time.Second)
	}
	c.writes++ // All before it are answered, or given up.
	return &kvd.RequestId{Client: c.number, Sequence: c.writes, DoneBelow: c.writes, Base: c.base}, nil
}

// retry repeats a call until a node has answered it, or ctx is done. Writes need the id they carry;
// for reads it is nil.
func retry(ctx context.Context, id *kvd.RequestId, call func(context.Context) error) error {
	lost := false // Whether an earlier sending may have been applied.
	for {
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := call(attempt)
		cancel()
		if err == nil {
			return nil
		}
		info := refusalOf(err)
		if info.GetReason() == "BASE_TOO_OLD" && !lost {
			if id.Base, err = strconv.ParseUint(info.Metadata["base"], 10, 64); err != nil {
				return err
			}
			continue
		}
		unanswered := isLost(err, info)
		lost = lost || unanswered
		if !(unanswered || passes(info)) || ctx.Err() != nil {
			if lost && id != nil {
				return fmt.Errorf("%w: %v", errOutcomeUnknown, err)
			}
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (c *client) put(ctx context.Context, request *kvd.PutRequest) (*kvd.PutResponse, error) {
	id, err := c.once(ctx)
	if err != nil {
		return nil, err
	}
	request.RequestId = id
	var answer *kvd.PutResponse
	err = retry(ctx, request.RequestId, func(ctx context.Context) (err error) {
		answer, err = c.Put(ctx, request)
		return err
	})
	return answer, err
}

func (c *client) get(ctx context.Context, key []byte) (*kvd.GetResponse, error) {
	var answer *kvd.GetResponse
	err := retry(ctx, nil, func(ctx context.Context) (err error) {
		answer, err = c.Get(ctx, &kvd.GetRequest{Key: key})
		return err
	})
	return answer, err
}

func (c *client) increment(ctx context.Context, key []byte) (int64, error) {
	id, err := c.once(ctx)
	if err != nil {
		return 0, err
	}
	request := &kvd.IncrementRequest{Key: key, RequestId: id}
	var answer *kvd.IncrementResponse
	err = retry(ctx, request.RequestId, func(ctx context.Context) (err error) {
		answer, err = c.Increment(ctx, request)
		return err
	})
	return answer.GetValue(), err
}

// pipeline does any number of operations on one stream, and returns the answers in the same order.
func (c *client) pipeline(
	ctx context.Context, operations []*kvd.PipelineRequest_Operation,
) ([]*kvd.PipelineResponse_Answer, error) {
	for tag, operation := range operations {
		operation.Tag = uint64(tag)
	}
	stream, err := c.Pipeline(ctx)
	if err != nil {
		return nil, err
	}
	// Up to 1000 in each message. If sending fails, receiving says why.
	_ = stream.Send(&kvd.PipelineRequest{Operations: operations})
	_ = stream.CloseSend()
	answers := make([]*kvd.PipelineResponse_Answer, len(operations))
	for {
		message, err := stream.Recv()
		if err == io.EOF {
			return answers, nil
		}
		if err != nil {
			return nil, err
		}
		for _, answer := range message.Answers { // They come as they are done.
			answers[answer.Tag] = answer
		}
	}
}

func tour(ctx context.Context, c *client) error {
	key, value := []byte("tour/greeting"), []byte("hello\x00world\xff")
	put, err := c.put(ctx, &kvd.PutRequest{Key: key, Value: value})
	if err != nil {
		return err
	}
	fmt.Println("put       version", put.Version)

	got, err := c.get(ctx, key)
	if err != nil {
		return err
	}
	if !got.Found || !bytes.Equal(got.Value, value) { // An absent key is an answer: Found is false.
		return fmt.Errorf("somebody else wrote %q", key)
	}
	fmt.Printf("get       %d bytes, version %d\n", len(got.Value), got.Version)

	// Version 0: only if the key is absent. A condition that does not hold is an answer, too.
	absent := uint64(0)
	again, err := c.put(ctx, &kvd.PutRequest{Key: key, Value: []byte("again"), IfVersion: &absent})
	if err != nil {
		return err
	}
	if !again.Written {
		fmt.Println("put       not written, the key is at version", again.GetActualVersion())
	}

	count, err := c.increment(ctx, []byte("tour/count"))
	if err != nil {
		return err
	}
	fmt.Println("count    ", count)

	if _, err := c.increment(ctx, key); err != nil {
		info := refusalOf(err)
		if info == nil {
			return err
		}
		fmt.Printf("refused   %s, field %s\n", info.Reason, info.Metadata["field"])
	}
	return tourPipeline(ctx, c)
}

func tourPipeline(ctx context.Context, c *client) error {
	var puts, gets []*kvd.PipelineRequest_Operation
	for i := 0; i < 100; i++ {
		key := []byte(fmt.Sprintf("tour/%d", i))
		puts = append(puts, &kvd.PipelineRequest_Operation{
			Request: &kvd.PipelineRequest_Operation_Put{Put: &kvd.PutRequest{Key: key, Value: key}}})
		gets = append(gets, &kvd.PipelineRequest_Operation{
			Request: &kvd.PipelineRequest_Operation_Get{Get: &kvd.GetRequest{Key: key}}})
	}
	written, read := 0, 0
	answers, err := c.pipeline(ctx, puts)
	if err != nil {
		return err
	}
	for _, answer := range answers {
		if answer.GetPut() != nil { // Else: GetRefusal().
			written++
		}
	}
	if answers, err = c.pipeline(ctx, gets); err != nil {
		return err
	}
	for i, answer := range answers {
		if bytes.Equal(answer.GetGet().GetValue(), gets[i].GetGet().Key) {
			read++
		}
	}
	fmt.Printf("pipeline  %d written, %d read\n", written, read)
	return nil
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: tour HOST:PORT[,HOST:PORT..], for example 127.0.0.1:7400")
	}
	c, err := dial(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := tour(ctx, c); err != nil {
		log.Fatal(err)
	}
}
