package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/admin/console"
	"sqsd/cmd/sqsd/internal/api"
	"sqsd/cmd/sqsd/internal/auth"
	"sqsd/cmd/sqsd/internal/auth/audit"
	"sqsd/cmd/sqsd/internal/auth/iam"
	"sqsd/cmd/sqsd/internal/auth/users"
	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/cluster/gather"
	"sqsd/cmd/sqsd/internal/cluster/membership"
	"sqsd/cmd/sqsd/internal/cluster/transport"
	"sqsd/cmd/sqsd/internal/datadir"
	"sqsd/cmd/sqsd/internal/datadir/repair"
	"sqsd/cmd/sqsd/internal/encrypt"
	"sqsd/cmd/sqsd/internal/host"
	"sqsd/cmd/sqsd/internal/testserver/chaos"
	"sqsd/node"
	"sqsd/node/cluster"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/task/goroutine"
	"sqsd/wire"
)

// Config holds a server's settings. Package config fills in the defaults and validates them; Start does not check them again.
type Config struct {
	datadir.Claim
	Join           []string // peer addresses to join through; used with a new data directory
	DataDir        string
	Listen         string
	AdminListen    string // empty for DefaultAdminListen or the next free port
	MetricsQueues  int    // maximum number of queues with per-queue metrics
	Console        console.Rights
	PeerListen     string
	TLSCert        string      // certificate file; empty for plain HTTP
	TLSKey         string      // private key file; set if and only if TLSCert is
	PeerCerts      string      // certificate directory for mutual TLS; empty for plain TCP between nodes
	Credentials    string      // access key file; optional
	Access         auth.Mode   // whether policies are enforced; never empty
	EncryptionKeys string      // key file; empty disables encryption at rest
	Queues         string      // queue file; optional
	OpenAccess     bool        // serve remote clients without authentication; excludes Signed
	SQS            wire.Config // account, region and public URL
	TrustForwarded bool
	WebOrigins     []string // origins allowed to send requests when authentication is off
	MaxConnections int
	Zone           string
	Replicas       int // replication factor; 0 for all nodes
	ReplaceAfter   time.Duration
	MoveRate       int // snapshot rate limit, in bytes per second
	DeletedWindow  time.Duration
	PurgeWindow    time.Duration
	MaxFormat      node.Format
	Test           bool        // test mode, see TestServer
	URLFile        string      // test mode: file that receives the endpoint URL
	Chaos          *chaos.Plan // test mode: faults to inject; nil for none
}

// Server is one running node.
type Server struct {
	cfg        Config
	logger     *slog.Logger
	users      *users.Registry
	keys       *encrypt.Keys
	tls        *certs.Pair // for the SQS and admin endpoints; nil for plain HTTP
	peerTLS    *certs.Pair // for mutual TLS; nil for plain TCP between nodes
	policies   *iam.Cache
	authorizer *auth.Authorizer
	listener   net.Listener
	adminPort  net.Listener // nil if there is none
	peerPort   net.Listener // nil on a single-node server
	socket     net.Listener // admin socket in the data directory; nil if it cannot be created
	endpoint   *api.Endpoint
	admin      *admin.Server
	audit      *audit.Log
	console    *console.Console // nil if there is none
	dir        *datadir.Dir
	space      *datadir.Space
	sizes      sizes
	disk       *pebbledisk.Disk
	identity   *peers.Table
	peers      *transport.Transport
	host       *host.Host
	gatherer   *gather.Gatherer
	members    *membership.Reconciler
	started    time.Time
	queues     queueCreator
	repaired   *repair.Result // result of the repair at this start, or nil
	failed     chan error     // the first failure of disk or replica
}

// Start opens a node and its listeners. A new node first joins its cluster, which can block until ctx ends. On an error, Start closes what
// it opened, except after a disk failure, when the process exits anyway.
func Start(ctx context.Context, cfg Config, logger *slog.Logger) (*Server, error) {
	v := &Server{
		cfg: cfg, logger: logger, admin: admin.New(logger), audit: audit.New(logger), started: time.Now(),
		policies: iam.NewCache(iam.Account{ID: cfg.SQS.Account, Region: cfg.SQS.Region}), failed: make(chan error, 1),
	}
	var err error
	if v.queues.file, err = readQueues(&cfg, logger); err != nil {
		return nil, err
	}
	v.users = users.New(v.policies.Account, logger)
	logger.Info(accessText[cfg.Access], "access", cfg.Access)
	if err := v.openEndpoint(ctx); err != nil {
		return nil, errors.Join(err, v.closePorts())
	}
	if err := v.openData(ctx); err != nil {
		err = errors.Join(v.closePorts(), v.handleFailure(ctx, err))
		if v.dir != nil {
			err = errors.Join(err, v.dir.Close())
		}
		return nil, err
	}
	if v.peerPort != nil {
		v.members.ForgetRemoved()
		v.peers.Start(v.peerPort)
	}
	v.openSocket()
	return v, nil
}

// openDir opens the data directory. A new node first obtains its ID from the cluster.
func (v *Server) openDir(ctx context.Context) (err error) {
	if v.dir, err = datadir.Open(v.cfg.DataDir); err != nil {
		return err
	}
	if err = v.dir.Claim(v.cfg.Claim); !errors.Is(err, datadir.ErrNew) {
		return err
	}
	m, err := v.join(ctx, cluster.ID{})
	if err != nil {
		return fmt.Errorf("cannot join the cluster: %w", err)
	}
	if err := errors.Join(v.dir.StageMarker(m), v.dir.CommitMarker()); err != nil {
		return err
	}
	return v.dir.Claim(v.cfg.Claim)
}

// openData opens the data directory and starts the replicas.
func (v *Server) openData(ctx context.Context) (err error) {
	if err := v.openDir(ctx); err != nil {
		return err
	}
	if v.space, err = datadir.OpenSpace(v.cfg.DataDir, v.logger); err != nil {
		return err
	}
	if err := v.repairState(); err != nil {
		return v.explain(err)
	}
	v.sizes = sizesFor(v.space.Total())
	v.disk, err = pebbledisk.OpenDisk(pebbledisk.Settings{
		Dir: v.cfg.DataDir, CacheBytes: cacheBytes,
		LogMemTableBytes: v.sizes.logMemTable, StateMemTableBytes: v.sizes.stateMemTable,
		OnFail:    func(err error) { v.fail(fmt.Errorf("data directory %q: %w", v.cfg.DataDir, err)) },
		Logf:      func(format string, args ...any) { v.logger.Warn(fmt.Sprintf(format, args...)) },
		OnLogSync: v.admin.LogSynced,
	})
	if err != nil {
		return v.explain(err)
	}
	if err := v.openIdentity(ctx); err != nil {
		return errors.Join(v.explain(err), v.disk.Close())
	}
	if err := v.openReplicas(); err != nil {
		v.disk.Close() // may fail for the same reason
		return v.explain(err)
	}
	return nil
}

// openIdentity begins the node's next incarnation.
func (v *Server) openIdentity(ctx context.Context) (err error) {
	v.identity, err = peers.Open(context.WithoutCancel(ctx), peers.Config{
		Identity: identity.Config{
			Node: v.dir.Node, Peers: v.dir.BootstrapMembers, Join: v.dir.Joined(), Address: v.cfg.Address,
			Fail: func(err error) { v.fail(v.explainRejection(err)) },
		},
		Cluster: v.dir.Cluster, Hints: v.hints(), Runtime: goroutine.Runtime{},
		Log: func(post func(func())) disk.Store { return v.disk.Shard(post).Log },
	})
	return err
}

// openReplicas opens the replicas and what connects them with those of other nodes.
func (v *Server) openReplicas() (err error) {
	v.peers = transport.New(transport.Config{
		Table: v.identity, Certificate: v.peerTLS,
		Deliver: func(from node.NodeID, frames []transport.Frame) {
			v.members.Deliver(from, frames)
			v.host.Deliver(from, frames)
		},
		Respond: func(ctx context.Context, question []byte) []byte {
			switch string(question) {
			case admin.ReportRequest:
				return v.admin.EncodedReport()
			case users.UsageQuery:
				return v.users.UsageResponse()
			}
			return v.members.HandleJoin(ctx, question)
		},
		HTTP:       http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { v.gatherer.ServeHTTP(w, r) }),
		OnPeerDown: func(id node.NodeID) { v.host.PeerDown(id) },
		Logger:     v.logger,
	})
	v.users.OpenUsage(users.UsageConfig{
		File: filepath.Join(v.cfg.DataDir, "key-uses.json"), New: v.identity.Incarnation().Number == 1, Unsigned: !v.cfg.Signed(), Others: v.askForUses,
	})
	v.host, err = host.Start(host.Config{
		Replica: v.replicaConfig(), Loops: runtime.GOMAXPROCS(0), MoveRate: v.cfg.MoveRate,
		Disk: v.disk, Peers: v.peers, OnFail: v.replicaFailed, Logger: v.logger,
	})
	if err != nil {
		return err
	}
	v.gatherer = gather.New(v.dir.Node, v.host, v.peers)
	v.users.Open(v.host)
	v.authorizer = auth.New(auth.Config{
		Mode: v.cfg.Access, Policies: v.policies, Users: v.users, Unsigned: !v.cfg.Signed(),
		Backend: &encrypt.Backend{Backend: v.host, Keys: v.keys}, Audit: v.audit,
	})
	v.members = membership.New(membership.Config{
		Self: v.dir.Node, Cluster: v.dir.Cluster, Shards: v.dir.Shards, Account: v.cfg.SQS.Account, Region: v.cfg.SQS.Region,
		Address: v.cfg.Address, Zone: v.cfg.Zone, ReplicationFactor: v.cfg.Replicas, ReplaceAfter: v.cfg.ReplaceAfter,
		Missing: v.identity.Missing, Members: v.gatherer.Members, Replicas: v.host, Network: v.peers, Audit: v.audit, Logger: v.logger,
	})
	n := admin.Node{
		ID: v.dir.Node, Format: v.cfg.MaxFormat, MaxConnections: v.cfg.MaxConnections, MaxQueues: v.cfg.MetricsQueues,
		OpenAccess: v.cfg.OpenAccess, Unsigned: !v.cfg.Signed(), SQS: v.cfg.SQS, Host: v.host, Gather: v.gatherer, Authorizer: v.authorizer,
		Users: v.users, Peers: v.peers, Members: v.members, Space: v.space, DataSize: v.disk.Size, Audit: v.audit, EncryptionKeys: v.keys,
		Certificates: []*certs.Pair{v.tls, v.peerTLS},
	}
	v.admin.Open(n)
	v.openConsole(n)
	return nil
}

// askForUses asks the reachable peers when access keys were last used.
func (v *Server) askForUses(ctx context.Context) (answers [][]byte) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var others []node.NodeID
	for id := range v.peers.Peers() {
		if v.peers.Reaches(id) {
			others = append(others, id)
		}
	}
	all, _ := v.peers.AskAll(ctx, others, users.UsageQuery)
	return slices.Collect(maps.Values(all))
}

// openConsole adds the console to the admin endpoint, unless it is disabled.
func (v *Server) openConsole(n admin.Node) {
	if v.adminPort == nil || v.cfg.Console == console.None {
		return
	}
	v.console = console.New(console.Config{Node: n, Status: v.admin.Status, Rights: v.cfg.Console, Logger: v.logger})
	v.admin.MountConsole(v.console)
}

// hints returns the peer addresses from the settings and from the data directory's marker.
func (v *Server) hints() cluster.Peers {
	hints := cluster.Peers{}
	maps.Copy(hints, v.dir.Peers)
	maps.Copy(hints, v.cfg.Peers)
	return hints
}

func (v *Server) replicaConfig() node.Config {
	c := node.DefaultConfig()
	c.Node, c.Incarnation = v.dir.Node, v.identity.Incarnation().Number
	c.Shards, c.Peers, c.Join = v.dir.Shards, v.dir.BootstrapMembers, v.dir.Joined()
	if c.Join {
		c.Peers = v.dir.Peers.IDs()
	}
	c.KnownNodes = func() []node.NodeID { return v.peers.Peers().IDs() }
	c.Format = v.cfg.MaxFormat
	c.Account, c.Region = v.cfg.SQS.Account, v.cfg.SQS.Region
	c.OnUsers, c.Authorize = v.users.Update, auth.LeaderCheck(v.policies, v.users)
	c.Limits.DeletedQueueWindow = v.cfg.DeletedWindow.Milliseconds()
	c.Limits.PurgeWindow = v.cfg.PurgeWindow.Milliseconds()
	c.Budget = &node.Budget{PendingBytes: pendingBytes, CheckpointBytes: v.sizes.checkpoint, KeepBytes: v.sizes.keep}
	return c
}
