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
// A [World] holds the cluster of a run. Nodes, clients and the operator publish typed events, to which checks and triggered faults
// subscribe. The packages below internal never see the World: sim/README.md lists them.
//
// The prefix of a file names its group, and the file without a suffix introduces the group. From the bottom up:
//
//	plan_*.go          settings and profiles, scripts, the .plan file format, and simpler plans for package shrink
//	node_*.go          a machine: what package daemon is given, tasks as coroutines, the clock, and the events of its replicas
//	net_*.go           frames, handshakes, streams and refused connections
//	client_*.go        random requests, and their path to a node and back
//	operator_*.go      admin commands and their postconditions
//	fault_*.go         the injector, and the fault kinds with their fault models
//	hooks_*.go         forced branches and held tasks
//	availability_*.go  the fault record, the table of excuses and the oracle
//	check_*.go         the invariants and other checks that read machines or clients
//	coverage_*.go      probes, their rarity, and pairs of activities and features
//	workload_*.go      one feature each, with its draws, commands, faults, checks and probes; workload.go has the table that orders them
//	phase_*.go         the phases after the chaos, which wait for the cluster to reach a state
//	run_*.go           the World and its order of phases, the verdict, and the events for package explain
//	scenario_*.go      situations that random faults rarely reach, each with a check of its outcome
//
// The groups use each other, except that only the table in workload.go may refer to a scenario.
//
// In a directed test, the test itself drives one client and injects the faults. Those tests are in the files with the prefix directed, and
// in testdata/directed.
package world
