// These tests call one node of `kvd --dev`. Faults of a cluster are the subject of the conformance
// suite in tests/clients.

package kvd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
	"git.example.org/kvd.git/client/go/internal/testnode"
)

const patience = 30 * time.Second

var ctx = context.Background()

func TestMain(m *testing.M) { os.Exit(testnode.RunWithDev(m.Run)) }

// open returns a client, and a prefix with a tag that no other test uses.
func open(t *testing.T, endpoints ...string) (*Client, string) {
	c := must(Open(ctx, Options{Endpoints: endpoints, Timeout: patience}))
	t.Cleanup(func() { c.Close() })
	return c, fmt.Sprintf("{%x}", rand.Uint64())
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func fails(t *testing.T, err, kind error, words string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), words) {
		t.Errorf("got the error %v, want %v with %q", err, kind, words)
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for began := time.Now(); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > patience {
			t.Fatal("not so: ", what)
		}
	}
}

func TestAFailedConditionNamesTheKeyAndItsVersion(t *testing.T) {
	c, key := open(t)
	version := must(c.Put(ctx, key, []byte("v")))
	want := &ConditionError{key, version}
	equal(t, as[*ConditionError](errorOf(c.Put(ctx, key, nil, IfAbsent()))), want)
	equal(t, as[*ConditionError](errorOf(c.Delete(ctx, key, IfValue(nil)))), want)
	equal(t, as[*ConditionError](errorOf(c.Increment(ctx, key, 1, IfVersion(0)))), want)
	equal(t, as[*ConditionError](errorOf(c.Touch(ctx, key, IfEnd(EndSet)))), want)
	items := []Item{Put("elsewhere"+key[1:], nil), Check(key, IfAbsent())}
	equal(t, as[*ConditionError](c.Commit(ctx, items)), want)
}

func TestAnAbsentKeyIsNotFoundButMayBeDeleted(t *testing.T) {
	c, key := open(t)
	equal(t, errorOf(c.Get(ctx, key)), ErrNotFound)
	equal(t, errorOf(c.Touch(ctx, key, TTL(time.Hour))), ErrNotFound)
	equal(t, must(c.Delete(ctx, key)), 0)
}

func TestManyKeysAreReadCountedAndDeleted(t *testing.T) {
	c, prefix := open(t)
	keys := []string{prefix + "absent"}
	for range 3 {
		var items []Item
		for range 700 {
			keys = append(keys, fmt.Sprint(prefix, len(keys)))
			items = append(items, Put(keys[len(keys)-1], []byte("v")))
		}
		must(c.Batch(ctx, items))
	}
	equal(t, len(must(c.GetMany(ctx, keys))), 2100)
	equal(t, must(c.Count(ctx, Range{Prefix: prefix})), 2100)
	scanned := 0
	for entry, err := range c.Scan(ctx, Range{Prefix: prefix}, OmitValues) {
		equal(t, len(must(entry, err).Value), 0)
		if scanned++; scanned == 1500 {
			break
		}
	}
	equal(t, scanned, 1500)
	equal(t, must(c.DeleteMany(ctx, keys)), 2100)
}

func TestConcurrentLargeValuesAreSpreadOverMessages(t *testing.T) {
	c, prefix := open(t)
	var group sync.WaitGroup
	for i := range 12 {
		group.Go(func() {
			equal(t, errorOf(c.Put(ctx, fmt.Sprint(prefix, i), make([]byte, 1<<20))), nil)
		})
	}
	group.Wait()
}

func TestAKeyIsRoutedByThePartitionThatTheNodeNames(t *testing.T) {
	c, _ := open(t)
	ring := &pb.GetRingResponse{KeyTags: true}
	for i := range uint32(256) {
		ring.Nodes = append(ring.Nodes, &pb.RingNode{Name: fmt.Sprint(i)})
		ring.Partitions = append(ring.Partitions, &pb.RingPartition{Owner: i})
	}
	for _, key := range []string{"a", "x{a}{b}", "{}{b}", "{a", "}a{b}", strings.Repeat("k", 999)} {
		get := &pb.PipelineRequest_Operation_Get{Get: &pb.GetRequest{Key: []byte(key)}}
		served := must(c.run(ctx, operation{request: &request{Request: get}})).GetGet().Served
		equal(t, *newRoutes(ring).ownerOf(key), fmt.Sprint(served.Partition))
	}
}

func TestBadArgumentsAreRefusedWithoutAConnection(t *testing.T) {
	c, _ := open(t, testnode.Reserve())
	put := func(options ...WriteOption) error { return errorOf(c.Put(ctx, "k", nil, options...)) }
	for words, err := range map[string]error{
		"the key is empty":       errorOf(c.GetMany(ctx, []string{"k", ""})),
		"the TTL is 0 ms":        put(TTL(30)),
		"a TTL is 1 ms":          errorOf(c.Lock(ctx, "k", LockTTL(0))),
		"an end is a positive":   put(ExpiresAt(time.Time{})),
		"two expiry times":       put(TTL(time.Hour), KeepTTL()),
		"only a touch":           put(IfEnd(EndSet)),
		`"" is not a request id`: put(WithRequestID("")),
		"is not a request id":    put(WithRequestID("a:1@2x")),
		"takes no expiry":        errorOf(c.Delete(ctx, "k", TTL(time.Hour))),
		"cannot keep the end":    errorOf(c.Touch(ctx, "k", KeepTTL())),
		"has no condition":       c.Commit(ctx, []Item{Check("k")}),
		"of the transaction":     c.Commit(ctx, []Item{{}}),
		"give it to an item":     c.Commit(ctx, []Item{Delete("k")}, IfExists()),
		"the batch is empty":     errorOf(c.Batch(ctx, nil)),
		"the prefix is empty":    errorOf(c.DeletePrefix(ctx, "")),
		"limit is not positive":  errorOf(c.Count(ctx, Range{}, Limit(0))),
		"read option is Atomic":  errorOf(c.DeletePrefix(ctx, "k", Limit(1))),
		"cannot be atomic":       errorOf(c.Count(ctx, Range{}, Stale, Atomic(true))),
		"a stale read cannot":    errorOf(c.GetMany(ctx, []string{"k"}, Atomic(true), Stale)),
		"Error of Transact":      errorOf(c.Settle(ctx, nil)),
		"upside down":            errorOf(c.Count(ctx, Range{Start: "b", End: "a"})),
		"get the key instead": c.Transact(ctx, func(tx *Tx) error {
			tx.Put("k", nil, IfAbsent())
			return nil
		}),
	} {
		fails(t, err, ErrInvalid, words)
	}
	fails(t, put(), ErrUnreachable, "connection refused")
}

func TestAWriteThatIsCancelledBeforehandHasAKnownOutcome(t *testing.T) {
	c, key := open(t)
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	err := errorOf(c.Put(cancelled, key, nil))
	fails(t, err, context.Canceled, key)
	equal(t, as[*UnknownOutcomeError](err), nil)
}

func TestAnErrorOfATransactionFunctionDropsItsWrites(t *testing.T) {
	c, key := open(t)
	own := &ConditionError{Key: "not a conflict"}
	equal[error](t, c.Transact(ctx, func(tx *Tx) error {
		tx.Put(key, []byte("v"))
		equal(t, must(tx.Get(key)), []byte("v"))
		return own
	}), own)
	equal(t, errorOf(c.Get(ctx, key)), ErrNotFound)
}

func TestATransactionThatOnlyReadsRunsAgainIfItSawTwoMoments(t *testing.T) {
	c, prefix := open(t)
	runs := 0
	equal(t, c.Transact(ctx, func(tx *Tx) error {
		must(tx.GetMany([]string{prefix + "a"}))
		if runs++; runs == 1 {
			must(c.Put(ctx, prefix+"a", nil))
		}
		return errorOf(tx.GetMany([]string{prefix + "b"}))
	}), nil)
	equal(t, runs, 2)
}

func TestAWaitForALockEndsWithItsContext(t *testing.T) {
	c, key := open(t)
	lock := must(c.TryLock(ctx, key, LockTTL(time.Hour)))
	fails(t, errorOf(c.TryLock(ctx, key)), ErrLockHeld, key)
	eventually(t, "a short wait finds the holder", func() bool {
		short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		err := errorOf(c.Lock(short, key))
		fails(t, err, context.DeadlineExceeded, key)
		return errors.Is(err, ErrLockHeld)
	})
	equal(t, lock.Unlock(lock.Context()), nil)
	equal(t, lock.Context().Err(), context.Canceled)
	equal(t, lock.Unlock(ctx), nil)
	equal(t, errorOf(c.Get(ctx, key)), ErrNotFound)
}

func TestALockLooksAtTheClockWhenItIsAsked(t *testing.T) {
	c, key := open(t)
	lock := must(c.TryLock(ctx, key, LockTTL(time.Hour)))
	lock.mu.Lock()
	lock.sentAt -= 55 * time.Minute // As after a suspend, which no timer notices.
	lock.mu.Unlock()
	equal(t, lock.Context().Err(), context.Canceled)
	fails(t, lock.Unlock(ctx), ErrLockLost, "not renewed in time")
}

func TestAMirrorDoesNotOpenDuringAnOutage(t *testing.T) {
	t.Parallel()
	c := must(Open(ctx, Options{Endpoints: []string{testnode.Reserve()}, Timeout: time.Second}))
	defer c.Close()
	fails(t, errorOf(c.Mirror(ctx, "p", MirrorOptions{})), ErrUnreachable, "connection refused")
}

func TestAMirrorWaitsForTheClusterUntilTheDeadlineOfItsContext(t *testing.T) {
	t.Parallel()
	c := must(Open(ctx, Options{Endpoints: []string{testnode.Reserve()}, Timeout: time.Second}))
	defer c.Close()
	longer, cancel := context.WithTimeout(ctx, 2500*time.Millisecond)
	defer cancel()
	fails(t, errorOf(c.Mirror(longer, "p", MirrorOptions{})), context.DeadlineExceeded, `"p"`)
}

// relay passes connections on to the node. fallSilent lets the present ones lose all answers.
func relay(t *testing.T) (address string, fallSilent func()) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { listener.Close() })
	toNode := make(chan net.Conn, 1000)
	go func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			far := must(net.Dial("tcp", os.Getenv("KVCTL_ENDPOINTS")))
			toNode <- far
			go func() { io.Copy(far, near); far.Close(); near.Close() }()
			go io.Copy(near, far)
		}
	}()
	return listener.Addr().String(), func() {
		for len(toNode) > 0 {
			(<-toNode).SetReadDeadline(time.Now())
		}
	}
}

func TestCallsWithShortDeadlinesLeaveASilentNode(t *testing.T) {
	address, fallSilent := relay(t)
	c, key := open(t, address)
	must(c.Put(ctx, key, nil))
	get := func() error {
		short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		defer cancel()
		return errorOf(c.Get(short, key))
	}
	fallSilent()
	began := time.Now()
	eventually(t, "a get fails", func() bool { return get() != nil })
	eventually(t, "a get is answered", func() bool { return get() == nil })
	if took := time.Since(began); took > 10*time.Second {
		t.Errorf("it took %v, as long as gRPC's keepalive", took)
	}
}

func TestWritesWithShortDeadlinesLeaveASilentNodeThatOwesThemABase(t *testing.T) {
	t.Parallel()
	address, fallSilent := relay(t)
	c, key := open(t, address)
	must(c.Put(ctx, key, nil))
	fallSilent()
	c.calls.current.Load().issued.Store(nil)
	began := time.Now()
	eventually(t, "a put is answered", func() bool {
		short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		defer cancel()
		return errorOf(c.Put(short, key, nil)) == nil
	})
	if took := time.Since(began); took > 10*time.Second {
		t.Errorf("it took %v, as long as gRPC's keepalive", took)
	}
}

func TestOnlyAnAnswerThatNeededAMajorityEndsTheAvoidingOfANode(t *testing.T) {
	c, key := open(t)
	must(c.Put(ctx, key, nil))
	at := c.calls.current.Load()
	at.avoid()
	at.learnMembers(ctx, c.nodes)
	must(c.Get(ctx, key, Stale))
	equal(t, at.isAvoided(), true)
	must(c.Get(ctx, key))
	equal(t, at.isAvoided(), false)
}

func TestCloseEndsEverythingAndLeavesNoGoroutine(t *testing.T) {
	c, key := open(t)
	lock := must(c.TryLock(ctx, key, LockTTL(time.Hour)))
	mirror := must(c.Mirror(ctx, key, MirrorOptions{}))
	session := must(c.Session(time.Hour, SessionOptions{}))
	snapshot := must(c.Snapshot(ctx, Range{Prefix: key}))
	equal(t, session.Put(ctx, key+"s", nil), nil)
	var last error
	for _, last = range c.Watch(ctx, WatchOptions{Key: key}) {
		c.Close()
	}
	fails(t, last, ErrClosed, "watch")
	fails(t, errorOf(c.Get(ctx, key)), ErrClosed, "get")
	fails(t, session.Put(ctx, key, nil), ErrClosed, "session")
	equal(t, snapshot.Close(), nil)
	<-lock.Context().Done()
	fails(t, context.Cause(lock.Context()), ErrLockLost, "the client is closed")
	equal(t, mirror.All()[key].Version, lock.Token())
	eventually(t, "no goroutine of a client runs", func() bool {
		stacks := make([]byte, 1<<20)
		text := string(stacks[:runtime.Stack(stacks, true)])
		return !strings.Contains(text, "client/go.(*") && !strings.Contains(text, "grpc")
	})
}

func TestAnItemKeepsTheBytesThatItWasGiven(t *testing.T) {
	c, key := open(t)
	buffer := []byte("a")
	item, condition := Put(key, buffer), IfValue(buffer)
	buffer[0] = 'b'
	must(c.Batch(ctx, []Item{item}))
	equal(t, string(must(c.Get(ctx, key)).Value), "a")
	equal(t, errorOf(c.Delete(ctx, key, condition)), nil)
}

func TestAnAtomicReadTakesNoKeyAndAKeyTwice(t *testing.T) {
	c, key := open(t)
	must(c.Put(ctx, key, nil))
	equal(t, len(must(c.Read(ctx, nil))), 0)
	equal(t, len(must(c.Read(ctx, []string{key, key}))), 1)
}

func TestTheHookSeesEachAttemptWithoutItsKeyAndChangesNothing(t *testing.T) {
	captureLog(t)
	var isUp atomic.Bool
	c := openFake(t, func(*request) *answer {
		if isUp.Load() {
			return answerCommit(true)
		}
		return refuse(ReasonNoMajority, "secret")
	})
	var attempts []Attempt
	c.onAttempt = func(_ context.Context, attempt Attempt) {
		attempts = append(attempts, attempt)
		if hasReason(attempt.Err, ReasonNoMajority) {
			isUp.Store(true)
		}
		panic("in the hook")
	}
	equal(t, c.Commit(ctx, []Item{Delete("secret")}), nil)
	for i, attempt := range attempts {
		equal(t, []any{attempt.Operation, attempt.Number, attempt.Err == nil},
			[]any{"transact", i + 1, i == len(attempts)-1})
	}
	equal(t, strings.Contains(fmt.Sprint(attempts), "secret"), false)
}

func TestWaitReadyEndsWithItsLastObstacle(t *testing.T) {
	t.Parallel()
	c, _ := open(t, testnode.Reserve())
	short, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	err := c.WaitReady(short)
	fails(t, err, context.DeadlineExceeded, "the wait is over")
	fails(t, err, ErrUnreachable, "no endpoint answered")
}

func TestANameMayTakeLongerToResolveThanAHandshake(t *testing.T) {
	t.Parallel()
	c, key := open(t)
	c.nodes.lookUp = func(ctx context.Context, host string) ([]string, error) {
		c.sleep(ctx, firstHandshakeLimit+100*time.Millisecond)
		equal(t, ctx.Err(), nil)
		return []string{host}, nil
	}
	equal(t, errorOf(c.Get(ctx, key)), ErrNotFound)
}
