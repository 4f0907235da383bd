// Package console implements the web console, which shows and manages queues, topics, messages, move tasks, users and the cluster.
// Viewing a page never changes anything.
//
// Pages are rendered on the server from the templates in pages/ and load no external resources. All links are relative, so a reverse proxy
// can mount the console under any path. static/console.js refetches the page every few seconds and patches the elements that have a
// data-live attribute; without JavaScript, everything works except that refresh. Every page has the time of its state, and an element
// that a refresh cannot update is marked as stale.
//
// Lists and counts come from scatter-gather queries over the shards: see [Console.Watch]. Messages are read from the shard's leader,
// as for any client. All authorization is in access.go, confirm.go guards the destructive actions, and submission.go keeps a repeated
// submission from repeating its effect.
package console
