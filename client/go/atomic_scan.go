package kvd

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"time"

	"google.golang.org/protobuf/proto"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	// How many bytes a scan reads from its snapshot before it delivers the first key. A call that
	// returns everything at once has no reason to stop earlier.
	readAheadOfLoop = 4 << 20
	readAheadOfAll  = math.MaxInt

	// After a first page with more keys, reading ahead twice would cost more than a replicated
	// snapshot.
	manyKeys = 1000

	// After a page that has taken this long, the longest one might not arrive within the timeout.
	slowPage      = 500 * time.Millisecond
	slowPageBytes = 1 << 20

	// After a scan that one longest page has completed quickly, the first pages of the client's
	// scans are that long for this time. A repeated scan of such a range then needs no snapshot.
	longFirstPagesFor = time.Minute
)

var errExceedsReadAhead = errors.New("the scan is too long for a snapshot that is not replicated")

// An atomicScan reads a range so that all its pages show one state. tests/clients/rules.md has the
// rules, under "Scanning".
type atomicScan struct {
	client    *Client
	request   *pb.ScanRequest // For the next page.
	cursor    []byte          // Where the call begins.
	limit     int64           // How many keys the call wants.
	readAhead int

	left         int64 // How many keys are still missing.
	isDone       bool  // The page that completes the call has arrived.
	wasPageSlow  bool
	hasDelivered bool
}

// pagesOfCall is like pages, but its pages show one state unless the options say otherwise.
func (c *Client) pagesOfCall(ctx context.Context, scan *pb.ScanRequest, limit int64,
	options []ReadOption, readAhead int) iter.Seq2[*pb.ScanResponse, error] {
	return func(yield func(*pb.ScanResponse, error) bool) {
		mode, err := atomicityOf(options)
		switch {
		case err != nil:
			yield(nil, during("scan", err))
		case mode == notAtomic || scan.Snapshot != nil:
			c.pages(ctx, scan, limit)(yield)
		default:
			s := atomicScan{client: c, request: scan, cursor: scan.After, limit: limit, left: limit,
				readAhead: readAhead}
			s.run(ctx, mode, yield)
		}
	}
}

func (s *atomicScan) run(ctx context.Context, mode ReadOption,
	yield func(*pb.ScanResponse, error) bool) {
	first, err := s.firstPage(ctx)
	switch {
	case err != nil || first.GetAtomic() && s.isDone:
		yield(first, err)
	case !first.GetAtomic() && mode == atomicByDefault: // The cluster is below feature level 11.
		if yield(first, nil) && !s.isDone {
			s.client.pages(ctx, s.request, s.left)(yield)
		}
	default:
		deliver := func(page *pb.ScanResponse) bool { return yield(page, nil) }
		isReplicated := len(first.GetEntries()) > manyKeys && s.readAhead != readAheadOfAll
		if err := s.readFromSnapshots(ctx, isReplicated, deliver); err != nil {
			yield(nil, err)
		}
	}
}

func (s *atomicScan) firstPage(ctx context.Context) (*pb.ScanResponse, error) {
	longUntil := &s.client.longFirstPagesUntil
	if s.request.Atomic = true; uptime() < time.Duration(longUntil.Load()) {
		s.request.MaxBytes = mostScannedBytes
	}
	page, err := s.nextPage(ctx)
	if !s.isDone || s.wasPageSlow {
		longUntil.Store(0)
	}
	s.request.Atomic, s.request.MaxBytes = false, 0
	return page, err
}

// readFromSnapshots starts again in a new snapshot for as long as nothing is delivered.
func (s *atomicScan) readFromSnapshots(ctx context.Context, isReplicated bool,
	deliver func(*pb.ScanResponse) bool) error {
	restarts := restartBudget{client: s.client}
	for ; ; isReplicated = true {
		switch err := s.readFromSnapshot(ctx, isReplicated, deliver); {
		case err == errExceedsReadAhead:
			s.readAhead = 1 // The scan is known to be long, so it delivers from its first key on.
		case !isLost(err):
			return err
		case s.hasDelivered || !restarts.awaitRestart(ctx):
			return fmt.Errorf("%w; the scan cannot go on in the state that it began with; run it "+
				"again, or give kvd.Atomic(false) if its keys need not be of one moment", err)
		}
	}
}

func (s *atomicScan) readFromSnapshot(ctx context.Context, isReplicated bool,
	deliver func(*pb.ScanResponse) bool) error {
	keys := Range{string(s.request.Prefix), string(s.request.Start), string(s.request.End)}
	snapshot, err := s.client.takeSnapshot(ctx, []Range{keys}, isReplicated)
	if err != nil {
		return err
	}
	defer snapshot.release(ctx)
	s.request.Snapshot, s.request.After, s.left, s.isDone = snapshot.token, s.cursor, s.limit, false
	pages, err := s.nextPages(ctx, s.readAhead)
	if err != nil {
		return err
	}
	if s.isDone && len(pages) == 1 && !s.wasPageSlow {
		s.client.longFirstPagesUntil.Store(int64(uptime() + longFirstPagesFor))
	}
	if !s.isDone {
		if !isReplicated {
			return errExceedsReadAhead
		}
		snapshot.keepAlive(ctx)
	}
	s.hasDelivered = true
	for {
		if s.isDone {
			snapshot.release(ctx)
		}
		for _, page := range pages {
			if !deliver(page) {
				return nil
			}
		}
		if s.isDone {
			return nil
		}
		if pages, err = s.nextPages(ctx, 1); err != nil {
			return err
		}
	}
}

// nextPages reads from the snapshot until the call is complete, or the entries have so many bytes.
func (s *atomicScan) nextPages(ctx context.Context, bytes int) (
	pages []*pb.ScanResponse, _ error) {
	for bytes > 0 && !s.isDone {
		if s.request.MaxBytes = mostScannedBytes; s.wasPageSlow {
			s.request.MaxBytes = slowPageBytes
		}
		page, err := s.nextPage(ctx)
		if err != nil {
			return nil, err
		}
		if pages = append(pages, page); len(page.GetEntries()) > 0 {
			bytes -= proto.Size(page)
		}
	}
	return pages, nil
}

func (s *atomicScan) nextPage(ctx context.Context) (*pb.ScanResponse, error) {
	began := time.Now()
	page, err := s.client.page(ctx, s.request, s.left)
	if err != nil {
		return nil, err
	}
	s.wasPageSlow = time.Since(began) > slowPage
	s.request.After, s.left = page.GetNext(), s.left-int64(page.GetCount())
	s.isDone = len(s.request.After) == 0 || s.left <= 0
	return page, nil
}
