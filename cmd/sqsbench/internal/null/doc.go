// Package null implements the null server, a benchmark baseline that does only the work that every SQS server must do. A real server's
// throughput can then be stated as a fraction of what the machine allows.
//
// It uses net/http and sqsd's request parsing (package wire), and keeps messages in memory. With a [Log], each send and delete is synced
// by group commit before it is acknowledged, on a quorum if there are followers. The log is never read back.
//
// It supports only standard queues and the actions that the load generator uses. Each message is delivered once, deleted or not.
package null
