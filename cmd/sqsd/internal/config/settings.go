package config

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/spf13/pflag"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server"
	"sqsd/cmd/sqsd/internal/server/admin/console"
	"sqsd/cmd/sqsd/internal/server/api"
	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/cmd/sqsd/internal/server/encrypt"
	"sqsd/node/codec"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

// Settings is a server's configuration, together with the flags that set it.
type Settings struct {
	server.Config
	configFile          string
	logLevel, logFormat string
	Flags               *pflag.FlagSet
	groups              []group
	places              map[string]string // by setting: the environment variable or file line that set it
	duplicates          []duplicate
}

const (
	maxMetricsQueues = 100_000
	maxConnections   = 1_000_000
	maxMemoryBudget  = 64 << 30
)

// New declares all settings and sets them to their defaults.
func New() *Settings {
	s := &Settings{Flags: pflag.NewFlagSet("sqsd", pflag.ContinueOnError), places: map[string]string{}}
	s.addServerSettings()
	s.addSecuritySettings()
	s.addClusterSettings()
	s.addSQSSettings()
	s.addMonitoringSettings()
	s.addTestSettings()
	return s
}

// removedSettings maps the names that settings no longer have to their successors. A variable or a line with such a name is an error:
// if it were ignored, a node would start without encryption. A flag is rejected like any unknown one.
var removedSettings = map[string]string{"seal-keys": "encryption-keys"}

func (s *Settings) addServerSettings() {
	s.beginGroup("Server")
	s.addPath("config", &s.configFile, "", "configuration `file` with one \"name value\" setting per line")
	s.addPath("data-dir", &s.DataDir, "./sqsd-data", "`directory` that holds this node's data")
	s.add("listen", anyText(&s.Listen), "127.0.0.1:9324", "`host:port` of the SQS endpoint")
	s.add("public-url", s.setPublicURL, "", "base `URL` of queue URLs (default: the address that the client used)")
	// The default allows a few thousand long-polling workers, each of which holds a connection.
	s.add("max-connections", count(&s.MaxConnections, maxConnections), "10000",
		"maximum `number` of connections to --listen; at the limit, a new connection replaces an idle one or waits")
	s.add("memory-budget", s.setMemoryBudget, "",
		"`bytes` of memory for requests and responses in progress, beyond which requests wait; give the node four times as much "+
			"(default: a quarter of the container's memory limit, from 32MiB to 1GiB; 256MiB without a limit)")
	s.add("max-format", count(&s.MaxFormat, codec.NewestFormat), fmt.Sprint(codec.NewestFormat),
		"newest data `format` to read and write; keep the previous release's during an upgrade to allow a rollback")
}

func (s *Settings) addSecuritySettings() {
	s.beginGroup("Security")
	s.add("access", oneOf(&s.Access, auth.Off, auth.Log, auth.Enforce), "",
		"access control `mode`: enforce, log (serve requests that policies deny, and audit them) or off; enforce and log require "+
			"signed requests, see sqsd user (default: enforce with --credentials, else the stored mode, at first off)")
	s.addPath("credentials", &s.Credentials, "",
		"`file` of access keys in the AWS shared credentials format; requests must be signed with one of these keys or a key from "+
			"sqsd key, unless a queue policy allows anonymous access")
	s.addSwitch("open-access", &s.OpenAccess,
		"serve --listen and --admin-listen without authentication; if --listen is not a loopback address, required "+
			"without --access or --credentials, and implied by --test")
	s.addPath("tls-cert", &s.TLSCert, "", "certificate chain `file`; enables HTTPS on --listen and --admin-listen")
	s.addPath("tls-key", &s.TLSKey, "", "private key `file` for --tls-cert")
	s.addPath("encryption-keys", &s.EncryptionKeys, "",
		"`file` of keys, one per line, for encrypting messages at rest; must be the same on all nodes")
	s.add("forget-encryption-keys", parsed(&s.ForgottenKeys, encrypt.ParseIDs), "",
		"`list` of the IDs of lost or unneeded encryption keys to run without; messages that need them are unreadable")
	s.addSwitch("encrypted-disks", &s.EncryptedDisks,
		"declare that the disks of all nodes are encrypted, so that queues and topics may report encryption without --encryption-keys")
	s.addOptionalSwitch("trust-forwarded", &s.TrustForwarded,
		"trust the X-Forwarded-* headers; use only if all requests come through a proxy that sets them. With false, policies test the "+
			"proxy's address; if unset, the address of a proxy's client is unknown")
	s.add("web-origins", s.setWebOrigins, "",
		"`list` of origins whose web pages may send requests when authentication is off: http://localhost:3000,… or * for all")
}

func (s *Settings) addClusterSettings() {
	s.beginGroup("Cluster")
	s.add("peers", parsed(&s.Peers, cluster.ParsePeers), "",
		"`list` of the bootstrap members of a new cluster, including this node: 1=host:port,2=host:port,…")
	s.add("id", parsed(&s.Node, cluster.ParseNode), "", "this node's `ID` in --peers")
	s.add("join", parsed(&s.Join, cluster.ParseAddresses), "",
		"peer `host:port` of a node in the cluster to join, or a comma-separated list; also tried when stored addresses fail")
	s.add("peer-address", anyText(&s.Address), "", "`host:port` that this node advertises to its peers (default: its entry in --peers)")
	s.add("peer-listen", anyText(&s.PeerListen), "", "`host:port` to listen on for peer connections (default: --peer-address)")
	s.addPath("peer-certs", &s.PeerCerts, "",
		"`directory` with ca.crt, tls.crt and tls.key for mutual TLS between nodes; create it with sqsd cert")
	s.addSwitch("insecure-peers", &s.InsecurePeers,
		"connect nodes without TLS, if only they can reach the peer port; without --peer-certs, required unless authentication is off "+
			"and --peer-address is a loopback address")
	// The flag has no default, because an existing data directory keeps its shard count.
	s.add("shards", count(&s.Shards, cluster.MaxShards), "",
		fmt.Sprintf("initial `number` of shards; must be the same on all nodes and at every start, sqsd shards adds more (default %d)",
			datadir.DefaultShards))
	s.add("replicas", count(&s.Replicas, cluster.MaxNodes), "",
		"replication factor: the `number` of nodes that store each shard; must be the same on all nodes (default: all nodes)")
	s.add("zone", label(&s.Zone, maxZoneLength), "",
		"`name` of this node's failure domain, such as a rack or data centre; a shard's replicas are spread across zones")
	s.add("leader-zone", zones(&s.LeaderZones), "",
		"comma-separated `list` of the zones whose nodes lead the shards while they are fit; must be the same on all nodes (default: all)")
	s.add("machine", label(&s.Machine, 253), "", // the length of a host name
		"`name` of the machine that runs this node; sqsd doctor reports replicas that share one (default: the host name, unless "+
			"--peer-address is a loopback address)")
	s.add("replace-after", gracePeriod(&s.ReplaceAfter), "10m",
		"with --replicas: `duration` for which a node may be unreachable before its replicas are rebuilt on other nodes")
	s.add("move-rate", rate(&s.MoveRate), "32MiB",
		"rate limit, in `bytes` per second, for the data this node sends to rebalance, split or catch up shards")
}

func (s *Settings) addSQSSettings() {
	s.beginGroup("SQS behaviour")
	s.add("account", anyText(&s.SQS.Account), wire.DefaultAccount,
		"12-digit account `ID` in queue URLs and ARNs; if unset, the stored one stays")
	s.add("region", anyText(&s.SQS.Region), "us-east-1", "`region` in queue ARNs and request signatures; if unset, the stored one stays")
	s.addPath("queues", &s.Queues, "",
		"queue `file` whose missing queues are created at startup: a list, a CloudFormation template, a Serverless Framework file or an "+
			"ElasticMQ configuration")
	s.QueuesOptions.FlagPrefix = "queues-"
	s.add("queues-param", s.QueuesOptions.Params.Set, "", "`NAME=VALUE` of a parameter in --queues; repeat it, or separate pairs with commas")
	s.add("queues-import-value", s.QueuesOptions.Imports.Set, "",
		"`NAME=VALUE` of an Fn::ImportValue or another value that --queues takes from AWS; repeat it, or separate pairs with commas")
	s.add("queues-stack-name", anyText(&s.QueuesOptions.StackName), "", "`name` of the stack in --queues (default: from the file)")
	s.add("queues-stage", anyText(&s.QueuesOptions.Stage), "", "Serverless Framework `stage` in --queues (default: provider.stage, or dev)")
	s.addSwitch("auto-create-queues", &s.SQS.AutoCreateQueues,
		"create a missing queue when a request names it, if the caller is allowed to create it; use the same value on all nodes")
	s.add("deleted-queue-window", window(&s.DeletedWindow), "60s",
		"`duration` before the name of a deleted queue can be reused; 0s disables the wait")
	s.add("max-queue-bytes", sizeLimit(&s.MaxQueueBytes), "0",
		"`bytes` of messages at which a queue rejects sends, unless its tag "+wire.SizeLimitTag+" sets another limit; 0 for no limit")
	s.add("purge-window", window(&s.PurgeWindow), "60s", "minimum `duration` between two purges of a queue; 0s disables the wait")
	s.add("hold-expiry", gracePeriod(&s.HoldExpiry), "0s",
		"`duration` after the start for which messages are kept past their retention period; set it on all nodes after a long downtime")
	s.addSwitch("trust-clock", &s.TrustClock,
		"on a single-node server, expire messages at once after a downtime or a suspend, instead of allowing for a wrong clock")
}

func (s *Settings) addMonitoringSettings() {
	s.beginGroup("Monitoring and logging")
	s.add("admin-listen", anyText(&s.AdminListen), "",
		"`host:port` of the admin endpoint: console, health checks and metrics (default "+server.DefaultAdminListen+
			", or the next free port up to 9323)")
	s.add("console", s.setConsole, "on", "`mode` of the web console on --admin-listen: on, read-only or off")
	s.add("metrics-listen", anyText(&s.MetricsListen), "",
		"`host:port` that serves only /metrics, including those of queues and topics, over plain HTTP without authentication")
	// Each queue has more than a dozen time series.
	s.add("metrics-queues", count(&s.MetricsQueues, maxMetricsQueues), "1000",
		"maximum `number` of queues, and of topics, with their own metrics")
	s.add("log-level", oneOf(&s.logLevel, "debug", "info", "warn", "error"), "info", "minimum `level` to log: debug, info, warn or error")
	s.add("log-format", oneOf(&s.logFormat, "text", "json"), "text", "`format` of the log on standard error: text or json")
}

func (s *Settings) setMemoryBudget(text string) error {
	n, err := value.Size(text)
	if err != nil {
		return err
	}
	if n < server.MinMemoryBudget || n > maxMemoryBudget {
		return fmt.Errorf("must be from %dMiB, which fits the largest request and response, to %dGiB: write a size such as 256MiB, "+
			"or omit the setting for the default", server.MinMemoryBudget>>20, maxMemoryBudget>>30)
	}
	s.MemoryBudget = int(n)
	return nil
}

func (s *Settings) setConsole(text string) error {
	rights, known := map[string]console.Rights{"on": console.ReadWrite, "read-only": console.ReadOnly, "off": console.None}[text]
	if !known {
		return errors.New("must be on, read-only or off")
	}
	s.Console = rights
	return nil
}

// setPublicURL leaves the validation of the URL to package wire.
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
		origin = strings.TrimSpace(origin)
		if origin != api.AnyOrigin {
			site, err := value.Origin(origin)
			if err != nil {
				return fmt.Errorf("%q %w, or *", origin, err)
			}
			origin = site
		}
		s.WebOrigins = append(s.WebOrigins, origin)
	}
	return nil
}

// Logger returns a logger with the configured level and format.
func (s *Settings) Logger(w io.Writer) *slog.Logger {
	var level slog.Level
	_ = level.UnmarshalText([]byte(s.logLevel)) // accepts all four level names
	options := &slog.HandlerOptions{Level: level}
	if s.logFormat == "json" {
		return slog.New(slog.NewJSONHandler(text.EscapingWriter(w), options)) // unlike the text handler, it leaves C1 controls unescaped
	}
	return slog.New(slog.NewTextHandler(w, options))
}
