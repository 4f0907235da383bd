// Package recovery restores the quorum of shards whose other replicas are permanently lost. It implements "sqsd recover".
//
// Any node can coordinate a recovery, and it needs no quorum. The coordinator:
//
//  1. surveys all nodes. Each must either respond or be declared lost by the operator (survey.go);
//  2. plans which shards can no longer elect a leader, and chooses the replica with the most up-to-date log for each (plan.go);
//  3. has every survivor fence the lost nodes and keep its quarantined data, both durably. No lost shard can elect a leader from then on,
//     so its logs are final;
//  4. surveys and plans again, and has each chosen replica continue its shard alone ([replica.Replica.Recover]). Shards that splits
//     have added come before their parents, which must not serve the queues that they have already handed over;
//  5. records the lost nodes in the node registry. The controller then restores the replication factor.
//
// The coordinator stores nothing. Each step follows from the survey and is idempotent, so the operator repeats the command after any
// failure. Two coordinators that see the same survivors choose the same replicas.
package recovery
