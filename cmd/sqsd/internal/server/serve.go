package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/server/ticker"
	"sqsd/node"
)

// Announce prints where the server is and how to try it.
func (v *Server) Announce(w io.Writer) {
	scheme := "http://"
	if v.tls != nil {
		scheme = "https://"
	}
	endpoint := v.cfg.SQS.PublicURL
	if endpoint == "" {
		endpoint = scheme + here(v.listener)
	}
	environment, signing := "", "--no-sign-request"
	if v.cfg.Signed() {
		signing = "--profile NAME"
	}
	if v.cfg.Credentials != "" {
		environment = "AWS_SHARED_CREDENTIALS_FILE=" + v.cfg.Credentials + " "
	}
	operators := ""
	if v.adminPort != nil {
		what := "Health checks"
		if v.console != nil {
			what = "Console, health checks"
		}
		operators = fmt.Sprintf("%s and metrics are at %s%s\n", what, scheme, here(v.adminPort))
	}
	if v.cfg.Signed() && v.users.Nobody() && !v.dir.Joined() { // a node that joins hears of the users later
		dir, _ := filepath.Abs(v.cfg.DataDir)
		operators += fmt.Sprintf(`
Requests must be signed, but no access key exists yet. Create the first one as the user that runs sqsd, or with sudo:

  sqsd user add root --data-dir %[1]s
  sqsd user policy root admin --data-dir %[1]s
  sqsd key create root --data-dir %[1]s
`, dir)
	}
	fmt.Fprintf(w, `sqsd serves the SQS API at %s
%s
  %saws sqs create-queue --queue-name hello --endpoint-url %s --region %s %s

`, endpoint, operators, environment, endpoint, v.cfg.SQS.Region, signing)
}

// here is where programs on this machine reach a listener: the address of one that listens at all addresses leads nowhere.
func here(l net.Listener) string {
	at := l.Addr().(*net.TCPAddr)
	if at.IP.IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", strconv.Itoa(at.Port))
	}
	return at.String()
}

// Serve answers requests until ctx ends, then shuts down gracefully, or until something fails.
func (v *Server) Serve(ctx context.Context) error {
	watching, stop := context.WithCancel(ctx)
	if v.peerPort != nil {
		go v.members.Watch(watching)
		if !v.cfg.Signed() {
			go v.compareAccess(watching)
		}
	}
	if v.dir.Joined() {
		go v.settle(watching)
	}
	if v.peerPort != nil {
		go v.leaveCrowdedDisk(watching)
	}
	go v.members.Place(watching)
	var watched, making sync.WaitGroup
	defer watched.Wait()
	defer stop()
	watched.Go(func() { v.space.Watch(watching, v.disk.Size, v.host.SetSpace) })
	making.Go(func() { v.makeRoom(watching) }) // which may hang when the store has failed
	watched.Go(func() { v.users.WatchUses(watching) })
	if v.console != nil {
		watched.Go(func() { v.console.Watch(watching) })
	}
	served := make(chan error, 3)
	go func() {
		v.makeQueues(watching)
		served <- v.endpoint.Serve(v.listener, v.gate, v.operator)
	}()
	if v.adminPort != nil {
		go func() { served <- v.operator.Serve(v.tls.Listen(v.adminPort)) }()
	}
	if v.socket != nil {
		go func() { served <- v.operator.Serve(v.socket) }()
	}
	select {
	case err := <-v.failed:
		return v.judge(ctx, err)
	case err := <-served:
		return err
	case <-ctx.Done():
	}
	v.logger.Info("shutting down")
	farewell := v.leave()
	v.host.EndPolls()
	v.endpoint.Shutdown(farewell)
	v.operator.Shutdown()
	v.users.Close()
	v.peers.Close()
	v.host.Stop()
	stop()
	watched.Wait()
	making.Wait()
	select {
	case err := <-v.failed:
		return v.advise(err)
	default:
	}
	return errors.Join(v.disk.Close(), v.dir.Close())
}

// makeRoom gives back the space of what was set aside, and that of deleted messages, whenever the disk is nearly full. Most of the time
// goes to other work.
func (v *Server) makeRoom(ctx context.Context) {
	for {
		start := time.Now()
		if v.space.Left() != node.Ample {
			if err := v.dir.Drop(); err != nil {
				v.logger.Warn("cannot delete quarantined data", "error", err)
			}
			if v.disk.Compact(ctx, v.space.Free) != nil {
				return // the node stops, or the store has failed and says so itself
			}
		}
		if !ticker.Wait(ctx, time.Second+(5*time.Since(start)).Round(time.Second)) {
			return
		}
	}
}

const (
	// noticeTimeout is how long load balancers have to notice that a node is about to stop. Three questions fit into it if they
	// ask every five seconds.
	noticeTimeout = 15 * time.Second
	// handOverTimeout is how long a node that stops waits for others to lead its shards: a few round trips and syncs.
	handOverTimeout = 3 * time.Second
	// farewellTime is how long those are still served who come although their balancer has noticed, because they were on their way.
	farewellTime = time.Second
)

// leave lets the other nodes take over, if there are any, while this one still serves. It returns how long the farewell to clients
// should be: none if they do not come through load balancers.
func (v *Server) leave() (farewell time.Duration) {
	if all, err := v.host.Status(); err == nil && !slices.ContainsFunc(all, v.othersVote) {
		return 0
	}
	ctx, cancel := context.WithTimeout(context.Background(), noticeTimeout)
	defer cancel()
	v.operator.Stop()
	v.handOver(ctx)
	if !v.operator.AwaitBalancers(ctx) {
		return 0
	}
	if ctx.Err() != nil {
		v.logger.Warn("a load balancer may still route requests to this node: have it check /health/ready at least every five seconds")
	}
	return farewellTime
}

// handOver hands over what this node leads, so that its shards are not without leader until the others miss it.
func (v *Server) handOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	if err := v.host.Leave(ctx); err != nil {
		v.logger.Info("leadership transfer is incomplete; peers will elect new leaders", "reason", err)
		return
	}
	v.logger.Info("transferred leadership of all shards")
}

// othersVote says that this node is not the only one that votes in a shard.
func (v *Server) othersVote(s node.Status) bool {
	return slices.ContainsFunc(s.Members.Voters, func(id node.NodeID) bool { return id != v.dir.Node })
}
