// Package sim is the deterministic simulator. It runs a whole cluster, its clients, its operator and its faults in one
// event loop, driven by one seed, and checks the result against the specification in package model.
//
//	report := sim.Run(sim.NewPlan(seed, sim.Default), sim.Options{})
//
// [NewPlan] draws a [Plan] from the seed: the cluster size, deliberately small limits, the workload and the enabled fault kinds.
// [Run] executes the plan and returns a [Report] with the client history, the trace hash and any [model.Violation] of the
// guarantees G1 to G13. The report's plan includes a [Script] of every request, admin command and fault. It can be saved with
// [Plan.Text], edited, minimized with package shrink, and run again. Command sqssim does all this; see docs/simulation.md.
//
// Each node is the code that ships, package daemon: replicas, routing, retries, readiness, the controller, joins, splits and backups.
// This package supplies what cmd/sqsd supplies in production: clocks, connections, disks, randomness and threads.
//
// A machine (n1, n2, ...) keeps its number for the whole run, and plans, traces and events use that number. The node on a machine gets
// a different node ID when it joins or rejoins; the nodes' own log lines and voter lists use node IDs.
//
// # Availability
//
// The simulator keeps its own record of faults. Every request that fails or is late needs a cause in that record, for the shard of its
// queue or the node that it was sent to, within the failover time. Elections, splits, rebalancing and admin commands are not causes.
//
// # Determinism
//
// The same seed, profile and code produce the same trace hash on any machine. Four rules keep it so:
//
//   - Everything that happens is an event in one queue ordered by virtual time. A node's tasks are coroutines that run inside an
//     event, one at a time. Nothing sleeps or reads a real clock.
//   - Each purpose draws from its own random stream, so an extra draw in one component does not shift the others.
//   - Nothing depends on map order, addresses or the store implementation. A run on Pebble has the same hash as one in memory.
//   - Raft draws election timeouts from crypto/rand.Reader, so Run replaces that variable. A process can therefore execute only one
//     run at a time.
//
// # Phases of a run
//
//	chaos     clients send requests while faults are injected and the operator runs admin commands
//	core      in some runs, only a quorum (the core) is healed, and it must serve requests
//	heal      all faults end; admin commands, splits and rebalancing must finish, and all nodes must become ready
//	outage    in some runs, nodes fail for longer than every timeout; shards that keep a quorum must serve requests, then all heal
//	quiet     no requests; in some runs long enough for messages to expire
//	drain     every queue is emptied, which exposes lost and stuck messages
//	converge  all replicas must reach the same state
//
// The chaos phase may contain special periods: an idle period, in which messages expire; a solo period, in which one client has a
// shard to itself; and a recreate period, in which a queue is repeatedly deleted and created. A fault-free run injects no faults, but
// may have splits, backups, imports, membership changes and a rolling upgrade, none of which may fail a request.
//
// # Coverage probes
//
// A passing run proves little if it never reaches the hard cases. A probe counts a rare situation, such as a snapshot from a
// deposed leader. [Rarity] states how often each of the [Probes] should be hit, and a sweep can fail when one is not. Each [Pair] of
// long-running activities has a probe that counts their overlaps. Package mutants tests the simulator from the other side, with
// deliberate bugs that it must catch.
//
// # Files
//
// The prefix of a file name is its component. Each file that injects faults begins with its fault model. In reading order:
//
//	run.go              the phases of a run
//	run_groups.go       the raft groups of a run: its shards and the control group
//	run_record.go       structured events, for package explain
//	run_responses.go    requests and responses as text and as hashes
//	run_probes.go       coverage probes
//	run_probes_rare.go  how often each probe is expected
//	run_activities.go   which long-running activities are in progress in each shard
//	run_overlaps.go     pairs of activities: which are impossible, and how often the others are expected
//
// Plans:
//
//	plan.go               settings and profiles
//	plan_draw.go          drawing a plan from a seed
//	plan_script.go        requests and faults as data
//	plan_reference.go     references, which stand for receipt handles in a script
//	plan_text.go          the .plan file format
//	plan_script_text.go   steps in a .plan file
//	plan_request_text.go  requests in a .plan file
//	plan_value.go         values in a .plan file
//	plan_simpler.go       simpler settings, for package shrink
//	plan_simpler_step.go  simpler requests, for package shrink
//
// Nodes:
//
//	node.go          a machine: start, crash and graceful shutdown
//	node_daemon.go   the settings, data directory and disk that package daemon is given; failure and rejoin
//	node_disk.go     the stores of a node
//	node_loops.go    the replicas of a node and their host
//	node_events.go   the event loop of a replica
//	node_runtime.go  tasks as coroutines
//	node_clock.go    the hardware clock: offset, drift and jumps
//	node_pause.go    pauses
//	node_address.go  addresses, and how peers learn them
//
// Operator:
//
//	operator.go         admin commands: join, remove, empty, drain and rolling restart
//	operator_split.go   adding shards, and the progress of splits
//	operator_import.go  importing a copy of a backup
//
// Network:
//
//	net.go            frames and partitions
//	net_handshake.go  connections between nodes: handshakes and heartbeats
//	net_stream.go     byte streams for joins, scatter-gather queries and backups
//	net_refusal.go    refused connections after a process ends
//
// Clients:
//
//	client.go            the client loop and its state
//	client_operation.go  a request in flight between client and node
//	client_balancer.go   the load balancer, and the checks of readiness
//	client_requests.go   random requests
//	client_message.go    random messages
//	client_settings.go   random attributes, tags, permissions and move tasks
//	client_topics.go     random requests for topics and subscriptions
//	client_follow_up.go  requests that follow from a response or an idle period
//	client_attempt.go    SDK retries of sends
//	client_form.go       single requests as batches of one, and the reverse
//	client_recreate.go   the recreate period
//	client_solo.go       the solo period
//
// Faults:
//
//	fault.go                the injector and the table of fault kinds
//	fault_draw.go           which kinds a run enables
//	fault_text.go           faults in a .plan file
//	fault_process.go        crashes and pauses
//	fault_settings.go       nodes that restart with another account or region
//	fault_diverge.go        a replica that differs from the others
//	fault_network.go        partitions, slow links and malformed frames
//	fault_redeliver.go      frames redelivered after a crash
//	fault_disk.go           slow, failing and full disks
//	fault_data_loss.go      corrupt and lost disks
//	fault_rollback.go       disks restored from an older copy
//	fault_clock.go          clock skew and drift
//	fault_members.go        nodes that are added, removed and replaced
//	fault_disaster_*.go     the loss of a quorum, and the operator's recovery
//	fault_upgrade.go        upgrades and downgrades
//	fault_trigger.go        faults timed to do most harm
//	fault_member_change.go  faults timed to membership changes
//	fault_coincide.go       activities that start one another
//	fault_control_plane.go  late tasks, and streams that stall or break
//
// Availability:
//
//	check_availability.go  every failed or late request needs a cause
//	check_causes.go        the fault record
//	check_cause_search.go  which faults excuse which requests
//	check_liveness.go      the core and outage phases, in which faults are permanent
//
// Invariants checked during a run:
//
//	check_log.go           all replicas apply the same commands with the same results
//	check_commit_index.go  an entry announced as committed is on a quorum
//	check_hard_state.go    terms and votes survive a crash
//	check_entry.go         the work per log entry is independent of queue length
//	check_removal.go       no removal leaves a shard without a quorum
//	check_placement.go     the node registry, replica counts, zones and balance follow the manual
//	check_control_plane.go repairs, joins and removals continue after the loss of two nodes
//	check_recovery.go      a recovery needs a lost quorum, and continues from the most up-to-date log
//	check_ledger_*.go      a recovery costs only the messages that the guarantees allow
//	check_size.go          size limits hold, and small queues accept sends on low disks
//	check_moves.go         a receive returns only after its dead letters have arrived
//	check_fanout.go        a Publish returns only after its copies have arrived, and is rejected only for a cause
//	check_backup.go        a backup contains each message in transfer exactly once
//	check_import.go        an import restores each message exactly once, and reports what it did
//	check_revoked.go       a revoked access key has no effect
//	check_repair.go        a single-node server can repair its state
//	check_replicas.go      memory matches disk, and replicas match each other
//	check_readings.go      queue statistics, sampled for the specification
//
// Checks at the end of a run:
//
//	check_drain.go     every message can be received and deleted
//	check_rest.go      leaders are balanced, logs are truncated, and the cluster becomes idle
//	check_released.go  messages delivered to abandoned receives become visible again
//	check_time.go      queue time stays close to true time
//	check_verdict.go   runs the checkers of package model and picks the violation to report
//	check_kind.go      classifies failures and panics
package sim
