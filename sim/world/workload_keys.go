package world

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

var keyWorkload = workload{
	setUp:  func(w *World) { w.keys = newKeyRotation(w) },
	start:  func(w *World) { w.keys.start() },
	check:  func(w *World) { w.keys.checkReplicated() },
	probes: rarities{probeKeyDenied: common, probeKeyDeniedLater: common, probeGroupRevoked: {Default: 50, Placement: 10}},
}

// keyRotation repeatedly rotates an access key. It calls nodes with new and old keys, as clients sometimes do. The user database determines
// the valid key: key 7 is valid in version 7 only. A revoked key must have no effect in a shard, even if the call was already waiting
// before the revocation, and a valid key must never be denied.
type keyRotation struct {
	world    *World
	random   engine.Random
	latest   uint64             // the latest version written
	valid    uint64             // the version that all shards have
	wasValid []uint64           // every value that valid has had
	applied  []keyPut           // by shard: the latest one in the canonical log
	revoked  *invariant[uint64] // for the valid version
	serves   [groupIDs]bool     // clients' requests may reach the shard
	// documents has the first document of each version in the log of shard 0.
	documents map[uint64]string
}

// keyPut is a command that has advanced a shard's version.
type keyPut struct {
	version, entry uint64
	document       string
	before         *keyPut
}

// documentAfter returns the document of the next put, which may have been abridged.
func (p *keyPut) documentAfter(next *queue.PutUsersCommand) string {
	if base := next.Base.Version; base != 0 && base != p.version {
		engine.Violate(model.Durable, "", "a put of the user database needs version %d, but its shard has version %d", base, p.version)
	}
	return p.document[:next.Base.Head] + next.Document + p.document[uint64(len(p.document))-next.Base.Tail:]
}

const keyPrefix = "key-"

// keyOf returns the number of the rotating key that signed a request, or 0 for any other key.
func keyOf(req wire.Request) uint64 {
	text, _ := strings.CutPrefix(req.By().Identity, keyPrefix)
	number, _ := strconv.ParseUint(text, 10, 64)
	return number
}

// checkKey denies a request whose rotating key is not the node's current one.
func (p *process) checkKey(req wire.Request) *wire.Error {
	if key := keyOf(req); key != 0 && key != p.users.Latest().Version {
		return wire.InvalidToken()
	}
	return nil
}

func (l *keyRotation) checkDocument(p *process, u queue.Users) {
	if p.isFenced() || (p.world.disaster.running && p.world.advancing == p.replica(0)) { // a recovery commits a rival before it replaces it
		return
	}
	if want, known := l.documents[u.Version]; known && u.Document != want { // the first replica gets it before the observer
		engine.Violate(model.NoSilentCorruption, "", "node %d has %q as version %d of the user database, want %q", p.id, u.Document, u.Version,
			want)
	}
}

func newKeyRotation(w *World) *keyRotation {
	l := &keyRotation{
		world: w, random: w.stream("keys"), applied: make([]keyPut, groupIDs),
		documents: map[uint64]string{0: ""}, wasValid: []uint64{0},
	}

	arrivals := map[*model.Operation]int{}
	w.on.Arrived.Subscribe(func(e event.Request) { arrivals[e.Op] = len(l.wasValid) - 1 })
	w.on.Responded.Subscribe(func(e event.Response) {
		if !e.ByShutdown { // no shard has checked the key
			l.checkResponse(w.machine(e.Machine), e.Op.Request, arrivals[e.Op], e.Result)
		}
	})

	w.on.Committed.Subscribe(func(e event.Command) { l.checkApplied(e.At, e.Request) })
	w.on.RolledBack.Subscribe(l.rollBack)

	l.revoked = newInvariant[uint64](w, model.Linearizable, "the change was acknowledged")
	l.revoked.probeNewGroups(probeGroupRevoked)
	enforce(l.revoked, &w.on.Committed, l.unlessShardHas)
	enforce(l.revoked, &w.on.Advanced, l.unlessNodeHas)
	return l
}

func (l *keyRotation) start() {
	if l.world.plan.keys > 0 {
		l.replace()
		l.call()
	}
}

// replace creates the next key at any node, sometimes in a race with a second operator. The previous key is revoked when a change has
// reached all shards.
func (l *keyRotation) replace() {
	const racePercent = 20
	w := l.world
	l.latest++
	if l.random.Chance(racePercent) {
		w.operator.try("key create", commandTimeout, l.create("second operator"), func(error) {})
	}
	w.operator.insist("key create", l.create("first operator"), func() { l.later(w.plan.keys, l.replace) })
}

// create returns a command that creates the latest key, unless another operator does so first.
func (l *keyRotation) create(by string) adminCommand {
	next := queue.Users{Version: l.latest, Document: fmt.Sprintf("%s%d of the %s", keyPrefix, l.latest, by)}
	exists := wire.BadValue("key", by, "it exists")
	return func(ctx context.Context, at *process) error {
		if l.world.clients.stopped {
			return nil
		}

		shards := at.daemon.Host.Shards()
		err := changeUsers(ctx, at, func(now queue.Users) (queue.Users, *wire.Error) {
			if now.Version >= next.Version && now != next {
				return now, exists
			}
			return next, nil
		})
		switch {
		case err == exists:
			return nil
		case err != nil:
			return err
		}

		at.acknowledge("sqsd key create", func(*process) string { return l.unlessEnforced(next, shards) })
		l.setValid(max(l.valid, next.Version))
		return nil
	}
}

// unlessEnforced is the postcondition of a change: the shards that its node knew have it, and so do all others that serve clients.
func (l *keyRotation) unlessEnforced(u queue.Users, shards int) string {
	if l.documents[u.Version] != u.Document {
		return fmt.Sprintf("the user database has %q instead of %q", l.documents[u.Version], u.Document)
	}

	for shard, put := range l.applied[:l.world.plan.cluster.shards] {
		if shard >= shards && !l.serves[shard] {
			continue
		}
		if put.version < u.Version && !l.world.disaster.running { // else a recovery may be between its rollback and its commands
			return fmt.Sprintf("%v has version %d of the user database instead of %d", model.Shard(shard), put.version, u.Version)
		}
	}
	return ""
}

func (l *keyRotation) setValid(version uint64) {
	if version != l.valid {
		l.valid = version
		l.wasValid = append(l.wasValid, version)
		l.revoked.endAll()
		l.revoked.begin(version)
	}
}

// unlessShardHas checks that a shard has an acknowledged version before it serves anything, however new the shard is.
func (l *keyRotation) unlessShardHas(version uint64, _ time.Duration, e event.Command) string {
	shard := e.Shard
	switch c := e.Request.(type) {
	case wire.QueueRequest, *wire.CreateQueueRequest, *queue.IngestCommand:
	case *queue.SplitCommand: // from now on the parent may redirect requests
		if !c.Migrate || e.Result.Err != nil || l.world.disaster.strikes > 0 {
			return ""
		}
		shard = topology.ShardID(c.Shards - 1)
	default:
		return ""
	}

	l.serves[shard] = true
	if has := l.applied[shard].version; has < version && !l.world.disaster.running {
		return fmt.Sprintf("%v serves clients with version %d of the user database instead of %d", model.Shard(shard), has, version)
	}
	return ""
}

// unlessNodeHas checks that a node uses the version that its replica has, whether that came from the log, a snapshot or the disk.
func (l *keyRotation) unlessNodeHas(version uint64, _ time.Duration, e event.Progress) string {
	p := l.world.machine(e.Machine)
	s := e.Status
	has := p.users.Latest().Version
	if has >= version || s.Failed != nil || p.hasLostData() || !s.Members.Has(s.Member) || l.world.disaster.running {
		return ""
	}

	for put := &l.applied[e.Shard]; put.version > has; put = put.before {
		if put.entry <= s.Applied {
			return fmt.Sprintf("node %d uses version %d of the user database while its replica of %v has version %d", p.id, has,
				model.Shard(e.Shard), put.version)
		}
	}
	return ""
}

// rollBack forgets the changes that no survivor of a disaster has seen. The recovered shard must have all others.
func (l *keyRotation) rollBack(e event.Rollback) {
	seen := lists.Max(l.world.sound(), func(p *process) uint64 { return p.users.Latest().Version })

	l.serves[e.Shard] = false
	l.setValid(min(l.valid, seen))
	for l.applied[e.Shard].entry > e.Kept {
		l.applied[e.Shard] = *l.applied[e.Shard].before
	}

	if e.Shard == 0 {
		maps.DeleteFunc(l.documents, func(version uint64, _ string) bool { return version > max(seen, l.applied[0].version) })
	}
}

// checkReplicated waits until all shards have the latest version that any has. A change that was interrupted must not stay half done.
func (l *keyRotation) checkReplicated() {
	w := l.world
	behind := func(put keyPut) bool { return put.version < l.applied[0].version }
	if !w.Until(w.Now()+recoveryTime, func() bool { return !slices.ContainsFunc(l.applied[:w.shards()], behind) }) {
		engine.Violate(model.Live, "", "%v still lacks version %d of the user database %v after all faults ended",
			model.Shard(slices.IndexFunc(l.applied, behind)), l.applied[0].version, recoveryTime)
	}
}

func (l *keyRotation) later(mean time.Duration, then func()) {
	l.world.After(l.random.Spread(mean), func() {
		if !l.world.clients.stopped {
			then()
		}
	})
}

// submitTo hands a call to a machine's replica of a shard, if that is open.
func (p *process) submitTo(shard int, req wire.Request, done func(replica.Result)) {
	if p.open && shard < len(p.members) {
		p.event(shard, func() { p.members[shard].replica.Submit(&replica.Call{Request: req, Done: done}) })
	}
}

// signed is the percentage of client calls that are signed with one of the latest keys.
const signed = 20

// signer returns the key that signs a client's call, or "" for the client's own key.
func (l *keyRotation) signer(operation int) string {
	r := engine.NewNumberedRandom(l.world.plan.environment(), "signer", operation)
	if l.latest == 0 || l.world.clients.stopped || !r.Chance(signed) {
		return ""
	}
	return l.oneOfLatest(r)
}

func (l *keyRotation) oneOfLatest(r engine.Random) string {
	return keyPrefix + strconv.FormatUint(l.latest-min(l.latest-1, uint64(r.Between(0, 2))), 10)
}

// isBarred reports whether a call was denied because of its key.
func isBarred(r replica.Result) bool { return r.Err != nil && r.Err.Code == wire.UnrecognizedClient }

// checkResponse checks that a request was served or denied correctly. arrival is the last index of wasValid when it arrived.
func (l *keyRotation) checkResponse(p *process, req wire.Request, arrival int, r replica.Result) {
	key := keyOf(req)
	valid := slices.Min(l.wasValid[arrival:]) // a recovery may have undone the revocation since
	switch {
	case key == 0:
	case r.Err == nil && key < valid && r.At.Read && wire.IsSend(req):
		// An earlier attempt may have taken effect before the revocation. checkApplied detects any effect of this one.
	case r.Err == nil && key < valid:
		engine.Violate(model.Linearizable, req.Resource().Key(),
			"node %d served %s with access key %d, which was revoked before the request arrived", p.id, req.Action(), key)
	case isBarred(r) && key == valid && key == l.latest:
		engine.Violate(model.Linearizable, req.Resource().Key(), "node %d denied %s with access key %d, which is valid", p.id, req.Action(), key)
	case isBarred(r) && key < valid:
		l.world.probe(probeKeyDenied)
	case isBarred(r) && key == valid:
		l.world.probe(probeKeyDeniedLater)
	}
}

// call uses one of the latest keys for a read, or for a command that changes nothing.
func (l *keyRotation) call() {
	arrival := len(l.wasValid) - 1
	by := wire.Caller{Identity: l.oneOfLatest(l.random)}
	req := oneOf[wire.Request](l.random, &queue.BarrierCommand{Caller: by}, &queue.GetUsersCommand{Caller: by})

	shards := l.world.plan.cluster.first()
	for l.world.plan.adminScenarios && l.world.plan.Profile != Recovery && l.serves[shards] { // a recovery may undo the shard during the call
		shards++
	}

	shard := l.random.IntN(shards)
	p := oneOf(l.random, l.world.cluster()...)
	p.submitTo(shard, req, func(r replica.Result) {
		l.checkResponse(p, req, arrival, r)
		if u, ok := r.Response.(*queue.Users); ok {
			l.checkDocument(p, *u)
		}
	})

	l.later(50*time.Millisecond, l.call)
}

const (
	probeKeyDenied      replica.Probe = "key: denied after it was revoked"
	probeKeyDeniedLater replica.Probe = "key: revoked while its request waited"
)

// checkApplied checks a command when the first replica applies it.
func (l *keyRotation) checkApplied(at replica.Position, cmd wire.Request) {
	last := &l.applied[at.Shard]
	if put, ok := cmd.(*queue.PutUsersCommand); ok && put.Version > last.version {
		*last = keyPut{put.Version, at.Index, last.documentAfter(put), new(*last)}
		if at.Shard == 0 {
			l.documents[put.Version] = cmp.Or(l.documents[put.Version], last.document)
			l.latest = max(l.latest, put.Version)
		}
	}

	if _, recovers := cmd.(*queue.RecoverCommand); recovers && at.Shard != topology.ControlShard && last.version < l.valid {
		engine.Violate(model.Durable, "", "%v was recovered with version %d of the user database, although a survivor has version %d",
			model.Shard(at.Shard), last.version, l.valid)
	}
	if key := keyOf(cmd); key != 0 && key < last.version && at.Index > last.entry {
		engine.Violate(model.Linearizable, "", "%s with access key %d was executed in entry %d of %v, but the key was revoked in entry %d",
			cmd.Action(), key, at.Index, model.Shard(at.Shard), last.entry)
	}
}
