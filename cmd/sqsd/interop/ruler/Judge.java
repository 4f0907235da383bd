import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import software.amazon.event.ruler.Machine;

/** Reads a policy and a message, each on a line, and prints event-ruler's verdict. */
public class Judge {
    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String policy; (policy = in.readLine()) != null; ) {
            System.out.println(verdict(policy, in.readLine()));
        }
    }

    static String verdict(String policy, String message) throws Exception {
        Machine machine = Machine.builder().build();
        try {
            machine.addRule("policy", policy);
        } catch (IOException | RuntimeException e) {
            return "invalid";
        }
        return machine.rulesForJSONEvent(message).isEmpty() ? "mismatch" : "match";
    }
}
