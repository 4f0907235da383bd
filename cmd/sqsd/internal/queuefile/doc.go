// Package queuefile reads queue files, which declare the queues and topics that a server should have. Package provision applies them.
//
// A reader for the file's syntax (YAML and JSON in package tree, package hocon) builds a value tree. An interpreter for the file's format
// turns that tree into definitions.
//
// A file that cannot be parsed is rejected whole. A fault in one entry, such as a value that cannot be resolved outside AWS, skips that
// queue, topic or subscription and whatever needs it, so that nothing is created with other settings than the file declares.
//
//	queuefile.go   Read, its options, and the choice of a format
//	definition.go  a queue, topic or subscription, as a file declares it or a server has it
//	faults.go      decides what a fault skips
//	foreign.go     recognizes files that declare queues in an unsupported format
//	ignored.go     warns about whatever no interpreter has read
//	imports.go     the values that a file takes from AWS
//	queues.go      collects, validates and orders the queues
//	topics.go      collects and validates topics and subscriptions, and reads those of a list
//	list.go        sqsd's own queue list
//	template_*.go  the resources of a CloudFormation or SAM template
//	intrinsic.go   CloudFormation's intrinsic functions
//	service_*.go   a Serverless Framework configuration
//	triggers.go    the worker commands for the SQS triggers of functions
//	elasticmq.go   an ElasticMQ configuration
package queuefile
