package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"sqsd/cmd/internal/text"
	"sqsd/node/replica"
	"sqsd/node/settings"
	"sqsd/node/task"
	"sqsd/node/task/goroutine"
)

// Announce prints the server's endpoints and a first command to try.
func (v *Server) Announce(w io.Writer) {
	endpoint := v.publicURL()
	logTriggers(v.logger, v.queues.file, endpoint)

	environment := ""
	signing := "--no-sign-request"
	agreed := v.daemon.Settings.View() // this node's flags may be outvoted
	if max(agreed.Access, agreed.Own.Access) >= settings.Signed {
		signing = "--profile NAME"
	}
	if v.cfg.Credentials != "" {
		environment = "AWS_SHARED_CREDENTIALS_FILE=" + text.ShellQuote(v.cfg.Credentials) + " "
	}

	operators := ""
	if v.adminPort != nil {
		what := "Health checks"
		if v.console != nil {
			what = "Console, health checks"
		}
		operators = fmt.Sprintf("%s and metrics are at %s\n", what, v.localURL(v.adminPort))
	}
	if agreed.Own.Access >= settings.Signed && v.users.IsEmpty() && !v.dir.Joined() { // a joining node gets the users later
		dir, _ := filepath.Abs(v.cfg.DataDir)
		operators += fmt.Sprintf(`
Requests must be signed, but no access key exists yet. Create the first one as the user that runs sqsd, or with sudo:

  sqsd user add root --data-dir %[1]s
  sqsd user policy root admin --data-dir %[1]s
  sqsd key create root --data-dir %[1]s
`, text.ShellQuote(dir))
		if !v.cfg.Signed() {
			operators += "\nThe data directory has stored that access mode. To turn authentication off, start with --access off.\n"
		}
	}
	if faults := v.queues.faults(); len(faults) > 0 {
		operators += "\nThe queue file is applied only in part:\n\n  " + strings.Join(faults, "\n  ") + "\n"
	}

	fmt.Fprintf(w, `sqsd serves the SQS API at %s
%s
  %saws sqs create-queue --queue-name hello --endpoint-url %s --region %s %s

`, endpoint, operators, environment, text.ShellQuote(endpoint), agreed.Region, signing)
}

// publicURL returns the URL of the SQS endpoint for a client whose request does not reveal the address that it used.
func (v *Server) publicURL() string { return cmp.Or(v.cfg.SQS.PublicURL, v.localURL(v.listener)) }

func (v *Server) localURL(l net.Listener) string {
	if v.tls != nil {
		return "https://" + localAddress(l)
	}
	return "http://" + localAddress(l)
}

// localAddress returns the address at which local clients reach a listener. A wildcard address is replaced with the loopback address.
func localAddress(l net.Listener) string {
	at := l.Addr().(*net.TCPAddr)
	if at.IP.IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", strconv.Itoa(at.Port))
	}
	return at.String()
}

// Serve serves requests until ctx ends, and then shuts down gracefully. It returns early if a disk, replica or listener fails.
func (v *Server) Serve(ctx context.Context) error {
	watching, stop := context.WithCancel(ctx)
	v.daemon.Run(watching)

	var watched, making sync.WaitGroup
	defer watched.Wait()
	defer stop()
	watched.Go(func() { v.space.Watch(watching, v.disk.Size, v.reportSpace) })
	making.Go(func() { v.reclaimSpace(watching) }) // which may hang when the store has failed
	watched.Go(func() { v.users.TrackUsage(watching) })
	watched.Go(func() { v.users.Issuers().Run(watching) })
	if v.console != nil {
		watched.Go(func() { v.console.Watch(watching) })
	}

	go v.notifyStarted(watching)
	go v.warnOfChangedFilters(watching)
	go v.keys.WatchUse(watching, v.daemon.Host)

	v.adminGate.Open()
	go func() {
		v.makeQueues(watching)
		v.sqsGate.Open()
	}()

	select {
	case err := <-v.failed:
		return v.handleFailure(ctx, err)
	case err := <-v.served:
		return err
	case <-ctx.Done():
	}

	v.logger.Info("shutting down")
	v.endpoint.Shutdown(v.daemon.Leave())
	v.admin.Shutdown()
	v.peers.Close()
	if err := saveRoutes(v.cfg.DataDir, v.peers.Routes()); err != nil {
		v.logger.Debug("cannot save the peers' IP addresses; the next start relies on DNS", "error", err)
	}

	err := v.useStores(func() error {
		v.stopReplicas()
		stop()
		watched.Wait()
		making.Wait()
		return nil
	})
	select {
	case err = <-v.failed:
	default:
	}
	if err != nil {
		return v.advise(err)
	}

	return errors.Join(v.disk.Close(), v.dir.Close())
}

// reclaimSpace compacts the stores while the node is low on disk space. It pauses five times as long as it works.
func (v *Server) reclaimSpace(ctx context.Context) {
	for {
		start := time.Now()
		if v.space.Level() != replica.SpaceOK {
			if v.disk.Compact(ctx, v.space.Free) != nil {
				return // the node is stopping, or the store has failed and reports that itself
			}
		}
		if !task.Pause(ctx, goroutine.Runtime{}, time.Second+(5*time.Since(start)).Round(time.Second)) {
			return
		}
	}
}

// stopReplicas stops the event loops and fails the requests that still wait. The disk may then be closed.
func (v *Server) stopReplicas() {
	v.daemon.Host.Close()
	v.loops.Stop()
	v.daemon.Stop()
}
