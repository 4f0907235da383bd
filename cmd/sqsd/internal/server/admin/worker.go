package admin

import (
	"log/slog"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"sqsd/cmd/sqsd/internal/server/api/limit"
)

// workerConnections keeps leaked connections of scrapers from using up the file descriptors of a worker's calls.
const workerConnections = 32

// ServeWorker serves the health checks and the metrics of "sqsd worker", until stop is called. The liveness check passes whenever the
// process responds, because a restart helps neither a server nor a target that is down.
func ServeWorker(port net.Listener, metrics prometheus.Gatherer, ready func() error, logger *slog.Logger) (stop func()) {
	process := prometheus.NewRegistry()
	process.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))

	routes := http.NewServeMux()
	routes.Handle("GET /health/live", healthHandler("live", func(string) error { return nil }))
	routes.Handle("GET /health/ready", healthHandler("ready", func(string) error { return ready() }))
	routes.Handle("GET /metrics", promhttp.HandlerFor(prometheus.Gatherers{process, metrics}, promhttp.HandlerOpts{}))

	server := newMetricsServer(logger, routes.ServeHTTP)
	limited := limit.Listen(port, workerConnections, logger)
	limited.Grace = MetricsGrace
	go func() {
		if err := serve(server, limited); err != nil {
			logger.Error("the metrics endpoint has stopped", "error", err)
		}
	}()
	return func() { server.Close() }
}
