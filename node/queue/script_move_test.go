package queue

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"sqsd/wire"
)

// sides is the machines of a script: that of shard 1 has the queues whose names start with "far", that of shard 0 the
// others. Those whose names start with "later" go from there to shard 1 when they leave.
type sides struct {
	stores   [2]*memoryStore
	machines [2]*Machine
	// commands and answers are the transfers on their way, by the names that the script gives them.
	commands map[string]*AcceptCommand
	answers  map[string]*AcceptResponse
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

// useFor uses the shard that has a queue, or would get it.
func (s *script) useFor(queueName string) {
	shard := scriptShard(queueName)
	if s.machines[0].place(queueName) == Migrated {
		shard = 1
	}
	s.use(shard)
}

// leave lets the queues that belong to shard 1 go there, one after the other.
func (s *script) leave() (out string) {
	s.copy()
	for part, to := s.machine.NextChunk("", 1<<20); part != nil; part, to = s.machine.NextChunk("", 1<<20) {
		name := s.machine.split.name
		if part.IsPrecopy() {
			s.apply(&FreezeCommand{})
			continue
		}
		s.use(to)
		came := s.apply(part).Response.(*IngestResponse).Ingested
		s.use(0)
		s.apply(&CutoverCommand{Number: came})
		if part.IsFinal() {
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

// use makes the machine of a shard the one that s.machine is.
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

// advance brings both machines to the time of the clock, and says if the first is not there.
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

// transferStep carries out a step of a transfer; ok is false if the verb is not one.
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
		return s.leave(), true
	case "accept":
		cmd := s.commands[name]
		if cmd == nil {
			return "nothing was packed\n", true
		}
		s.use(cmd.To)
		s.answers[name] = s.apply(cmd).Response.(*AcceptResponse)
		out := fmt.Sprint(s.answers[name].Outcomes)
		if slices.Contains(args.words, "quiet") {
			out = fmt.Sprint(len(s.answers[name].Outcomes))
		}
		return fmt.Sprintf("outcomes from %d on: %s\n", s.answers[name].First, out), true
	case "settle":
		cmd := s.commands[name]
		if cmd == nil {
			return "", true
		}
		answer := s.answers[name]
		s.use(cmd.From)
		s.apply(&SettleCommand{To: cmd.To, First: answer.First, Outcomes: answer.Outcomes})
		return "", true
	}
	return "", false
}

// pack makes the command that hands over what is in the outbox to the other shard.
func (s *script) pack(name string, args scriptArgs) string {
	to := 1 - s.machine.config.Shard
	cmd := s.machine.NextTransfers(to, args.number("bytes", 1<<20))
	if (cmd != nil) != (len(s.machine.TransferTargets()) > 0) {
		return fmt.Sprintf("transfers to %v\n", s.machine.TransferTargets())
	}
	delete(s.answers, name)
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

// apply makes a round of one entry of one command, which has been encoded and decoded like its result.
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
