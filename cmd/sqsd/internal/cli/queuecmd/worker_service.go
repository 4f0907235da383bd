package queuecmd

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/config"
	"sqsd/cmd/sqsd/internal/config/reload"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/systemd"
	"sqsd/cmd/sqsd/internal/worker"
)

// serviceFlags are the flags for running a worker unattended.
type serviceFlags struct {
	headers       []string // parsed later, because pflag quotes a value that it rejects
	headerFile    string
	metricsListen string
	log           *config.Settings // only its logger applies
}

func (f *serviceFlags) add(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.headers, "header", nil, "request `header`, as \"Name: value\"; repeatable")
	flags.StringVar(&f.headerFile, "header-file", "", "`file` of secret headers, one on each line; reloaded when it changes")
	flags.StringVar(&f.metricsListen, "metrics-listen", "",
		"`host:port` that serves /metrics, /health/live and /health/ready, over plain HTTP without authentication")
	f.log = config.New()
	flags.AddFlag(f.log.Flags.Lookup("log-format"))
	flags.AddFlag(f.log.Flags.Lookup("log-level"))
}

// watchHeaders returns the source of the current headers. It follows the header file until ctx ends.
func (f *serviceFlags) watchHeaders(ctx context.Context, logger *slog.Logger) (_ func() worker.Headers, err error) {
	var fixed worker.Headers
	for i, line := range f.headers {
		if strings.HasPrefix(line, "@") { // curl's syntax
			return nil, fmt.Errorf("--header number %d names a file: use --header-file", i+1)
		}
		if fixed, err = fixed.With(line); err != nil {
			return nil, fmt.Errorf("--header number %d %w", i+1, err)
		}
	}
	if f.headerFile == "" {
		return func() worker.Headers { return fixed }, nil
	}

	name, err := value.Path(f.headerFile)
	if err != nil {
		return nil, fmt.Errorf("--header-file %w", err)
	}

	var current atomic.Pointer[worker.Headers]
	use := func(contents []string) error {
		all, err := fixed.WithFile(name, contents[0])
		if err == nil && current.Swap(&all) != nil {
			logger.Info("reloaded the headers", "file", name)
		}
		return err
	}

	if err := reload.Watch(ctx, logger, reload.All(use, reload.File{Name: name, Secret: true})); err != nil {
		return nil, fmt.Errorf("--header-file: %w", err)
	}
	return func() worker.Headers { return *current.Load() }, nil
}

// serveMetrics serves --metrics-listen, if it is set, until stop is called.
func (f *serviceFlags) serveMetrics(queue string, metrics *worker.Metrics, logger *slog.Logger) (stop func(), _ error) {
	if f.metricsListen == "" {
		return func() {}, nil
	}

	if err := config.CheckListen("--metrics-listen", f.metricsListen); err != nil {
		return nil, err
	}
	port, err := server.Listen("--metrics-listen", f.metricsListen)
	if err != nil {
		return nil, err
	}

	registry := prometheus.NewRegistry()
	prometheus.WrapRegistererWith(prometheus.Labels{"queue": queue}, registry).MustRegister(metrics)
	logger.Info("serving metrics and health checks", "address", port.Addr().String())
	return admin.ServeWorker(port, registry, metrics.Ready, logger), nil
}

// settleMargin is the time that a shutdown needs after its last call, to delete the messages while the server fails over.
const settleMargin = 90 * time.Second

// notifySystemd reports the start at once, because a server or target that is down must not delay the boot. When ctx ends, it asks for the
// time that the shutdown may take, so that the unit need not repeat --timeout.
func notifySystemd(ctx context.Context, shutdown time.Duration, logger *slog.Logger) (stop func()) {
	report := func(err error) {
		if err != nil {
			logger.Warn("cannot notify systemd, which may kill this worker after a timeout", "error", err)
		}
	}
	report(systemd.NotifyReady())

	notified := make(chan struct{})
	cancel := context.AfterFunc(ctx, func() {
		report(systemd.NotifyStopping(shutdown))
		close(notified)
	})

	return func() {
		if !cancel() {
			<-notified
		}
	}
}
