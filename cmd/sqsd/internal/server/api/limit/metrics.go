package limit

import "github.com/prometheus/client_golang/prometheus"

// Register exports the listener's metrics under a name.
func (l *Listener) Register(registry prometheus.Registerer, name string) {
	prometheus.WrapRegistererWith(prometheus.Labels{"listener": name}, registry).MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "sqsd_listener_connections", Help: "Open connections by listener."},
			func() float64 { return float64(l.Connections()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "sqsd_listener_max_connections", Help: "A listener's connection limit, which the open file limit may have lowered.",
		}, func() float64 { return float64(cap(l.places)) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "sqsd_listener_errors_total", Help: "Failures to accept a connection, usually for lack of file descriptors.",
		}, func() float64 { return float64(l.failed.Count()) }))
}
