// Package queuefile reads queue files, which declare the queues that a server should have, and compares them with existing queues.
//
// Three formats become one list of CreateQueue requests: a plain YAML list (list.go), a CloudFormation template (template.go, function.go)
// and an ElasticMQ configuration (elasticmq.go, hocon.go). Each is first parsed into YAML nodes, which carry line numbers.
//
// An error rejects the whole file. A value that cannot be resolved outside AWS, such as a reference to another resource, is skipped with a
// warning.
package queuefile
