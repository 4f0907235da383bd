package world

import (
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"sqsd/model/lists"
	"sqsd/node/topology"
	"sqsd/sim/internal/simdisk"
)

// fastest is the maximum clock drift, in parts per million.
const fastest = 500_000

// settings returns the fields that follow the victim in the fault's line.
func (e *FaultEvent) settings() []setting {
	return lists.Map(e.Kind.fields, e.setting)
}

func (e *FaultEvent) setting(name string) setting {
	switch name {
	case "for":
		return duration(name, &e.Duration, 0, longest)
	case "restarts", "times":
		return list(name, &e.Times, time.Duration.String, time.ParseDuration)
	case "late":
		return duration(name, &e.Delay, 0, 5*time.Second)
	case "expiring":
		return omitEmpty(duration(name, &e.Delay, 0, time.Minute))
	case "with", "off":
		return nodeList(name, &e.Side)
	case "back", "lost":
		return omitEmpty(nodeList(name, &e.Side))
	case "to", "from", "by":
		return value(name, &e.Peer, nodeText, parseNode)
	case "file":
		return value(name, &e.damage, simdisk.Damage.String, simdisk.ParseDamage)
	case "older":
		return duration(name, &e.Age, 0, longest)
	case "state":
		return boolean(name, &e.State)
	case "corrupt", "rebuilt", "repeated":
		return omitEmpty(boolean(name, &e.State))
	case "lasting":
		return boolean(name, &e.Persistent)
	case "first":
		return number(name, &e.First, 0, 1000)
	case "last":
		return number(name, &e.Last, 0, 1000)
	case "full":
		return omitEmpty(boolean(name, &e.Full))
	case "skew":
		return duration(name, &e.Skew, -maxWrongClock, maxWrongClock)
	case "then":
		return duration(name, &e.SkewAfter, -longest, longest)
	case "ppm":
		return number(name, &e.Drift, -fastest, fastest)
	case "shard":
		return number(name, &e.Shard, 0, math.MaxInt32)
	case "count":
		return number(name, &e.Count, 1, math.MaxInt32)
	case "frame":
		return value(name, &e.Frame, hex.EncodeToString, hex.DecodeString)
	}
	panic("unreachable: no fault has a field " + name)
}

// IsAdmin reports whether the event is a deliberate operator action, which clients must not notice.
func (e *FaultEvent) IsAdmin() bool { return e.Kind.admin && len(e.Side) == 0 }

// line is the event's line in a script, without its time.
func (e *FaultEvent) line() string { return e.class() + " " + e.text() }

// class is the first word of the event's line.
func (e *FaultEvent) class() string {
	if e.IsAdmin() {
		return "admin"
	}
	return "fault"
}

// text formats the fault without its time.
func (e *FaultEvent) text() string {
	words := []string{e.Kind.word()}
	if e.Node != 0 {
		words = append(words, nodeText(e.Node))
	}

	for _, s := range e.settings() {
		if s.isLeftOut() {
			continue
		}
		words = append(words, s.name, s.text())
	}
	return strings.Join(words, " ")
}

// parseFault is the inverse of text.
func parseFault(words []string) (e FaultEvent, err error) {
	if len(words) == 0 {
		return e, unknownWord("fault", "", faultKinds, (*faultKind).word)
	}

	k := slices.IndexFunc(faultKinds, func(k *faultKind) bool { return k.word() == words[0] })
	if k < 0 {
		return e, unknownWord("fault", words[0], faultKinds, (*faultKind).word)
	}

	e.Kind = faultKinds[k]
	words = words[1:]
	if !e.Kind.everyone {
		if len(words) == 0 {
			return e, fmt.Errorf("%s names no node", e.Kind.word())
		}
		if e.Node, err = parseNode(words[0]); err != nil {
			return e, fmt.Errorf("node %q: %w", words[0], err)
		}
		words = words[1:]
	}

	return e, parseSettings(e.settings(), words)
}

// check rejects a fault that is invalid for the cluster.
func (e *FaultEvent) check(p *Plan) error {
	for _, id := range append([]topology.NodeID{e.Node, e.Peer}, e.Side...) {
		if most := p.cluster.nodes + p.cluster.spares; int(id) > most {
			return fmt.Errorf("there is no node n%d, the cluster has %d", id, most)
		}
	}

	switch {
	case p.faultFree && !e.IsAdmin():
		return fmt.Errorf("faults are not allowed in a fault-free run")
	case !slices.Contains(p.groups(), int(e.Shard)):
		return fmt.Errorf("there is no shard %d, the cluster has %d", e.Shard, p.cluster.shards)
	case slices.ContainsFunc(e.Times, func(d time.Duration) bool { return d < 0 || d > longest }):
		return fmt.Errorf("a time is negative or longer than %v", longest)
	case e.Kind.check != nil:
		return e.Kind.check(e, p)
	}
	return nil
}
