package config

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/admin/console"
	"sqsd/cmd/sqsd/internal/api"
	"sqsd/cmd/sqsd/internal/auth"
	"sqsd/cmd/sqsd/internal/cluster"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/datadir"
	"sqsd/cmd/sqsd/internal/server"
	"sqsd/node"
	"sqsd/wire"
)

// Settings is the configuration of a server, with the flags that set it.
type Settings struct {
	server.Config
	insecurePeers       bool
	configFile          string
	logLevel, logFormat string
	Flags               *pflag.FlagSet
	places              map[string]string // where settings stand that no flag has given: a variable, or a line of a file
}

const (
	maxMetricsQueues = 100_000
	maxConnections   = 1_000_000
)

// New declares the settings, which have their defaults then.
func New() *Settings {
	s := &Settings{Flags: pflag.NewFlagSet("sqsd", pflag.ContinueOnError), places: map[string]string{}}
	s.addPath("data-dir", &s.DataDir, "./sqsd-data", "`directory` of this node's data")
	s.add("listen", anyText(&s.Listen), "127.0.0.1:9324", "`host:port` of the SQS endpoint")
	s.addSwitch("open-access", &s.OpenAccess,
		"serve everyone who can reach --listen or --admin-listen without checking who calls; without --access or "+
			"--credentials this is needed if --listen is not a loopback address")
	s.add("admin-listen", anyText(&s.AdminListen), "",
		"`host:port` for operators: console, health checks and metrics (default "+server.DefaultAdminListen+
			", or the next free port up to 9323)")
	s.add("console", s.setConsole, "on", "`mode` of the console at --admin-listen: on, read-only or off")
	// Each queue has more than a dozen time series.
	s.add("metrics-queues", count(&s.MetricsQueues, maxMetricsQueues), "1000", "`number` of queues that have metrics of their own")
	s.addPath("credentials", &s.Credentials, "",
		"`file` of key pairs, in the form of AWS's shared credentials: requests must be signed with one of them or a key "+
			"that all nodes know, unless a queue's policy lets everyone in")
	s.add("access", oneOf(&s.Access, auth.Off, auth.Log, auth.Enforce), "",
		"`mode` of policies: enforce, log (what they deny is served, and noted) or off; with the first two requests must "+
			"be signed, and sqsd user says by whom (default enforce with --credentials, else off)")
	s.addPath("seal-keys", &s.SealKeys, "",
		"`file` of keys, one a line, by which messages are encrypted before they are stored; the same on all nodes")
	s.addPath("queues", &s.Queues, "",
		"`file` of queues, of which the missing ones are made: a list, a CloudFormation template or an ElasticMQ configuration")
	s.addPath("tls-cert", &s.TLSCert, "",
		"`file` with a certificate, and those between it and its authority: --listen and --admin-listen speak HTTPS then")
	s.addPath("tls-key", &s.TLSKey, "", "`file` with the key of --tls-cert")
	s.add("public-url", s.setPublicURL, "",
		"`URL` that clients reach the server at, for queue URLs (default: as the client addressed the server)")
	s.addSwitch("trust-forwarded", &s.TrustForwarded,
		"believe X-Forwarded-Proto and X-Forwarded-Host: for a server that only a proxy can reach, which sets them")
	s.add("web-origins", s.setWebOrigins, "",
		"`list` of the sites whose web pages may call though nobody has to sign: http://localhost:3000,…, or * for all")
	// There is room for a few thousand workers in long polls, each of which holds a connection.
	s.add("max-connections", count(&s.MaxConnections, maxConnections), "10000",
		"`number` of connections to --listen; a new one takes the place of an idle one, or waits")
	s.add("account", anyText(&s.SQS.Account), wire.DefaultAccount, "account `id` in queue URLs and ARNs, twelve digits")
	s.add("region", anyText(&s.SQS.Region), "us-east-1", "`region` in queue ARNs, which requests must be signed for")
	s.add("deleted-queue-window", window(&s.DeletedWindow), "60s",
		"how long the name of a deleted queue stays refused, as a `duration`; 0s: not at all")
	s.add("purge-window", window(&s.PurgeWindow), "60s",
		"how long after a purge the next one is refused, as a `duration`; 0s: not at all")
	s.addTestSettings()
	s.addClusterSettings()
	s.add("max-format", count(&s.MaxFormat, node.NewestFormat), fmt.Sprint(node.NewestFormat),
		"newest `format` of data to write and to read: hold it low to be able to go back to an older sqsd")
	s.add("log-level", oneOf(&s.logLevel, "debug", "info", "warn", "error"), "info",
		"least `level` to log: debug, info, warn or error")
	s.add("log-format", oneOf(&s.logFormat, "text", "json"), "text", "`format` of the log on standard error: text or json")
	s.addPath("config", &s.configFile, "", "`file` with settings, one \"name value\" a line")
	return s
}

func (s *Settings) addClusterSettings() {
	s.add("join", parsed(&s.Join, cluster.ParseAddresses), "",
		"on a new data directory: `host:port` of any node of a cluster, which this node joins; or a list of them")
	s.add("peer-address", anyText(&s.Address), "",
		"`host:port` at which the other nodes of the cluster reach this one (default: that in --peers)")
	s.add("peer-listen", anyText(&s.PeerListen), "", "`host:port` to take their connections at (default: --peer-address)")
	s.addPath("peer-certs", &s.PeerCerts, "",
		"`directory` with ca.crt, tls.crt and tls.key, by which the nodes of a cluster know each other: sqsd cert makes them")
	s.addSwitch("insecure-peers", &s.insecurePeers,
		"no certificates between the nodes: for a network that nobody else can reach; without --peer-certs this is needed "+
			"if --peer-address is not a loopback address")
	s.add("peers", parsed(&s.Peers, cluster.ParsePeers), "",
		"`list` of the nodes that start a cluster, this one included: 1=host:port,2=host:port,…")
	s.add("replicas", count(&s.Replicas, cluster.MaxNodes), "",
		"`number` of nodes on which each shard is to live; the same on all nodes (default: all)")
	s.add("replace-after", window(&s.ReplaceAfter), "10m",
		"with --replicas: how long a node may be away until others get its shards, as a `duration`")
	s.add("move-rate", rate(&s.MoveRate), "32MiB",
		"how many `bytes` a second this node reads and sends at most for replicas that others get")
	s.add("zone", zone(&s.Zone), "",
		"`name` of what this node may fail together with, such as a rack or a data centre: the nodes of a shard are in different ones")
	s.add("id", parsed(&s.Node, cluster.ParseNode), "", "this node's `number` in --peers")
	// It has no default here, because a data directory keeps its number.
	s.add("shards", count(&s.Shards, cluster.MaxShards), "",
		fmt.Sprintf("`number` of shards; the same on all nodes, fixed when the data directory is created (default %d)",
			datadir.DefaultShards))
}

func (s *Settings) setConsole(text string) error {
	rights, known := map[string]console.Rights{"on": console.Change, "read-only": console.Look, "off": console.None}[text]
	if !known {
		return errors.New("must be on, read-only or off")
	}
	s.Console = rights
	return nil
}

// setPublicURL leaves it to package wire to say which URLs are possible.
func (s *Settings) setPublicURL(text string) error {
	s.SQS.PublicURL = text
	if text == "" {
		return nil
	}
	u, err := value.URL(text)
	if err == nil {
		s.SQS.PublicURL = u.String()
	}
	return err
}

func (s *Settings) setWebOrigins(text string) error {
	s.WebOrigins = nil
	for origin := range strings.SplitSeq(text, ",") {
		if origin = strings.TrimSpace(origin); origin != api.AnyOrigin {
			site, err := value.Site(origin)
			if err != nil {
				return fmt.Errorf("%q %w, or *", origin, err)
			}
			origin = site
		}
		s.WebOrigins = append(s.WebOrigins, origin)
	}
	return nil
}

func (s *Settings) Logger(w io.Writer) *slog.Logger {
	var level slog.Level
	_ = level.UnmarshalText([]byte(s.logLevel)) // it knows the four
	options := &slog.HandlerOptions{Level: level}
	if s.logFormat == "json" {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}
