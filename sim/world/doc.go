// Package world is the deterministic simulator. It runs a whole cluster, its clients, its operator and its faults in one
// event loop, driven by one seed, and checks the result against the specification in package model.
//
//	report := world.Run(world.NewPlan(seed, world.Default), world.Options{})
//
// [NewPlan] draws a [Plan] from the seed: the cluster size, deliberately small limits, the workload and the enabled fault kinds.
// [Run] executes the plan and returns a [Report] with the client history, the trace hash and any [model.Violation] of the
// guarantees G1 to G15. The report's plan includes a [Script] of every request, admin command and fault. It can be saved with
// [Plan.Text], edited, minimized with package shrink, and run again. Command sqssim does all this; see docs/internals/simulation.md.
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
// Faults come in bursts, so that most requests have no [Excuse].
//
// # Load
//
// Some runs add a burst of large messages against a scaled-down memory budget. Load is not a fault: it excuses delays and rejections, but
// no unknown outcome.
//
// # Hooks
//
// Most runs force legal but rare branches, and hold tasks between a read and its use: see hooks.go. No hook excuses a request.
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
//	drain     every queue is emptied, which exposes lost and stuck messages; in some runs a node must rejoin meanwhile
//	converge  all replicas must reach the same state
//	rest      leaders must be balanced, logs truncated, nothing leaked, and the cluster idle
//	failover  one leader fails, and its busy or idle shard must serve writes again in time
//
// The chaos phase may contain special periods: an idle period, in which messages expire; a solo period, in which one client has a
// shard to itself; and a recreate period, in which a queue is repeatedly deleted and created. A fault-free run injects no faults, but
// may have splits, backups, imports, membership changes and a rolling upgrade, none of which may fail a request.
//
// # Coverage probes
//
// A passing run proves little if it never reaches the hard cases. A probe counts a rare situation, such as a snapshot from a
// deposed leader. [Rarity] states how often each of the [Probes] should be hit, and a sweep can fail when one is not. Each [Pair] of
// long-running activities, or of optional features, has a probe that counts their overlaps. Package mutants tests the simulator from the
// other side, with deliberate bugs that it must catch.
//
// # Structure
//
// A [World] holds the cluster of a run. Each feature is a workload, which owns its state and its probes; the table in workload.go orders
// them. Nodes, clients and the operator publish typed events, to which checks and triggered faults subscribe. The packages below internal
// never see the World:
//
//   - engine: virtual time, random streams and the trace.
//   - simdisk, simnet: disks and links, each with its fault model.
//   - event: the events and their bus.
//   - check: the invariants that need only events, and the facts that they derive, such as the canonical log.
//   - offline: repairs and exports of damaged copies of a replica's stores.
//   - timed: requests at the instants at which timed states end, and retries, on replicas with exact clocks.
//   - cold: backlogs that have left the cache of a slow volume.
//   - follow: the steps of each operation and all frames, for replays.
//   - inspect: requests and responses as text, and in the terms of package model.
//
// In this package, start with the file of a group that has no suffix. A feature's files hold its draws, commands, faults and checks:
//
//	backup_*.go, disaster_*.go, repair_*.go  backups and imports, the loss of a quorum, offline repairs
//	bootstrap.go, members_*.go, split_*.go  rebuilt machines, membership and placement, added shards
//	crossing.go                             dead letters between shards, during splits and disasters
//	tenants.go                              a slow tenant in a fair queue
//	access.go                               clients' principals and addresses
//	keys.go, settings.go, upgrade.go        access keys, wrong settings, old binaries
//	settings_change.go                      a change of the account and region
//	upgrade_loss.go                         data loss during an upgrade
//	catchup_*.go                            log retention, snapshots and rebuilt replicas
//	health.go, health_disruption.go         verdicts, and whether they report what clients see
//	readiness_*.go, readings.go             the load balancer and shutdowns, statistics
//	leader_zones.go                         --leader-zone and its rolling edit
//	long_delays.go                          delays of over 15 minutes
//	kept.go                                 kept messages, undeletes and evictions
//	load_*.go, limits.go, slow.go           bursts, size limits, stalling nodes
//	topics_*.go, retries.go, hooks_*.go     topics and policies, SDK retries, forced branches
//	follower.go                             responses by followers, and the requests that race them
//	backoff.go                              retry backoff, pauses and delivery limits
//
// All features share these:
//
//	workload.go        the stages of a workload, and the table
//	run_*.go           the World and its order of phases, the verdict, and the events for package explain
//	plan_*.go          settings and profiles, scripts, the .plan file format, and simpler plans for package shrink
//	node_*.go          a machine: what package daemon is given, tasks as coroutines, the clock, and the events of its replicas
//	net_*.go           frames, handshakes, streams and refused connections
//	client_*.go        random requests, and their path to a node and back
//	operator_*.go      admin commands and their postconditions
//	promise_*.go       postconditions that last, and what must never happen
//	fault_*.go         the injector and the general fault kinds, each with its fault model
//	availability_*.go  the fault record, the table of excuses and the oracle
//	check_*.go         other checks that read machines or clients
//	coverage_*.go      probes, their rarity, and pairs of activities and features
//	ordinary_*.go      events of a normal day, which excuse no failure beyond a failover
//	phase_*.go         the phases and trials after the chaos, which wait for the cluster to reach a state
//
// A trial sets up a situation that random faults rarely reach, and checks its outcome. The phases and trials by concern:
//
//	end of a run  phase_drain.go, phase_converge.go, phase_rest_*.go; lost messages, equal replicas and leaks
//	availability  phase_liveness.go, phase_failover.go, phase_links.go, phase_degraded.go, phase_cold.go
//	catching up   phase_absence_*.go, phase_snapshots.go, phase_rejoin.go, phase_fork.go
//	time          phase_clock_*.go, phase_sole_voter.go, phase_timed.go
//	upgrades      phase_rollout_*.go, phase_upgrade.go
//
// The faults by concern:
//
//	machines      fault_process.go, fault_clock.go
//	network       fault_network.go, fault_redeliver.go, fault_control_plane.go
//	storage       fault_disk.go, fault_data_loss.go, fault_rollback.go, fault_directory.go, fault_diverge.go
//	scheduling    fault_draw.go, fault_trigger.go, fault_coincide.go; which ones a run has, and when
//
// Four packages serve sqssim: shrink minimizes a failing plan, explain renders its failure page, calls records the product's function
// calls, and mutants has the deliberate bugs.
package world
