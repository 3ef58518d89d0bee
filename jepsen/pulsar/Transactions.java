import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.transaction.Transaction;

/**
 * Writes in transactions with Pulsar's client for Java, since readers get what the client for Go has aborted. It reads lines, and
 * answers each with "done": "begin TOPIC VALUE..." writes one batch, "commit TOPIC" and "abort TOPIC" end the topic's transaction.
 */
public class Transactions {
  public static void main(String[] args) {
    try {
      serve(args);
    } catch (Exception e) {
      e.printStackTrace();
    }
    System.exit(0);
  }

  static void serve(String[] args) throws Exception {
    PulsarClient client = PulsarClient.builder().serviceUrl(args[0]).enableTransaction(true).build();
    Map<String, Transaction> open = new HashMap<>();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; System.out.println("done")) {
      String[] words = line.split(" ");
      switch (words[0]) {
        case "commit" -> open.remove(words[1]).commit().get();
        case "abort" -> open.remove(words[1]).abort().get();
        default -> {
          Transaction t = client.newTransaction().withTransactionTimeout(10, TimeUnit.MINUTES).build().get();
          open.put(words[1], t);
          // The batch is sent when it is full.
          try (Producer<byte[]> p = client.newProducer().topic(words[1]).batchingMaxMessages(words.length - 2)
              .batchingMaxPublishDelay(1, TimeUnit.SECONDS).create()) {
            for (int i = 2; i < words.length - 1; i++) {
              p.newMessage(t).value(words[i].getBytes()).sendAsync();
            }
            p.newMessage(t).value(words[words.length - 1].getBytes()).sendAsync().get();
          }
        }
      }
    }
  }
}
