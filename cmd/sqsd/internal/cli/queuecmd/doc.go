// Package queuecmd implements sqsd queue, sqsd topic and sqsd worker.
//
// The commands use the SQS and SNS APIs wherever they can, so they work against any node, with the endpoint and credentials that the AWS
// CLI would use. For everything else they use the admin API.
package queuecmd
