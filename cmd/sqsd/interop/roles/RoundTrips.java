import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.Message;

/** Makes a round trip through a queue every second, with the SDK's defaults, and exits at the first failed request. */
public class RoundTrips {
    public static void main(String[] args) throws InterruptedException {
        try (SqsClient sqs = SqsClient.create()) {
            String queue = sqs.getQueueUrl(r -> r.queueName(args[0])).queueUrl();
            while (true) {
                sqs.sendMessage(r -> r.queueUrl(queue).messageBody("job"));
                for (Message message : sqs.receiveMessage(r -> r.queueUrl(queue).waitTimeSeconds(1)).messages()) {
                    sqs.deleteMessage(r -> r.queueUrl(queue).receiptHandle(message.receiptHandle()));
                    System.out.println("round trip");
                }
                Thread.sleep(1000);
            }
        }
    }
}
