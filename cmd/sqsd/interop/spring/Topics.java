import io.awspring.cloud.sns.core.SnsNotification;
import io.awspring.cloud.sns.core.SnsTemplate;
import io.awspring.cloud.sns.core.batch.SnsBatchTemplate;
import io.awspring.cloud.sqs.annotation.SnsNotificationMessage;
import io.awspring.cloud.sqs.annotation.SnsNotificationSubject;
import io.awspring.cloud.sqs.annotation.SqsListener;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.messaging.handler.annotation.Header;
import software.amazon.awssdk.services.sns.SnsClient;
import software.amazon.awssdk.services.sqs.SqsAsyncClient;
import software.amazon.awssdk.services.sqs.model.QueueAttributeName;

/**
 * Spring Cloud AWS: what SnsTemplate and SnsBatchTemplate publish reaches listeners in an envelope, raw through a filter, and in order from a
 * FIFO topic. Run by the tests of package interop.
 */
@EnableAutoConfiguration
public class Topics {
    static final String PREFIX = System.getenv("SQS_PREFIX");
    static final String ALLOW_TOPIC = """
            {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"Service": "sns.amazonaws.com"},
              "Action": "sqs:SendMessage", "Resource": "%s", "Condition": {"ArnEquals": {"aws:SourceArn": "%s"}}}]}""";

    public record Order(int id, String item) {}

    final BlockingQueue<String> wrapped = new LinkedBlockingQueue<>();
    final BlockingQueue<String> raw = new LinkedBlockingQueue<>();
    final BlockingQueue<String> ordered = new LinkedBlockingQueue<>();

    @SqsListener("${SQS_PREFIX}wrapped")
    void onWrapped(@SnsNotificationMessage Order order, @SnsNotificationSubject String subject) {
        wrapped.add(subject + " " + order);
    }

    @SqsListener("${SQS_PREFIX}raw")
    void onRaw(Order order, @Header("priority") String priority) {
        raw.add(priority + " " + order);
    }

    @SqsListener("${SQS_PREFIX}ordered.fifo")
    void onOrdered(String step) {
        ordered.add(step);
    }

    public static void main(String[] args) {
        int status = 0;
        try {
            ApplicationContext spring = SpringApplication.run(Topics.class, args);
            spring.getBean(Topics.class).standardTopic(spring);
            spring.getBean(Topics.class).fifoTopic(spring);
        } catch (Throwable e) {
            e.printStackTrace();
            status = 1;
        }
        Runtime.getRuntime().halt(status); // Spring's shutdown hook would wait until the long polls end
    }

    void standardTopic(ApplicationContext spring) throws InterruptedException {
        SnsTemplate sns = spring.getBean(SnsTemplate.class);
        String topic = PREFIX + "orders";
        expect(sns.topicExists(arn("sns", topic)), false);
        sns.sendNotification(topic, new Order(0, "no subscriber"), "early"); // creates the topic
        expect(sns.topicExists(arn("sns", topic)), true);
        subscribe(spring, topic, "wrapped", Map.of());
        subscribe(spring, topic, "raw", Map.of("RawMessageDelivery", "true", "FilterPolicy", "{\"priority\": [\"high\"]}"));

        Order low = new Order(1, "tea"), high = new Order(2, "caf\u00e9 \"<&>\"");
        sns.sendNotification(topic, SnsNotification.builder(low).subject("placed").header("priority", "low").build());
        expect(take(wrapped, 1), List.of("placed " + low));
        sns.sendNotification(topic, SnsNotification.builder(high).subject("paid").header("priority", "high").build());
        expect(take(wrapped, 1), List.of("paid " + high));
        expect(take(raw, 1), List.of("high " + high));
    }

    void fifoTopic(ApplicationContext spring) throws InterruptedException {
        SnsTemplate sns = spring.getBean(SnsTemplate.class);
        String topic = PREFIX + "steps.fifo";
        sns.sendNotification(topic, step("no subscriber")); // creates the topic
        subscribe(spring, topic, "ordered.fifo", Map.of("RawMessageDelivery", "true"));

        List<String> steps = IntStream.range(0, 12).mapToObj(n -> "step-" + n).toList(); // more than one batch
        var result = spring.getBean(SnsBatchTemplate.class).sendBatchNotifications(topic, steps.stream().map(Topics::step).toList());
        expect(result.results().size(), steps.size());
        expect(take(ordered, steps.size()), steps);
        sns.sendNotification(topic, step(steps.get(0))); // a duplicate
        sns.sendNotification(topic, step("last"));
        expect(take(ordered, 1), List.of("last"));
    }

    static SnsNotification<String> step(String name) {
        return SnsNotification.builder(name).groupId("steps").deduplicationId(name.replace(' ', '-')).build();
    }

    /** Subscribes a queue, which its listener has created, and allows the topic to send to it. */
    static void subscribe(ApplicationContext spring, String topic, String queue, Map<String, String> attributes) {
        String topicArn = arn("sns", topic), queueArn = arn("sqs", PREFIX + queue);
        spring.getBean(SqsAsyncClient.class).setQueueAttributes(r -> r.queueUrl(PREFIX + queue)
                .attributes(Map.of(QueueAttributeName.POLICY, ALLOW_TOPIC.formatted(queueArn, topicArn)))).join();
        spring.getBean(SnsClient.class).subscribe(r -> r.topicArn(topicArn).protocol("sqs").endpoint(queueArn).attributes(attributes));
    }

    static String arn(String service, String name) {
        return "arn:aws:" + service + ":" + System.getenv("AWS_REGION") + ":000000000000:" + name;
    }

    /** Returns the next messages of a listener, or fewer if they do not arrive. */
    static List<String> take(BlockingQueue<String> received, int count) throws InterruptedException {
        List<String> messages = new ArrayList<>();
        for (String message; messages.size() < count && (message = received.poll(30, TimeUnit.SECONDS)) != null; ) {
            messages.add(message);
        }
        return messages;
    }

    static void expect(Object got, Object want) {
        if (!got.equals(want)) {
            throw new AssertionError("got " + got + ", want " + want);
        }
    }
}
