package kvd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	firstHandshakeLimit = time.Second
	lastHandshakeLimit  = 4 * time.Second
	baseGoodFor         = 10 * time.Second
	lowestLevel         = 10
	windowBytes         = 4 << 20
	mostReceivedBytes   = 32 << 20
)

// The kinds of failures to connect.
var (
	errSlow        = errors.New("no handshake yet")
	errHungUp      = errors.New("closed during the handshake")
	errCertificate = errors.New("client certificate refused")
	errTLSMismatch = errors.New("the TLS options do not fit the node")
)

// A connection is one TCP connection to a node. It is never mended, but replaced, which reads the
// TLS files and resolves the name again, and lets a balancer choose another target.
type connection struct {
	node
	nodes          *nodes // Set by connect.
	life           context.Context
	close          context.CancelCauseFunc
	dialledAt      time.Time
	number         int // How many connections to the node came before.
	handshakeLimit time.Duration
	window         *sendWindow // Shared by all connections to the node.
	wasAsked       atomic.Bool // The node has asked for a client certificate.
	isSealed       atomic.Bool // gRPC must not reconnect, which may reach another cluster.
	isSpare        bool        // No call waits for it, so it starts no survey.

	opened   chan struct{} // Closed when the fields below are set.
	ips      []string
	grpc     *grpc.ClientConn
	pong     *pb.PingResponse // Who the node is.
	pipeline *pipeline

	pinging chan struct{} // A lock, for which a call can stop waiting.
	issued  atomic.Pointer[issuedBase]
}

type issuedBase struct {
	base uint64
	at   time.Time
}

// newConnection does not connect yet. previous may be nil.
func newConnection(life context.Context, to node, previous *connection) *connection {
	c := &connection{node: to, dialledAt: time.Now(), handshakeLimit: firstHandshakeLimit,
		opened: make(chan struct{}), pinging: make(chan struct{}, 1), window: newSendWindow()}
	c.life, c.close = context.WithCancelCause(life)
	if previous != nil {
		c.number, c.window = previous.number+1, previous.window
		if errors.Is(context.Cause(previous.life), errSlow) {
			c.handshakeLimit = min(2*previous.handshakeLimit, lastHandshakeLimit)
		}
	}
	return c
}

func (c *connection) connect(nodes *nodes) {
	c.nodes = nodes
	if err := c.open(nodes); err != nil {
		c.close(err)
		err = context.Cause(c.life)
		nodes.failure.Store(&err)
		return
	}
	c.learnMembers(c.life, nodes)
}

func (c *connection) learnMembers(ctx context.Context, nodes *nodes) {
	ring, err := c.ring(ctx)
	// The node may have been in no cluster yet.
	if err == nil && len(c.pong.ClusterId) == 0 {
		err = nodes.guard.admit(c, &pb.PingResponse{ClusterId: ring.ClusterId})
	}
	if err == nil {
		nodes.learn(ring)
	}
}

// name is that of the node. The connection must be opened.
func (c *connection) name() string { return cmp.Or(c.pong.Node, c.address) }

func (c *connection) avoid() { c.nodes.avoided.Store(c.name(), time.Now()) }

// failedAt is zero unless the node is avoided.
func (c *connection) failedAt() time.Time {
	found, _ := c.nodes.avoided.Load(c.name())
	at, _ := found.(time.Time)
	return at
}

func (c *connection) isAvoided() bool { return !c.failedAt().IsZero() }

func (c *connection) isOpened() bool { return isClosed(c.opened) }

func (c *connection) hasEnded() bool {
	return c.life.Err() != nil || c.isOpened() && c.pipeline.isRetired.Load()
}

func (c *connection) isUsable() bool { return c.isOpened() && !c.hasEnded() }

func (c *connection) isTooOld() bool {
	return !c.isOpened() && hasReason(context.Cause(c.life), ReasonNodeTooOld)
}

// await waits for the handshake, for limit at most. The error says why the connection is
// not usable, in case it is not.
func (c *connection) await(ctx context.Context, limit time.Duration) error {
	select {
	case <-c.opened:
	case <-c.life.Done():
	case <-ctx.Done():
	case <-time.After(limit):
	}
	if c.life.Err() != nil && !c.isOpened() {
		return context.Cause(c.life)
	}
	return errorf(errSlow, "%s no answer", c.address)
}

func (c *connection) open(nodes *nodes) error {
	err := c.handshake(nodes)
	if err == nil {
		err = nodes.guard.admit(c, c.pong)
	}
	if err == nil || hasReason(err, ReasonNodeJoining) {
		err = cmp.Or(c.checkLevel(), err)
	}
	if hasReason(err, ReasonNodeJoining, ReasonOverloaded) {
		nodes.reached.Store(true) // Calls wait for such a node.
	}
	if err != nil {
		return err
	}
	if c.pipeline, err = openPipeline(c); err != nil {
		return c.explain(status.Convert(err), nodes.certificates != nil)
	}
	nodes.reached.Store(true)
	close(c.opened)
	return nil
}

// checkLevel refuses a node that may silently ignore options that it does not know.
// tests/clients/rules.md has the rule, under "Refusing an old node".
func (c *connection) checkLevel() error {
	if c.pong.FeatureLevel >= lowestLevel {
		return nil
	}
	message := fmt.Sprintf("%s runs kvd %s at feature level %d, but this client needs level %d; "+
		"upgrade every node to 0.13.0 and finish an upgrade that is held open, or use a client "+
		"of the node's release", c.address, c.pong.Version, c.pong.FeatureLevel, lowestLevel)
	return &RefusedError{Reason: ReasonNodeTooOld, Message: message, Endpoint: c.address}
}

// handshake connects, and asks the node who it is.
func (c *connection) handshake(nodes *nodes) (err error) {
	// The resolver has time limits of its own, and needs seconds to pass a dead name server.
	host, _, _ := net.SplitHostPort(c.address)
	if c.ips, err = nodes.lookUp(c.life, host); err != nil {
		return c.dialFailed(err)
	}
	limit := time.AfterFunc(c.handshakeLimit, func() {
		c.close(errorf(errSlow, "%s no answer", c.address))
	})
	defer limit.Stop()
	c.grpc, err = grpc.NewClient("passthrough:///"+c.address,
		grpc.WithTransportCredentials(c.credentials(nodes.certificates)),
		grpc.WithContextDialer(c.dialTCP), // It also keeps gRPC from using a proxy.
		grpc.WithKeepaliveParams(
			keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		// A fixed window spares the pings by which gRPC would measure the link.
		grpc.WithStaticStreamWindowSize(windowBytes), grpc.WithStaticConnWindowSize(windowBytes),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(mostReceivedBytes)))
	if err != nil {
		return errors.New(c.address + " " + err.Error())
	}
	context.AfterFunc(c.life, func() { c.grpc.Close() })
	c.pong, err = c.ping(c.life)
	c.isSealed.Store(true)
	if err == nil {
		return nil
	}
	refusal := translate(status.Convert(err), c.address)
	if hasReason(refusal, ReasonUnauthenticated, ReasonPermissionDenied, ReasonOverloaded) {
		return refusal
	}
	return c.explain(status.Convert(err), nodes.certificates != nil)
}

func (c *connection) credentials(certificates *certificates) credentials.TransportCredentials {
	if certificates == nil {
		return insecure.NewCredentials()
	}
	config := certificates.current()
	own := append(config.Certificates, tls.Certificate{})[0]
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		c.wasAsked.Store(true)
		return &own, nil
	}
	return credentials.NewTLS(config)
}

// dialTCP begins with another address of the name for each connection, because the first may be
// that of a frozen node. Its failure ends the connection.
func (c *connection) dialTCP(ctx context.Context, _ string) (socket net.Conn, err error) {
	if c.isSealed.Load() {
		c.close(brokeOff(c.address, "the connection was closed"))
		return nil, net.ErrClosed
	}
	_, port, _ := net.SplitHostPort(c.address)
	for i := range c.ips {
		address := net.JoinHostPort(c.ips[(c.number+i)%len(c.ips)], port)
		if socket, err = new(net.Dialer).DialContext(ctx, "tcp", address); err == nil {
			return socket, nil
		}
	}
	c.close(c.dialFailed(err))
	return nil, err
}

func (c *connection) dialFailed(err error) error {
	why := err.Error()
	return errors.New(c.address + why[strings.LastIndex(why, ":")+1:])
}

// explain says why a handshake has failed. gRPC passes on only the text of the cause.
func (c *connection) explain(s *status.Status, usesTLS bool) error {
	says := func(text string) bool { return strings.Contains(s.Message(), text) }
	var kind error
	var why string
	switch {
	case says("this port is for the nodes of the cluster"):
		why = "is the port between nodes; clients have another, as a rule the one below it"
	case s.Code() == codes.Unimplemented, says("HTTP/1.1"), says("frame too large"):
		why = "is not a node of kvd; check the port"
	case says("x509: certificate signed by unknown authority"):
		kind, why = errTLSMismatch, "has a certificate that the CA given (TLS.CAFile) did not sign"
	case says("x509: "):
		_, why, _ = strings.Cut(strings.TrimSuffix(s.Message(), `"`), "x509: ")
		kind, why = errTLSMismatch, "has a certificate that does not fit: "+why
	case says("does not look like a TLS handshake"):
		kind, why = errTLSMismatch, "does not speak TLS; leave out Options.TLS"
	case wasShed(s):
		kind, why = errSlow, "is short of memory"
	case c.wasAsked.Load():
		kind = errCertificate
		why = "wants a client certificate of the cluster's authority that has not expired; " +
			"give one with TLS.CertFile and TLS.KeyFile"
	case usesTLS:
		kind, why = errHungUp, "closed the connection; does it speak TLS?"
	default:
		kind, why = errHungUp, "closed the connection; if it wants TLS, give the CA of the cluster"
	}
	return errorf(cmp.Or(kind, ErrUnreachable), "%s %s", c.address, why)
}

func (c *connection) ping(ctx context.Context) (*pb.PingResponse, error) {
	pong := &pb.PingResponse{}
	err := c.grpc.Invoke(ctx, "/kvd.v1.Cluster/Ping", &pb.PingRequest{}, pong)
	// A node that has not joined its cluster yet will have a base later.
	if err == nil && pong.Base != 0 {
		c.issued.Store(&issuedBase{pong.Base, time.Now()})
	}
	return pong, err
}

func (c *connection) ring(ctx context.Context) (*pb.GetRingResponse, error) {
	ring := &pb.GetRingResponse{}
	err := c.grpc.Invoke(ctx, "/kvd.v1.Cluster/GetRing", &pb.GetRingRequest{}, ring)
	if err != nil {
		return nil, translate(status.Convert(err), c.address)
	}
	return ring, nil
}

func (c *connection) freshBase() (base uint64, ok bool) {
	if issued := c.issued.Load(); issued != nil && time.Since(issued.at) < baseGoodFor {
		return issued.base, true
	}
	return 0, false
}

// base returns the RequestId.base for a new write, or 0 if the node gives none.
func (c *connection) base(ctx context.Context, limit time.Duration, deadline time.Time) (
	uint64, error) {
	if base, ok := c.freshBase(); ok {
		return base, nil
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	select {
	case c.pinging <- struct{}{}:
	case <-ctx.Done():
		return 0, silence(c.address)
	}
	done := make(chan error, 1)
	go func() {
		done <- c.renewBase(limit)
		<-c.pinging
	}()
	select {
	case err := <-done:
		base, _ := c.freshBase()
		return base, err
	case <-ctx.Done():
		return 0, silence(c.address)
	}
}

// renewBase outlasts a write with less time than limit, which could not tell a silent node.
func (c *connection) renewBase(limit time.Duration) error {
	if _, ok := c.freshBase(); ok {
		return nil
	}
	if c.hasEnded() {
		return brokeOff(c.address, "the write was not sent yet")
	}
	ctx, cancel := context.WithTimeout(c.life, limit)
	defer cancel()
	_, err := c.ping(ctx)
	if err == nil {
		return nil
	}
	if err = translate(status.Convert(err), c.address); errors.Is(err, errSilent) {
		c.avoid()
		c.pipeline.retire()
	}
	if !isOutage(err) {
		return nil
	}
	return err
}
