package queue

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"sqsd/wire"
)

// scriptShards holds the two machines of a script. Queues named "far*" are on shard 1 and all others on shard 0. Queues named "later*"
// migrate to shard 1 in a split.
type scriptShards struct {
	stores   [2]*memoryStore
	machines [2]*Machine
	// commands and responses hold the transfers in progress, by their names in the script.
	commands  map[string]*AcceptCommand
	responses map[string]*AcceptResponse
}

func scriptShard(queueName string) uint32 {
	if strings.HasPrefix(queueName, "far") {
		return 1
	}
	return 0
}

func scriptNext(queueName string, shard uint32) uint32 {
	if shard == 0 && strings.HasPrefix(queueName, "later") {
		return 1
	}
	return math.MaxUint32
}

// useFor selects the shard that serves a queue name.
func (s *script) useFor(queueName string) {
	shard := scriptShard(queueName)
	if s.machines[0].place(queueName) == Migrated {
		shard = 1
	}
	s.use(shard)
}

// migrate moves every queue that belongs on shard 1 there, one at a time.
func (s *script) migrate() (out string) {
	s.copy()
	for chunk, to := s.machine.NextChunk("", 1<<20); chunk != nil; chunk, to = s.machine.NextChunk("", 1<<20) {
		name := s.machine.split.name
		if chunk.IsPrecopy() {
			s.apply(&FreezeCommand{})
			continue
		}
		s.use(to)
		ingested := s.apply(chunk).Response.(*IngestResponse).Ingested
		s.use(0)
		s.apply(&CutoverCommand{Number: ingested})
		if chunk.IsFinal() {
			out += name + " has left\n"
		}
		s.copy()
	}
	return out
}

// copy begins to copy the next queue.
func (s *script) copy() {
	s.use(0)
	s.apply(&SplitCommand{Shards: 2, Migrate: true})
	if _, name := s.machine.PendingMigrations(); name != "" {
		s.apply(&CopyCommand{QueueName: name})
	}
}

// use points s.machine and s.store at a shard.
func (s *script) use(shard uint32) { s.store, s.machine = s.stores[shard], s.machines[shard] }

// openAll restarts both machines from their stores.
func (s *script) openAll() {
	for i := range s.machines {
		m, err := Open(s.stores[i], Config{
			Account: "000000000000", Region: "local", Shard: uint32(i), ShardOf: scriptShard, NextShard: scriptNext,
			Probe: func(name string) { s.probes[name] = true },
		})
		if err != nil {
			s.t.Fatal(err)
		}
		s.machines[i] = m
		s.use(uint32(i))
		s.check()
	}
	s.use(0)
}

// advance ticks both machines, and prints the time of shard 0 if it lags behind the script's clock.
func (s *script) advance() string {
	for _, shard := range []uint32{1, 0} {
		s.use(shard)
		s.apply(&TickCommand{})
	}
	if s.machine.Now() != s.clock {
		return fmt.Sprintf("now %d of %d\n", s.machine.Now(), s.clock)
	}
	return ""
}

// transferStep runs a transfer or split verb. ok is false for any other verb.
func (s *script) transferStep(verb string, args scriptArgs) (out string, ok bool) {
	name := args.name(0)
	switch verb {
	case "pack":
		s.use(uint32(args.number("from", 0)))
		return s.pack(name, args), true
	case "copy":
		s.copy()
		return "", true
	case "split":
		return s.migrate(), true
	case "accept":
		cmd := s.commands[name]
		if cmd == nil {
			return "nothing was packed\n", true
		}
		s.use(cmd.To)
		s.responses[name] = s.apply(cmd).Response.(*AcceptResponse)
		out := fmt.Sprint(s.responses[name].Outcomes)
		if slices.Contains(args.words, "quiet") {
			out = fmt.Sprint(len(s.responses[name].Outcomes))
		}
		return fmt.Sprintf("outcomes from %d on: %s\n", s.responses[name].First, out), true
	case "settle":
		cmd := s.commands[name]
		if cmd == nil {
			return "", true
		}
		resp := s.responses[name]
		s.use(cmd.From)
		s.apply(&SettleCommand{To: cmd.To, First: resp.First, Outcomes: resp.Outcomes})
		return "", true
	}
	return "", false
}

// pack builds the next AcceptCommand for the other shard and saves it under name.
func (s *script) pack(name string, args scriptArgs) string {
	to := 1 - s.machine.config.Shard
	cmd := s.machine.NextTransfers(to, args.number("bytes", 1<<20))
	if (cmd != nil) != (len(s.machine.TransferTargets()) > 0) {
		return fmt.Sprintf("transfers to %v\n", s.machine.TransferTargets())
	}
	delete(s.responses, name)
	delete(s.commands, name)
	if cmd == nil {
		return "nothing\n"
	}
	s.commands[name] = cmd
	out := ""
	for i, m := range cmd.Transfers {
		if slices.Contains(args.words, "quiet") && i > 0 && i < len(cmd.Transfers)-1 {
			continue
		}
		out += fmt.Sprintf("%d: %s from %s to %s\n", cmd.First+uint64(i), m.record.body, m.Source, m.Target)
	}
	return out
}

// apply runs one command in a round of its own. The command and its result both round-trip through their encodings.
func (s *script) apply(req wire.Request) Result {
	decoded, err := DecodeCommand(AppendCommand(nil, req))
	if err != nil {
		s.t.Fatal(err)
	}
	s.begin()
	result := s.machine.Apply(decoded, true)
	s.machine.Flush()
	s.check()
	result, err = decodeResult(encodeResult(result))
	if err != nil {
		s.t.Fatal(err)
	}
	return result
}
