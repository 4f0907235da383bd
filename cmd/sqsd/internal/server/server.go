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
	"sqsd/cmd/sqsd/internal/cluster"
	"sqsd/cmd/sqsd/internal/cluster/gather"
	"sqsd/cmd/sqsd/internal/cluster/membership"
	"sqsd/cmd/sqsd/internal/cluster/transport"
	"sqsd/cmd/sqsd/internal/datadir"
	"sqsd/cmd/sqsd/internal/datadir/repair"
	"sqsd/cmd/sqsd/internal/encrypt"
	"sqsd/cmd/sqsd/internal/host"
	"sqsd/cmd/sqsd/internal/testserver/chaos"
	"sqsd/node"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/identity"
	"sqsd/wire"
)

// Config is what a server is told, checked.
type Config struct {
	datadir.Claim
	Join           []string // addresses of nodes of the cluster to join on a new data directory
	DataDir        string
	Listen         string
	AdminListen    string // for operators; empty for DefaultAdminListen, or the next free one
	MetricsQueues  int    // queues that have metrics of their own
	Console        console.Rights
	PeerListen     string
	TLSCert        string      // file with the certificate for HTTPS; empty for plain HTTP
	TLSKey         string      // file with its key
	PeerCerts      string      // directory with what nodes show each other; empty if the network between them is private
	Credentials    string      // file; empty if nothing says who calls
	Access         auth.Mode   // what policies are for
	SealKeys       string      // file; empty if messages are not encrypted
	Queues         string      // file with queues that are made if they are missing; empty if there is none
	OpenAccess     bool        // also for those who are not on this machine
	SQS            wire.Config // account, region and public URL
	TrustForwarded bool
	WebOrigins     []string // sites whose pages may call though nobody signs
	MaxConnections int
	Zone           string
	Replicas       int // nodes on which each shard is to live; 0 for all
	ReplaceAfter   time.Duration
	MoveRate       int // bytes a second that this node sends to new replicas
	DeletedWindow  time.Duration
	PurgeWindow    time.Duration
	MaxFormat      node.Format
	Test           bool        // the server is for tests: see TestServer
	URLFile        string      // gets the URL of a server for tests
	Chaos          *chaos.Plan // how that misbehaves; nil if it does not
}

// Server is one running node.
type Server struct {
	cfg       Config
	logger    *slog.Logger
	users     *users.Register
	seals     *encrypt.Keys
	tls       *certs.Pair // what clients and operators see; nil for plain HTTP
	peerTLS   *certs.Pair // what other nodes see; nil if the network between them is private
	policies  *iam.Cache
	gate      *auth.Gate
	listener  net.Listener
	adminPort net.Listener // nil if there is none
	peerPort  net.Listener // nil if the node is alone
	socket    net.Listener // in the data directory, for operators; nil if it cannot be there
	endpoint  *api.Endpoint
	operator  *admin.Operator
	audit     *audit.Log
	console   *console.Console // nil if there is none
	dir       *datadir.Dir
	space     *datadir.Space
	sizes     sizes
	disk      *pebbledisk.Disk
	identity  *host.Identity
	peers     *transport.Transport
	host      *host.Host
	survey    *gather.Survey
	members   *membership.Reconciler
	started   time.Time
	queues    firstQueues
	mended    *repair.Reported // what was found in the state that this start has made anew, or nil
	failed    chan error       // the first failure of disk or replica
}

// Start brings a node up to the point where it takes connections. A new node joins its cluster first, which may take until ctx
// ends. What Start has opened it closes again on an error, except after a failure of the disk, when the process ends anyway.
func Start(ctx context.Context, cfg Config, logger *slog.Logger) (*Server, error) {
	v := &Server{
		cfg: cfg, logger: logger, operator: admin.New(logger), audit: audit.New(logger), started: time.Now(),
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
		err = errors.Join(v.closePorts(), v.judge(ctx, err))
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

// openDir opens the data directory of this node. A new node gets its number for that.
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
	if err := errors.Join(v.dir.Renew(m), v.dir.Complete()); err != nil {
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
	if err := v.mend(); err != nil {
		return v.explain(err)
	}
	v.sizes = sizesFor(v.space.Total(), v.dir.Shards)
	v.disk, err = pebbledisk.OpenDisk(pebbledisk.Settings{
		Dir: v.cfg.DataDir, CacheBytes: cacheBytes,
		LogMemTableBytes: v.sizes.logMemTable, StateMemTableBytes: v.sizes.stateMemTable,
		OnFail:    func(err error) { v.fail(fmt.Errorf("data directory %q: %w", v.cfg.DataDir, err)) },
		Logf:      func(format string, args ...any) { v.logger.Warn(fmt.Sprintf(format, args...)) },
		OnLogSync: v.operator.LogSynced,
	})
	if err != nil {
		return v.explain(err)
	}
	if err := v.openIdentity(); err != nil {
		return errors.Join(v.explain(err), v.disk.Close())
	}
	if err := v.openReplicas(); err != nil {
		v.disk.Close() // may fail for the same reason
		return v.explain(err)
	}
	return nil
}

// openIdentity begins the node's next incarnation.
func (v *Server) openIdentity() (err error) {
	v.identity, err = host.OpenIdentity(v.disk, identity.Config{
		Node: v.dir.Node, Peers: v.dir.Founders, Join: v.dir.Joined(), Address: v.cfg.Address,
		Fail: func(err error) { v.fail(v.refused(err)) },
	})
	return err
}

// openReplicas opens the replicas and what connects them with those of other nodes.
func (v *Server) openReplicas() (err error) {
	v.peers = transport.New(transport.Config{
		Cluster: v.dir.Cluster, Self: v.dir.Node, Address: v.cfg.Address, Hints: v.hints(), Identity: v.identity,
		Certificate: v.peerTLS,
		Deliver: func(from node.NodeID, frames []transport.Frame) {
			v.members.Deliver(from, frames)
			v.host.Deliver(from, frames)
		},
		Answer: func(ctx context.Context, question []byte) []byte {
			switch string(question) {
			case admin.Question:
				return v.operator.Answer()
			case users.UsesQuestion:
				return v.users.AnswerUses()
			}
			return v.members.Admit(ctx, question)
		},
		HTTP:   http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { v.survey.ServeHTTP(w, r) }),
		Gone:   func(id node.NodeID) { v.host.Gone(id) },
		Logger: v.logger,
	})
	v.users.OpenUses(users.UsesConfig{
		File: filepath.Join(v.cfg.DataDir, "key-uses.json"), New: v.identity.Incarnation() == 1, Unsigned: !v.cfg.Signed(), Others: v.askForUses,
	})
	v.host, err = host.Start(host.Config{
		Replica: v.replicaConfig(), Loops: runtime.GOMAXPROCS(0), MoveRate: v.cfg.MoveRate,
		Disk: v.disk, Peers: v.peers, OnFail: v.replicaFailed, Logger: v.logger,
	})
	if err != nil {
		return err
	}
	v.survey = gather.New(v.dir.Node, v.host, v.peers)
	v.users.Open(v.host)
	v.gate = auth.New(auth.Config{
		Mode: v.cfg.Access, Policies: v.policies, Users: v.users, Unsigned: !v.cfg.Signed(),
		Backend: &encrypt.Backend{Backend: v.host, Keys: v.seals}, Audit: v.audit,
	})
	v.members = membership.New(membership.Config{
		Self: v.dir.Node, Cluster: v.dir.Cluster, Shards: v.dir.Shards, Account: v.cfg.SQS.Account, Region: v.cfg.SQS.Region,
		Address: v.cfg.Address, Zone: v.cfg.Zone, Wanted: v.cfg.Replicas, ReplaceAfter: v.cfg.ReplaceAfter,
		Missing: v.identity.Missing, Members: v.survey.Members, Replicas: v.host, Network: v.peers, Audit: v.audit, Logger: v.logger,
	})
	n := admin.Node{
		ID: v.dir.Node, Format: v.cfg.MaxFormat, MaxConnections: v.cfg.MaxConnections, MaxQueues: v.cfg.MetricsQueues,
		OpenAccess: v.cfg.OpenAccess, Unsigned: !v.cfg.Signed(), SQS: v.cfg.SQS, Host: v.host, Survey: v.survey, Gate: v.gate, Users: v.users,
		Peers: v.peers, Members: v.members, Space: v.space, DataSize: v.disk.Size, Audit: v.audit, Seals: v.seals,
		Certificates: []*certs.Pair{v.tls, v.peerTLS},
	}
	v.operator.Open(n)
	v.openConsole(n)
	return nil
}

// askForUses asks the nodes that can be reached when keys were used.
func (v *Server) askForUses(ctx context.Context) (answers [][]byte) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var others []node.NodeID
	for id := range v.peers.Peers() {
		if v.peers.Reaches(id) {
			others = append(others, id)
		}
	}
	all, _ := v.peers.AskAll(ctx, others, users.UsesQuestion)
	return slices.Collect(maps.Values(all))
}

// openConsole adds the console to what operators have, unless it is not wanted.
func (v *Server) openConsole(n admin.Node) {
	if v.adminPort == nil || v.cfg.Console == console.None {
		return
	}
	v.console = console.New(console.Config{Node: n, Status: v.operator.Status, Rights: v.cfg.Console, Logger: v.logger})
	v.operator.Show(v.console)
}

// hints are where peers may be: as the settings say, or as it was when this node began.
func (v *Server) hints() cluster.Peers {
	hints := cluster.Peers{}
	maps.Copy(hints, v.dir.Peers)
	maps.Copy(hints, v.cfg.Peers)
	return hints
}

func (v *Server) replicaConfig() node.Config {
	c := node.DefaultConfig()
	c.Node, c.Incarnation = v.dir.Node, v.identity.Incarnation()
	c.Shards, c.Peers, c.Join = v.dir.Shards, v.dir.Founders, v.dir.Joined()
	if c.Join {
		c.Peers = v.dir.Peers.IDs()
	}
	c.Known = func() []node.NodeID { return v.peers.Peers().IDs() }
	c.Format = v.cfg.MaxFormat
	c.Account, c.Region = v.cfg.SQS.Account, v.cfg.SQS.Region
	c.Users, c.Judge = v.users.Take, auth.Judge(v.policies, v.users)
	c.Limits.DeletedQueueWindow = v.cfg.DeletedWindow.Milliseconds()
	c.Limits.PurgeWindow = v.cfg.PurgeWindow.Milliseconds()
	c.CheckpointBytes, c.KeepBytes = v.sizes.checkpoint, v.sizes.keep
	c.MaxPendingBytes = max(pendingBytes/c.Shards, 8<<20)
	return c
}
