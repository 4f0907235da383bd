import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.QueueAttributeName;

/**
 * Advancing the clock expires a queue's timers without waiting. Package interop runs this with the extension of docs/use/testing.md.
 */
class TimeTest {
    @RegisterExtension
    final Sqsd sqsd = new Sqsd();

    String create(String name, Map<QueueAttributeName, String> attributes) {
        return sqsd.client().createQueue(r -> r.queueName(name).attributes(attributes)).queueUrl();
    }

    void send(String url, String body) {
        sqsd.client().sendMessage(r -> r.queueUrl(url).messageBody(body));
    }

    List<String> bodies(String url) {
        return sqsd.client().receiveMessage(r -> r.queueUrl(url).maxNumberOfMessages(10)).messages().stream().map(Message::body).toList();
    }

    @Test
    void visibilityTimeout() throws Exception {
        String url = create("jobs", Map.of());
        send(url, "one");
        assertEquals(List.of("one"), bodies(url));
        sqsd.advance(Duration.ofSeconds(20));
        assertEquals(List.of(), bodies(url));
        sqsd.advance(Duration.ofSeconds(10));
        assertEquals(List.of("one"), bodies(url));
    }

    @Test
    void delay() throws Exception {
        String url = create("jobs", Map.of(QueueAttributeName.DELAY_SECONDS, "900"));
        send(url, "one");
        sqsd.advance(Duration.ofSeconds(800));
        assertEquals(List.of(), bodies(url));
        sqsd.advance(Duration.ofSeconds(100));
        assertEquals(List.of("one"), bodies(url));
    }

    @Test
    void retention() throws Exception {
        String url = create("jobs", Map.of());
        send(url, "one");
        sqsd.advance(Duration.ofDays(4));
        assertEquals(List.of(), bodies(url));
    }

    @Test
    void deduplication() throws Exception {
        String url = create("jobs.fifo", Map.of(QueueAttributeName.FIFO_QUEUE, "true"));
        for (var sent : List.of(Map.entry("one", 200), Map.entry("two", 100), Map.entry("three", 0))) {
            sqsd.client().sendMessage(r -> r.queueUrl(url).messageBody(sent.getKey()).messageGroupId("g").messageDeduplicationId("same"));
            sqsd.advance(Duration.ofSeconds(sent.getValue()));
        }
        assertEquals(List.of("one", "three"), bodies(url));
    }
}
