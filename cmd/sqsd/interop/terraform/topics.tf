# Topics that run.sh applies beside the example of docs/use/clients.md.

variable "kind" {
  description = "The kind of event that the queue mail receives. run.sh changes it to test an update."
  default     = "placed"
}

resource "aws_sns_topic" "events" {
  name         = "events"
  display_name = "Orders ${var.kind}"
  tags         = { team = "shop", (var.kind) = "yes" }
}

resource "aws_sqs_queue" "mail" {
  name = "mail"
}

resource "aws_sqs_queue_policy" "mail" {
  queue_url = aws_sqs_queue.mail.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { Service = "sns.amazonaws.com" }
      Action    = "sqs:SendMessage"
      Resource  = aws_sqs_queue.mail.arn
      Condition = { ArnEquals = { "aws:SourceArn" = aws_sns_topic.events.arn } }
    }]
  })
}

resource "aws_sns_topic_subscription" "mail" {
  topic_arn            = aws_sns_topic.events.arn
  protocol             = "sqs"
  endpoint             = aws_sqs_queue.mail.arn
  raw_message_delivery = true
  filter_policy        = jsonencode({ kind = [var.kind] })

  # These exist only in the provider, which does not set their defaults in an import.
  lifecycle {
    ignore_changes = [confirmation_timeout_in_minutes, endpoint_auto_confirms]
  }
}

output "subscription" {
  value = aws_sns_topic_subscription.mail.arn
}

resource "aws_sns_topic" "orders" {
  name                        = "orders.fifo"
  fifo_topic                  = true
  content_based_deduplication = true
}

resource "aws_sns_topic_policy" "orders" {
  arn = aws_sns_topic.orders.arn
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { AWS = "arn:aws:iam::${data.aws_caller_identity.current.account_id}:user/shop" }
      Action    = "sns:Publish"
      Resource  = aws_sns_topic.orders.arn
    }]
  })
}

resource "aws_sns_topic_subscription" "orders" {
  topic_arn           = aws_sns_topic.orders.arn
  protocol            = "sqs"
  endpoint            = aws_sqs_queue.orders.arn
  filter_policy_scope = "MessageBody"
  filter_policy       = jsonencode({ order = { total = [{ numeric = [">", 0] }] } })
  redrive_policy      = jsonencode({ deadLetterTargetArn = aws_sqs_queue.failed.arn })
}
