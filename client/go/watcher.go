package kvd

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	progress          = time.Second
	leastSilence      = 3 * progress
	longestSilence    = 16 * leastSilence
	firstWatchPause   = 50 * time.Millisecond
	longestWatchPause = time.Second
	steadyAfter       = 5 * time.Second // A stream that lasts so long ends an outage.
	watchesPerPool    = 1000            // A connection carries 1024 calls at a time.
)

// A watcher carries a watch from node to node. It reads only while its caller waits, so gRPC's flow
// control holds back what a slow caller has not taken.
type watcher struct {
	client   *Client
	pool     *pool
	request  *pb.WatchRequest
	onOutage func(error)
	onBreak  func() // If it is set, it is called whenever the watch fails.
	merges   bool   // A large update keeps only the last event of each key.

	stopLearning func()

	at       *connection // Nil between streams.
	stream   grpc.ClientStream
	hangUp   context.CancelFunc
	calledAt time.Time

	passedOver     []node
	silence, pause time.Duration
}

func newWatcher(c *Client, request *pb.WatchRequest, merges bool, onOutage func(error)) *watcher {
	w := &watcher{client: c, request: request, merges: merges, onOutage: onOutage,
		silence: leastSilence, pause: firstWatchPause}
	c.mu.Lock()
	defer c.mu.Unlock()
	for pool, watches := range c.watches {
		if watches < watchesPerPool {
			w.pool = pool
		}
	}
	if w.pool == nil {
		w.pool = newPool(c.life, c.nodes)
	}
	c.watches[w.pool]++
	w.stopLearning = w.pool.keepLearning()
	return w
}

func (w *watcher) close() {
	w.endStream()
	w.stopLearning()
	w.client.mu.Lock()
	defer w.client.mu.Unlock()
	w.client.watches[w.pool]--
}

func (w *watcher) endStream() {
	if w.at != nil {
		w.hangUp()
		w.at = nil
	}
}

func (w *watcher) next(ctx context.Context) (Update, error) {
	var cause error
	for reportedAt := time.Now(); w.client.interrupted(ctx) == nil; {
		update, err := w.receive(ctx)
		if err == nil {
			for _, event := range update.Events {
				if err := w.client.checkParts(event.Entry, w.request.OmitValues); err != nil {
					return Update{}, err
				}
			}
			w.onUpdate(update)
			return update, nil
		}
		if w.client.interrupted(ctx) != nil {
			break
		}
		if w.onBreak != nil {
			w.onBreak()
		}
		if !w.mayPass(err) {
			return Update{}, err
		}
		isNews := w.at != nil || len(w.passedOver) == 0
		if isNews && (as[*RefusedError](err) != nil || as[*RefusedError](cause) == nil) {
			cause = err
		}
		w.onFailure(ctx)
		if cause != nil && time.Since(reportedAt) >= max(w.client.timeout, progress) {
			w.onOutage(cause)
			cause, reportedAt = nil, time.Now()
		}
	}
	return Update{}, w.client.interrupted(ctx)
}

// mayPass says whether another node, or the same one later, may serve the watch. A node that dies
// during a handshake looks like one that refuses the certificate.
func (w *watcher) mayPass(err error) bool {
	return isOutage(err) || hasReason(err, ReasonDataDamaged) ||
		w.at == nil && w.client.nodes.reached.Load() &&
			!hasReason(err, ReasonWrongCluster, ReasonNodeTooOld)
}

func (w *watcher) onUpdate(update Update) {
	w.request.Resume = bytes.Clone(update.Resume)
	w.silence = leastSilence
	if update.CaughtUp || time.Since(w.calledAt) >= steadyAfter {
		w.passedOver, w.pause = nil, firstWatchPause
	}
}

func (w *watcher) onFailure(ctx context.Context) {
	if w.at != nil {
		w.passedOver = append(w.passedOver, w.at.node)
		w.endStream()
		return
	}
	w.client.sleep(ctx, jitter(w.pause))
	w.passedOver, w.pause = nil, min(2*w.pause, longestWatchPause)
}

// receive returns the next update of the current stream, or of a new one.
func (w *watcher) receive(ctx context.Context) (update Update, err error) {
	if w.at == nil {
		if w.at, err = w.pool.connect(ctx, time.Now().Add(century), w.passedOver); err != nil {
			return Update{}, err
		}
		w.stream, w.calledAt = nil, time.Now()
		ctx, w.hangUp = context.WithCancel(ctx)
	}
	at := w.at
	watchdog := time.AfterFunc(w.silence, func() { at.close(silence(at.address)) })
	defer watchdog.Stop()
	if w.stream == nil {
		err = w.call(ctx)
	}
	var open openUpdate
	for err == nil {
		response := &pb.WatchResponse{}
		if err = w.stream.RecvMsg(response); err != nil {
			break
		}
		open.events = slices.Grow(open.events, len(response.Events))
		for _, event := range response.Events {
			open.add(newEvent(event))
		}
		if !response.More {
			update.Events = open.events
			update.Resume, update.CaughtUp = response.Resume, response.CaughtUp
			update.AsOf, update.Times = unixTime(response.AsOfMs), newTimes(response.TimesMs)
			return update, nil
		}
		if w.merges {
			open.mergeIfLarge()
		}
		watchdog.Reset(w.silence)
	}
	if errors.Is(context.Cause(at.life), errSilent) {
		w.silence = min(2*w.silence, longestSilence) // A slow link looks like silence too.
		return Update{}, silence(at.address)
	}
	return Update{}, translate(status.Convert(err), at.address)
}

func (w *watcher) call(ctx context.Context) (err error) {
	w.stream, err = w.at.grpc.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true},
		"/kvd.v1.KV/Watch")
	if err != nil {
		return err
	}
	return w.stream.SendMsg(w.request)
}
