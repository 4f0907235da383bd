apiVersion: v2
name: sqsd
description: An Amazon SQS-compatible message queue
type: application
version: 0.9.0-dev
appVersion: 0.9.0-dev
kubeVersion: ">=1.31.0-0"
