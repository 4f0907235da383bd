// Package console shows a node to people: its queues and what is in them, moves, and the cluster. Looking changes nothing.
//
// Pages are made on the server, from templates in pages/, and need nothing from elsewhere. All links are relative, so the console may
// stand below any path of a proxy. A small script (static/console.js) asks for the page again every few seconds and takes over the parts
// that are marked as live; without it everything works, and stands still.
//
// Lists and figures come from the replicas of this node, which it has of all shards: see [Console.Watch]. What is in a queue comes from
// the leader of its shard, as for every client. Who may do what is decided in access.go alone.
package console
