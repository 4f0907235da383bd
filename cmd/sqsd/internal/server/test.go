package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/cmd/internal/outfile"
	"sqsd/cmd/internal/system"
	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/console"
	"sqsd/cmd/sqsd/internal/server/api"
	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/server/auth/audit"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/cmd/sqsd/internal/server/clients"
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/cmd/sqsd/internal/testserver"
	"sqsd/node/access/iam"
	"sqsd/node/access/roles"
	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// TestServer implements sqsd --test: the regular SQS endpoint in front of in-memory queues with a clock that tests can advance.
type TestServer struct {
	cfg       Config
	url       string
	logger    *slog.Logger
	queues    *testserver.Server
	endpoint  *api.Endpoint
	files     limit.Files
	listener  net.Listener
	orphaned  <-chan struct{} // closed when the parent process has exited; nil without --exit-with-parent
	adminPort net.Listener    // nil if there is none
	admin     http.Handler
	console   *console.Console // nil if it is disabled
}

// StartTest opens a test server and its listeners.
func StartTest(ctx context.Context, cfg Config, logger *slog.Logger) (v *TestServer, err error) {
	v = &TestServer{cfg: cfg, logger: logger}
	if cfg.ExitWithParent {
		v.orphaned = system.ParentExit()
	}

	var tls *certs.Pair
	scheme := "http://"
	if cfg.TLSCert != "" {
		scheme = "https://"
		if tls, err = certs.Open(ctx, cfg.TLSCert, cfg.TLSKey, logger); err != nil {
			return nil, fmt.Errorf("--tls-cert: %w", err)
		}
	}

	file, err := readQueues(&cfg, logger)
	if err != nil {
		return nil, err
	}
	table := clients.NewTable()
	v.queues, err = testserver.Start(testserver.Config{
		Account: cfg.SQS.Account, Region: cfg.SQS.Region, Logger: logger, Chaos: cfg.Chaos, OnReset: table.Reset,
		CreateQueues: func(b wire.Backend) { (&queueFileLoader{file: file, backend: b, logger: logger}).makeAll(ctx) },
	})
	if err != nil {
		return nil, err
	}

	cfg.SQS.Clients = v.openAdmin(table).Respond
	cfg.SQS.Exchange = exchangeAnyToken
	control := v.queues.Control()
	mounted := http.StripPrefix(strings.TrimSuffix(testserver.ControlPath, "/"), v.admin)
	control.Handle(testserver.ControlPath+"queues", mounted)
	control.Handle(testserver.ControlPath+"queues/", mounted)
	control.Handle(testserver.ControlPath+"health/live", mounted)
	control.Handle(testserver.ControlPath+"topics", mounted)
	control.Handle(testserver.ControlPath+"console", mounted)

	v.files = limit.DivideFiles(system.MaxFiles(), cfg.MaxConnections) // without a warning, which every test run would print
	v.endpoint = api.New(api.Config{
		SQS: cfg.SQS, TrustForwarded: cfg.trustsForwarded(), WebOrigins: cfg.WebOrigins, MaxConnections: v.files.SQS, Certificate: tls,
		Trusts: cfg.trust().Trusts, Metrics: prometheus.NewRegistry(), Logger: logger,
		Audit:       func(*http.Request, *httpapi.Observed) {}, // test mode has no audit log
		ControlPath: testserver.ControlPath, Control: control, Console: mounted,
		Flow: cfg.newFlow(logger), Clients: table,
	})

	if v.listener, err = Listen("--listen", cfg.Listen); err != nil {
		return nil, err
	}
	v.url = scheme + localAddress(v.listener)
	logTriggers(logger, file, v.url)
	if cfg.AdminListen != "" {
		if v.adminPort, err = Listen("--admin-listen", cfg.AdminListen); err != nil {
			return nil, err
		}
	} else if strings.HasSuffix(v.url, ":9324") { // where the CLI looks for it; other test servers must leave the port to regular ones
		v.adminPort, _ = Listen("--admin-listen", DefaultAdminListen)
	}

	if cfg.URLFile != "" {
		file := outfile.File{Name: cfg.URLFile, Stdout: os.Stdout, MayReplace: checkURLFile}
		text := v.url
		if file.IsStdout() {
			text += "\n" // the startup banner follows
		}
		if err := file.Write(datadir.Bytes([]byte(text))); err != nil {
			return nil, fmt.Errorf("--url-file: %w", err)
		}
	}
	return v, nil
}

// checkURLFile accepts only what an earlier test server may have written.
func checkURLFile(old io.Reader) error {
	content, err := io.ReadAll(io.LimitReader(old, 1<<10))
	if err == nil && !serverURL.Match(content) {
		return errors.New("it holds something other than a URL")
	}
	return err
}

var serverURL = regexp.MustCompile(`^https?://\S+\s*$`)

// openAdmin creates the part of the admin API that applies to a test server: health checks, messages and the console.
func (v *TestServer) openAdmin(table *clients.Table) *clients.Lister {
	policies := iam.NewCache(iam.Account{ID: v.cfg.SQS.Account, Region: v.cfg.SQS.Region})
	n := admin.Node{
		Trust: v.cfg.trust(), Users: users.New(policies.Account, v.logger),
		Audit: audit.New(slog.New(slog.DiscardHandler)), Test: v.queues,
	}
	n.Authorizer = auth.New(auth.Config{
		Mode: auth.Off, Policies: policies, Users: n.Users, Unsigned: true, Backend: v.queues.WithoutFaults(), Audit: n.Audit,
	})
	n.Clients = clients.NewLister(table, n.Authorizer, nil, func() []topology.NodeID { return nil })

	mux := http.NewServeMux()
	id := admin.StandaloneID()
	mux.HandleFunc("GET /health/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(admin.ClusterHeader, id.String())
		w.Write([]byte("ready\n"))
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, fmt.Sprintf("%s %q", admin.NotInTestMode, r.URL.Path), http.StatusNotFound)
	})

	n.HandleMessages(mux)
	n.HandleQueues(mux, v.queues)
	n.HandleTopics(mux, v.queues)
	if v.cfg.Console != console.None {
		v.console = console.New(console.Config{
			Node: n, Catalog: v.queues, Rights: v.cfg.Console, Sessions: &console.Sessions{}, Logger: v.logger,
		})
		admin.MountConsole(mux, v.console)
	}

	v.admin = admin.Protect(mux)
	return n.Clients
}

// Announce prints the server's endpoint and how to advance its clock.
func (v *TestServer) Announce(w io.Writer) {
	fmt.Fprintf(w, `sqsd serves the SQS API for tests at %s
Queues are kept in memory only. To advance the clock:

  curl -X POST "%[1]s%sadvance?seconds=31"

`, v.url, testserver.ControlPath)
	if v.console != nil {
		fmt.Fprintf(w, "The console is at %s%sconsole/\n", v.url, testserver.ControlPath)
	}
}

// Serve serves requests until ctx ends, a listener fails, or the parent process exits with --exit-with-parent.
func (v *TestServer) Serve(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if v.console != nil {
		go v.console.Watch(ctx)
	}

	served := make(chan error, 2)
	go func() { served <- v.endpoint.Serve(v.listener, v.queues, v.admin) }()
	if v.adminPort != nil {
		web := admin.NewHTTPServer(v.logger)
		web.Handler = v.admin
		go func() { served <- web.Serve(limit.Listen(v.adminPort, v.files.Admin, v.logger)) }()
		defer web.Close()
	}

	select {
	case err := <-served:
		return err
	case <-ctx.Done():
	case <-v.orphaned:
	}

	v.queues.EndPolls()
	v.endpoint.Shutdown(0)
	v.queues.Stop()
	return nil
}

// exchangeAnyToken lets an application keep the configuration of its role in tests, where no signature is checked.
func exchangeAnyToken(_ context.Context, req *httpapi.ExchangeRequest) (*httpapi.Exchanged, *wire.Error) {
	return &httpapi.Exchanged{
		Session: wire.Session{Name: cmp.Or(req.SessionName, "test"), Subject: "test", Ends: time.Now().Add(roles.DefaultSession)},
		RoleID:  "test", AccessKey: "test-mode-access-key", Secret: "test", SessionToken: "test", Issuer: "test", Audience: "test",
	}, nil
}
