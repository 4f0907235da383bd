package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"syscall"
	"time"

	"sqsd/cmd/internal/system"
	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/api"
	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/cmd/sqsd/internal/server/encrypt"
	"sqsd/cmd/sqsd/internal/server/systemd"
)

// openCertificates loads the configured certificates.
func (v *Server) openCertificates(ctx context.Context) (err error) {
	if v.cfg.TLSCert != "" {
		if v.tls, err = certs.Open(ctx, v.cfg.TLSCert, v.cfg.TLSKey, v.logger); err != nil {
			return fmt.Errorf("--tls-cert: %w", err)
		}
	}
	if v.cfg.PeerCerts != "" {
		if v.peerTLS, err = certs.OpenNode(ctx, v.cfg.PeerCerts, v.logger); err != nil {
			return fmt.Errorf("--peer-certs: %w", err)
		}
	}
	return nil
}

// openEndpoint loads certificates, credentials and encryption keys, and opens the listeners.
func (v *Server) openEndpoint(ctx context.Context) (err error) {
	if err := v.openCertificates(ctx); err != nil {
		return err
	}

	v.vote()
	v.users.Follow(v.daemon.Settings)
	if v.cfg.Credentials != "" {
		if err := v.users.OpenFile(ctx, v.cfg.Credentials); err != nil {
			return fmt.Errorf("--credentials: %w", err)
		}
	}
	if v.keys, err = encrypt.Open(ctx, v.cfg.EncryptionKeys, v.daemon.Settings, v.logger); err != nil {
		return fmt.Errorf("--encryption-keys: %w", err)
	}

	v.endpoint = api.New(api.Config{
		Audit: v.audit.Request, Await: v.daemon.AwaitConfirmed, WebOrigins: v.cfg.WebOrigins,
		MaxConnections: v.files.SQS, Certificate: v.tls, Gate: v.sqsGate, Flow: v.flow, Clients: v.clients, CallerName: v.callerName,
		Trusts: v.cfg.trust().Trusts, Metrics: v.admin.Metrics(), Logger: v.logger,
	})
	v.daemon.Settings.Observe(v.configureEndpoint)
	return v.openPorts()
}

// releaseTime is how long systemd may take to close a listener that was removed from its store.
const releaseTime = 5 * time.Second

// openPorts opens the SQS, peer, metrics and admin listeners.
func (v *Server) openPorts() (err error) {
	var removed bool
	var wait time.Duration
	v.listener, removed = systemd.StoredListener(v.cfg.Listen)
	if removed {
		wait = releaseTime
	}

	if v.listener == nil {
		if v.listener, err = listenWithin(wait, "--listen", v.cfg.Listen); err != nil {
			return err
		}
		if err := systemd.StoreListener(v.cfg.Listen, v.listener); err != nil {
			v.logger.Warn("cannot store the listener in systemd; connections will be refused during restarts", "error", err)
		}
	}

	if v.cfg.Address != "" {
		if v.peerPort, err = listenWithin(wait, "--peer-listen", v.cfg.PeerListen); err != nil {
			return err
		}
	}

	if v.cfg.MetricsListen != "" {
		port, err := listenWithin(wait, "--metrics-listen", v.cfg.MetricsListen)
		if err != nil {
			return err
		}
		limited := v.limited("metrics", port, v.files.Metrics)
		limited.Grace = admin.MetricsGrace
		v.scrapePort = limited
	}

	return v.openAdminPort(wait)
}

// DefaultAdminListen is the default address of the admin endpoint.
const DefaultAdminListen = "127.0.0.1:9320"

// nextAdminListen are the fallback addresses if the default is in use.
var nextAdminListen = []string{"127.0.0.1:9321", "127.0.0.1:9322", "127.0.0.1:9323"}

// divideFiles divides the process's file descriptors, and warns if they do not suffice for --max-connections.
func (c *Config) divideFiles(logger *slog.Logger) limit.Files {
	available := system.MaxFiles()
	files := limit.DivideFiles(available, c.MaxConnections)
	if files.SQS < c.MaxConnections {
		logger.Warn("the open file limit is too low for --max-connections: raise it (LimitNOFILE, ulimit -Hn)", "limit", available,
			"needed", c.MaxConnections+limit.ReservedFiles, "connections", files.SQS)
	}
	return files
}

// limited bounds a listener's connections, and exports its metrics.
func (v *Server) limited(name string, port net.Listener, connections int) *limit.Listener {
	l := limit.Listen(port, connections, v.logger)
	l.Register(v.admin.Metrics(), name)
	return l
}

// openAdminPort opens the admin listener. Without --admin-listen, several nodes on one machine each take the next free default port, and a
// node that finds none runs without an admin endpoint.
func (v *Server) openAdminPort(wait time.Duration) error {
	if v.cfg.AdminListen == "" {
		wait = 0
	}
	port, err := listenWithin(wait, "--admin-listen", cmp.Or(v.cfg.AdminListen, DefaultAdminListen))
	for _, next := range nextAdminListen {
		if err != nil && v.cfg.AdminListen == "" {
			port, err = Listen("--admin-listen", next)
		}
	}

	switch {
	case err == nil:
		v.adminPort = v.limited("admin", port, v.files.Admin)
	case v.cfg.AdminListen != "":
		return err
	default:
		v.logger.Info("running without an admin endpoint because the default ports are taken: set --admin-listen", "reason", err)
	}
	return nil
}

// openSocket creates and serves the admin socket in the data directory. The server also runs without it.
func (v *Server) openSocket() {
	var err error
	if v.socket, err = admin.ListenAtSocket(v.cfg.DataDir); err != nil {
		v.logger.Warn("cannot create the admin socket in the data directory; sqsd members will not work with this server, nor will "+
			"sqsd user if requests must be signed", "error", err)
		return
	}
	v.socket = v.limited("socket", v.socket, v.files.Socket)
	go func() { v.served <- v.admin.Serve(v.socket) }()
}

// closePorts closes the ports that are open.
func (v *Server) closePorts() (err error) {
	for _, l := range []net.Listener{v.listener, v.adminPort, v.scrapePort, v.peerPort} {
		if l != nil {
			err = errors.Join(err, l.Close())
		}
	}
	return err
}

// Listen opens the listener of a setting. Its errors name the setting and the remedy.
func Listen(setting, address string) (net.Listener, error) { return listenWithin(0, setting, address) }

// listenWithin opens a listener. If the port is in use, it retries for the given time.
func listenWithin(wait time.Duration, setting, address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	for deadline := time.Now().Add(wait); errors.Is(err, system.ErrInUse) && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
		l, err = net.Listen("tcp", address)
	}

	switch {
	case errors.Is(err, system.ErrInUse):
		return nil, fmt.Errorf("%s %s: the port is in use: stop the other server or choose another port", setting, address)
	case errors.Is(err, os.ErrPermission):
		return nil, fmt.Errorf("%s %s: %w: a port below 1024 needs CAP_NET_BIND_SERVICE; for others, check the host's security policy",
			setting, address, os.ErrPermission)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, fmt.Errorf("%s %s: this machine has no such address: use one of its own, or 0.0.0.0 for all", setting, address)
	case err != nil:
		return nil, fmt.Errorf("%s %s: %w", setting, address, err)
	}
	return l, nil
}

// trust says which clients the node's endpoints trust while authentication is off.
func (c *Config) trust() admin.Trust {
	return admin.Trust{OpenAccess: c.OpenAccess, WebOrigins: c.WebOrigins}
}
