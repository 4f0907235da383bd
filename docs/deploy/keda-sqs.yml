# Scales workers by queue length: one worker per five visible or in-flight messages, using KEDA's standard SQS scaler.
# It needs no Prometheus, but also counts messages that a pause, a backoff or a delivery limit holds back. For such queues, use keda.yml.
# KEDA requires an access key. If sqsd runs with authentication off, any value works.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: worker
spec:
  scaleTargetRef:
    name: worker # a Deployment
  maxReplicaCount: 20
  triggers:
    - type: aws-sqs-queue
      metadata:
        # KEDA calls from its own namespace, so replace "default" with that of sqsd. With tlsSecret, use https, and let KEDA trust the CA.
        awsEndpoint: http://sqsd.default.svc:9324
        awsRegion: us-east-1
        queueURL: http://sqsd.default.svc:9324/000000000000/jobs
        queueLength: "5"
      authenticationRef:
        name: sqsd
---
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: sqsd
spec:
  secretTargetRef:
    - { parameter: awsAccessKeyID, name: sqsd, key: access-key-id }
    - { parameter: awsSecretAccessKey, name: sqsd, key: secret-access-key }
