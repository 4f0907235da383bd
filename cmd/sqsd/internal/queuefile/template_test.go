package queuefile

import "testing"

func TestATemplatesQueuesAreRead(t *testing.T) {
	wantQueues(t, "shop.yaml", `
Transform: AWS::Serverless-2016-10-31
Parameters:
  Stage: {Type: String, Default: dev}
  Key: {Type: String}
Mappings:
  Times: {dev: {Visibility: 45}, prod: {Visibility: 300}}
Conditions:
  IsProd: !Equals [!Ref Stage, prod]
  IsDev: !Not [{Condition: IsProd}]
Resources:
  Function: {Type: AWS::Serverless::Function, Properties: {CodeUri: .}}
  Orders:
    Type: AWS::SQS::Queue
    Properties:
      QueueName: !Sub "${AWS::StackName}-orders-${Stage}"
      VisibilityTimeout: !FindInMap [Times, !Ref Stage, Visibility]
      DelaySeconds: !If [IsProd, 10, !Ref AWS::NoValue]
      KmsMasterKeyId: !Ref Key
      RedrivePolicy:
        deadLetterTargetArn: !GetAtt Failed.Arn
        maxReceiveCount: "3"
      Tags: [{Key: stage, Value: !Ref Stage}, {Key: joined, Value: !Join ["/", [a, !Select [1, !Split [",", "b,c"]]]]}]
  Failed:
    Type: AWS::SQS::Queue
    Condition: IsDev
    Properties: {MessageRetentionPeriod: 1209600}
  OnlyProd: {Type: AWS::SQS::Queue, Condition: IsProd}
  Steps: {Type: AWS::SQS::Queue, Properties: {FifoQueue: true}}
  Named: {Type: AWS::SQS::Queue, Properties: {QueueName: {Ref: Key}}}
  Policy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Failed]
      PolicyDocument:
        Statement: {Effect: Allow, Principal: "*", Action: "sqs:SendMessage", Resource: !GetAtt [Failed, Arn]}
  TopicPolicy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Orders]
      PolicyDocument:
        Statement: {Effect: Allow, Principal: "*", Action: "sqs:SendMessage", Condition: {ArnEquals: {"aws:SourceArn": !Ref Function}}}
`, `
Failed [{MessageRetentionPeriod 1209600} {Policy {"Statement":{"Action":"sqs:SendMessage","Effect":"Allow","Principal":"*",`+
		`"Resource":"arn:aws:sqs:eu-west-1:123456789012:Failed"}}}] []
shop-orders-dev [{RedrivePolicy {"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:123456789012:Failed","maxReceiveCount":3}} {VisibilityTimeout 45}] `+
		`[{joined a/c} {stage dev}]
Steps.fifo [{FifoQueue true}] []
`, `
line 19: the parameter Key has no default: add one: skipping KmsMasterKeyId of queue shop-orders-dev
line 30: the parameter Key has no default: add one: skipping queue Named
line 42: Function is not a queue: skipping the policy`)
}

func TestATemplateInJSONIsRead(t *testing.T) {
	wantQueues(t, "a.json", `{"Resources": {"A": {"Type": "AWS::SQS::Queue", "Properties": {
		"QueueName": {"Fn::Join": ["-", [{"Ref": "AWS::Region"}, {"Fn::GetAtt": ["B", "QueueName"]}]]}}}, "B": {"Type": "AWS::SQS::Queue"}}}`,
		"eu-west-1-B [] []\nB [] []", "")
}
