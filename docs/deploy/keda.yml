# Scales workers by queue length: one worker per five visible or in-flight messages, using KEDA's standard SQS scaler.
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
        awsEndpoint: http://sqsd:9324
        awsRegion: us-east-1
        queueURL: http://sqsd:9324/000000000000/jobs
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
