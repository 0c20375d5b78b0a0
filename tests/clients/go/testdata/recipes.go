// Calls each recipe of client/go/README.md, with which it is compiled.

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	_ "example/kvd/v1" // A user's own stubs must not clash with those of the client.
	kvd "git.example.org/kvd.git/client/go"
)

func expect(want string, got ...any) {
	if text := fmt.Sprintln(got...); text != want+"\n" {
		log.Panicf("got %q, want %q", text, want)
	}
}

func must[T any](value T, err error) T {
	expect("<nil>", err)
	return value
}

func said[T any](value T, err error) string { return fmt.Sprint(must(value, err)) }

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := must(kvd.Open(ctx, kvd.Options{}))
	expect("<nil>", c.WaitReady(ctx))
	single(ctx, c)
	locks(ctx, c)
	several(ctx, c)
	outbox(ctx, c)
	history(ctx, c)
	clicks(ctx, c)
	traced(ctx)
}

func traced(ctx context.Context) {
	spans := tracetest.NewSpanRecorder()
	tracer := trace.NewTracerProvider(trace.WithSpanProcessor(spans)).Tracer("test")
	ctx, parent := tracer.Start(ctx, "parent")
	must(must(OpenTraced(ctx, tracer)).Put(ctx, "traced", nil))
	span := spans.Ended()[0]
	expect("kvd put true", span.Name(), span.Parent().Equal(parent.SpanContext()))
}

// outbox lets two consumers with one cursor count the same events. Neither may count one again.
func outbox(ctx context.Context, c *kvd.Client) {
	consuming, stop := context.WithCancel(ctx)
	var consumers sync.WaitGroup
	expect("<nil>", Ship(ctx, c, "1"))
	for range 2 {
		consumers.Go(func() {
			err := Consume(consuming, c, "{shipments}/events", "billing/position",
				func(tx *kvd.Tx, event kvd.LogEvent) error {
					tx.Increment("billing/order/"+string(event.Value), 1)
					return nil
				})
			expect("true", errors.Is(err, context.Canceled))
		})
	}
	expect("<nil> <nil>", Ship(ctx, c, "2"), Ship(ctx, c, "3"))
	for update, err := range c.Watch(ctx, kvd.WatchOptions{Key: "billing/position"}) {
		isLast := func(event kvd.Event) bool { return string(event.Value) == "3" }
		if slices.ContainsFunc(must(update, err).Events, isLast) {
			break
		}
	}
	stop()
	consumers.Wait()
	for _, order := range []string{"1", "2", "3"} {
		expect("1", string(must(c.Get(ctx, "billing/order/"+order)).Value))
	}
}

func history(ctx context.Context, c *kvd.Client) {
	expect("<nil> <nil>", Revise(ctx, c, "page", []byte{}), Revise(ctx, c, "page", []byte("b")))
	expect("<nil>", RollBack(ctx, c, "page", 2))
	expect("0", len(must(c.Get(ctx, "page")).Value))
	expect("<nil> []", RollBack(ctx, c, "page", 1), said(Keys(ctx, c, "page")))
	expect("page has no change 5", RollBack(ctx, c, "page", 5))
	expect("4", string(must(c.Get(ctx, HistoryOf("page"))).Value))
}

func clicks(ctx context.Context, c *kvd.Client) {
	for _, user := range []string{"ann", "bob", "ann"} {
		must(RecordClick(ctx, c, user, []byte(user)))
	}
	var logs []string
	for number := range uint32(clickLogs) {
		users := ""
		for event, err := range c.Events(ctx, ClickLog(number)) {
			users += string(must(event, err).Value)
		}
		if users != "" {
			logs = append(logs, users)
		}
	}
	slices.Sort(logs)
	expect("[annann bob]", logs)
}

func single(ctx context.Context, c *kvd.Client) {
	expect("a", string(Cached(ctx, c, "cached", func() []byte { return []byte("a") })))
	expect("a", string(Cached(ctx, c, "cached", nil)))

	expect("<nil>", LogIn(ctx, c, "7", "first"))
	expect("true", errors.Is(LogIn(ctx, c, "7", "second"), kvd.ErrConditionFailed))
	expect("first", said(UserOf(ctx, c, "7")))

	expect("1 2", said(CountOne(ctx, c, "count")), said(CountOne(ctx, c, "count")))
	expect("true false", said(IsAllowed(ctx, c, "u", 1)), said(IsAllowed(ctx, c, "u", 1)))

	grow := func(old []byte) []byte { return append(old, 'x') }
	expect("<nil> <nil>", Update(ctx, c, "text", grow), Update(ctx, c, "text", grow))
	expect("xx", string(must(c.Get(ctx, "text")).Value))
}

func locks(ctx context.Context, c *kvd.Client) {
	err := RunAlone(ctx, c, "lock", func(ctx context.Context, _ uint64) error {
		return RunAlone(ctx, c, "lock", nil)
	})
	expect("true", errors.Is(err, kvd.ErrLockHeld))

	lock := must(c.Lock(ctx, "lock"))
	expect("<nil> <nil>", Publish(ctx, c, lock, nil), lock.Unlock(ctx))
	expect("true", errors.Is(Publish(ctx, c, lock, nil), kvd.ErrConditionFailed))

	leader := ""
	expect("<nil>", Serve(ctx, c, "host:80", func(ctx context.Context, _ uint64) {
		leader, _ = LeaderOf(must(c.Mirror(ctx, "services/", kvd.MirrorOptions{})))
		expect("[services/http/host:80]", said(Keys(ctx, c, "services/http/")))
	}))
	expect("host:80 []", leader, said(Keys(ctx, c, "services/")))
}

func several(ctx context.Context, c *kvd.Client) {
	changed := make(chan string, 1)
	must(FollowDatabase(ctx, c, func(user, host []byte) {
		changed <- fmt.Sprintf("%s@%s", user, host)
	}))
	expect("<nil>", c.Commit(ctx, []kvd.Item{
		kvd.Put("settings/user", []byte("app")), kvd.Put("settings/host", []byte("db"))}))
	expect("app@db", <-changed)

	expect("<nil> sold out", TakeSeat(ctx, c, "a", 1), TakeSeat(ctx, c, "b", 1))

	must(c.Put(ctx, "bank/a", []byte("100")))
	expect("<nil>", Transfer(ctx, c, "bank/a", "bank/b", 70))
	expect("bank/a cannot pay 70 to bank/b", Transfer(ctx, c, "bank/a", "bank/b", 70))
	expect("[bank/a bank/b]", said(Keys(ctx, c, "bank/")))

	expect("true true", said(Order(ctx, c, "1")), said(Order(ctx, c, "2")))
	expect("2", string(must(c.Get(ctx, "open-orders")).Value))
	expect("orders/2", must(LastOrders(ctx, c, nil)).Entries[0].Key)
	orders, counters, err := CountBoth(ctx, c, kvd.Range{Prefix: "orders/"},
		kvd.Range{Prefix: "open-orders"})
	expect("2 1 <nil>", orders, counters, err)

	following, stop := context.WithCancel(ctx)
	defer stop()
	err = Follow(following, c, "bank/b", func(event kvd.Event) {
		expect("put 70", event.Kind, string(event.Value))
		stop()
	})
	expect("true", errors.Is(err, context.Canceled))
}
