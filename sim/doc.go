// Package sim is a simulated world in which whole clusters of node.Replica run, driven by one seed.
//
// [Run] draws everything from the seed: the size of the cluster, its (deliberately small) limits, what clients do and
// what goes wrong. One thread pops events from a queue ordered by virtual time; nothing sleeps, and nothing happens
// that is not an event. The same seed on the same code gives the same trace hash on any machine.
//
// # Words
//
// A seed draws a plan: the cluster, its limits, and how clients and faults behave. A script is a plan with every call and every
// fault decided. A run has phases:
//
//	chaos      clients work, and things go wrong
//	core       in some runs: only a majority is healthy, and must serve
//	heal       all faults end, clients go on for a while
//	quiet      nothing happens, in some runs for as long as messages are kept
//	drain      all queues are emptied
//	converge   all replicas must be the same
//
// The chaos phase of some runs has periods of its own: the idle period, in which messages expire; the solo period, in which one
// client has a shard to itself; and the recreate period, in which a queue is deleted and created again and again.
//
// # Files
//
// The beginning of a file's name says what it is for. In reading order:
//
// The run, from its seed to its verdict:
//
//	run.go             the phases of a run
//	run_seed.go        random streams, one for each purpose
//	run_events.go      the event queue
//	run_trace.go       the hash of everything that happened, and its text
//	run_record.go      events for those who draw the run
//	run_answers.go     requests and answers as text and as hashes
//	run_marks.go       rare situations that were reached
//	run_marks_rare.go  how rare they are
//
// Plans:
//
//	plan.go               what a plan has
//	plan_draw.go          the plan that a seed draws
//	plan_text.go          a plan as text, and back
//	plan_script.go        calls and faults as data
//	plan_reference.go     what stands for receipt handles in a script
//	plan_script_text.go   calls as text, and back
//	plan_request_text.go  requests as text, and back
//	plan_value.go         single values as text, and back
//	plan_simpler.go       simpler settings, for package shrink
//	plan_simpler_step.go  simpler requests, for package shrink
//
// Nodes:
//
//	node.go          start, crash, restart
//	node_events.go   what happens to a node, at its time
//	node_address.go  where a node is, and who knows that
//	node_clock.go    its hardware clock: offset, drift, jumps
//	node_pause.go    it does nothing for a while
//	node_host.go     what a replica reports to, and sends by
//	node_operator.go nodes are added to the cluster and removed from it
//	node_places.go   each shard lives on some of the nodes
//	node_record.go   the record of the cluster's nodes
//	node_split.go    shards are added while the run goes on
//
// The network between them:
//
//	net.go           links: latency, loss, repetition, reordering, partitions
//	net_handshake.go how two nodes greet each other before frames pass
//	net_refusal.go   what nodes notice when the process of another one ends
//
// Their disks:
//
//	disk.go         sync latency, stalls, failures, what a crash keeps
//	disk_work.go    how long reads and writes take
//	disk_damage.go  a part of a store that cannot be read
//	disk_pebble.go  the same on real Pebble over a memory file system
//
// Clients:
//
//	client.go           what a client does, and what it knows
//	client_operation.go a call on its way between client and node
//	client_requests.go  draws requests
//	client_message.go   draws messages
//	client_attempt.go   repeats sends as an SDK does
//	client_form.go      single requests as batches of one, and back
//	client_settings.go  draws attributes, tags, permissions and move tasks
//	client_follow_up.go draws what follows from an answer, or from an idle period
//	client_recreate.go  the recreate period
//	client_solo.go      the solo period
//
// Faults:
//
//	fault.go               draws and injects faults; the table of their kinds
//	fault_draw.go          which faults a run has
//	fault_text.go          faults as text, and back
//	fault_process.go       crashes, pauses
//	fault_network.go       partitions, slow links, strange frames
//	fault_echo.go          frames that arrive again after a crash
//	fault_disk.go          slow, failing and full disks
//	fault_data_loss.go     disks that are damaged or lost
//	fault_rollback.go      disks that come back with older data
//	fault_clock.go         wrong clocks
//	fault_members.go       nodes that are added, removed and replaced
//	fault_upgrade.go       binaries that are replaced by newer and older ones
//	fault_trigger.go       faults that wait for the moment at which they do most harm
//	fault_member_change.go the same while the members change
//
// Checks while a run goes on:
//
//	check_entry.go        a log entry takes little work, however long queues are
//	check_log.go          all replicas apply the same commands with the same results
//	check_commit_index.go what nodes call committed is committed
//	check_hard_state.go   a crash loses neither term nor vote
//	check_removal.go      nobody is removed whom a majority needs
//	check_moves.go        a receive is answered when its dead letters have arrived
//	check_core.go         a healthy majority serves its clients
//	check_cut.go          a backup has each message once that moves between shards
//	check_archive.go      what a backup holds, and what an import of it brings
//	check_revoked.go      a revoked key has no effect
//	check_repair.go       the state of a node alone can be repaired
//	check_replicas.go     memory agrees with the store, and replicas with each other
//	check_readings.go     what operators read, for the specification
//
// Checks at its end:
//
//	check_drain.go    every message can be received and deleted
//	check_rest.go     leaders are spread, logs trimmed, calls forgotten, and nobody is busy; who sleeps lacks nothing
//	check_released.go messages of receives without a client are visible again
//	check_calm.go     without faults there are few elections, and no call is refused
//	check_time.go     calls take effect near the true time
//	check_verdict.go  which broken promise a run is reported with
//	check_kind.go     which failures are the same
//
// # Promises and violations
//
// A broken promise is a [model.Violation]; it names the promise (G1 to G12 of the design) and the message or queue.
//
// The package starts no goroutine and reads no clock. raft draws election timeouts from crypto/rand.Reader, so Run
// replaces that variable: one run at a time in a process.
package sim
