apiVersion: v2
name: sqsd
description: An Amazon SQS-compatible message queue
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.31.0-0"
