package users

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/cmd/sqsd/internal/auth/iam"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Register is who may call, as a node knows it. It may be used from many goroutines.
type Register struct {
	account iam.Account
	logger  *slog.Logger
	shards  Shards
	running context.Context    // until Close
	Close   context.CancelFunc // ends what it does by itself

	file      atomic.Pointer[map[string]holder] // by access key: who is in the credentials file
	latest    atomic.Pointer[edition]
	taking    sync.Mutex                 // held to change latest and handovers
	handovers map[node.ShardID]*handover // under way
	reads     reads
	uses      uses
}

// Shards are those of the cluster, as the node's host reaches them.
type Shards interface {
	wire.Backend
	// Shards is their number.
	Shards() int
	// Insist has one of them carry out a command that may come twice. It tries again while the shard has no leader, until ctx ends.
	Insist(context.Context, node.ShardID, wire.Request) (wire.Response, *wire.Error)
}

// edition is a document, read.
type edition struct {
	queue.Users
	holders map[string]holder // by access key: those who can sign
}

// holder is somebody who has a key pair.
type holder struct {
	wire.Credential
	iam.User
}

// New makes a register that knows nobody yet.
func New(account iam.Account, logger *slog.Logger) *Register {
	r := &Register{account: account, logger: logger, handovers: map[node.ShardID]*handover{}, reads: reads{turn: make(chan struct{}, 1)},
		uses: uses{known: Uses{Days: map[string]string{}}, saved: true}}
	r.running, r.Close = context.WithCancel(context.Background())
	r.file.Store(&map[string]holder{})
	r.latest.Store(&edition{})
	return r
}

// Open tells the register where the shards are. Only [Register.Take] may come before.
func (r *Register) Open(shards Shards) { r.shards = shards }

// Take takes a document if it is newer than the one that is known.
func (r *Register) Take(u queue.Users) {
	r.taking.Lock()
	defer r.taking.Unlock()
	if before := r.latest.Load(); u.Version > before.Version {
		r.latest.Store(r.read(u, before))
		r.noteUses(before)
	}
}

// read finds out who can sign. Whoever has a policy that is not understood may do nothing.
func (r *Register) read(u queue.Users, before *edition) *edition {
	e := &edition{u, map[string]holder{}}
	d, err := parse(u.Document)
	if err != nil {
		r.logger.Error("the users are not understood: nobody of them can call", "version", u.Version)
		return e
	}
	for _, u := range d.Users {
		user, err := rights(r.account, u.Name, u.Policies)
		if err != nil {
			r.logger.Error("a user has a policy that is not understood, and may do nothing", "user", u.Name, "error", err)
			user = r.account.DeniedUser(u.Name, err)
		}
		for _, k := range u.Keys {
			if k.Secret != "" && !u.Disabled {
				used := before.holders[k.ID].Used
				if used == nil {
					used = new(atomic.Bool)
				}
				e.holders[k.ID] = holder{wire.Credential{Secret: k.Secret, SessionToken: k.Token, Expires: k.Ends, Used: used}, user}
			}
		}
	}
	return e
}

// Faults are what cannot exist in the policies of those who can sign, by user and sorted.
func (r *Register) Faults() (all []string) {
	for _, holders := range []map[string]holder{r.latest.Load().holders, *r.file.Load()} {
		for _, h := range holders {
			if h.Fault != nil {
				all = append(all, h.Name()+": "+h.Fault.Error())
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Nobody says that no user has a key that can sign, as far as this node knows.
func (r *Register) Nobody() bool { return len(r.latest.Load().holders)+len(*r.file.Load()) == 0 }

// holder finds who has an access key, as far as this node knows.
func (r *Register) holder(accessKey string) (h holder, known bool) {
	if IsKey(accessKey) {
		h, known = r.latest.Load().holders[accessKey]
	} else {
		h, known = (*r.file.Load())[accessKey]
	}
	return h, known
}

// User is whoever has an access key that is good now, as far as this node knows; the zero User if nobody has it.
func (r *Register) User(accessKey string) iam.User {
	user, _ := r.Judge(accessKey)
	return user
}

// Judge is User, and says why there is none.
func (r *Register) Judge(accessKey string) (iam.User, *wire.Error) {
	switch h, known := r.holder(accessKey); {
	case !known:
		return iam.User{}, wire.InvalidToken()
	case h.Expired(time.Now()):
		return iam.User{}, wire.TokenExpired()
	default:
		return h.User, nil
	}
}

// Lookup finds the key pair of an access key; the zero Credential if nobody has it. One that all nodes know may be new: then a
// leader is asked.
func (r *Register) Lookup(ctx context.Context, accessKey string) (wire.Credential, *wire.Error) {
	h, known := r.holder(accessKey)
	if !known && IsKey(accessKey) {
		if err := r.refresh(ctx); err != nil {
			return wire.Credential{}, err
		}
		h, _ = r.holder(accessKey)
	}
	return h.Credential, nil
}

// Confirm refuses an access key that all nodes know and that is not good any more, whatever this node knew. Whoever decides something by
// [Register.User] that no leader judges must ask first.
func (r *Register) Confirm(ctx context.Context, accessKey string) *wire.Error {
	if !IsKey(accessKey) {
		return nil
	}
	if err := r.refresh(ctx); err != nil {
		return err
	}
	_, err := r.Judge(accessKey)
	return err
}
