import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.management.MBeanServer;
import javax.management.ObjectName;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.client.JobStatusMessage;
import org.apache.flink.runtime.executiongraph.ErrorInfo;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.table.api.TableEnvironment;

/** Runs many streaming scripts in one JVM. It answers each line of its input with a line, whose forms are in cluster.go. */
public final class Cluster {
  private static final Pattern SET = Pattern.compile("SET '(.*)' = '(.*)'");

  /** The only argument is the number of scripts that may run at once. */
  public static void main(String[] args) throws Exception {
    int slots = Integer.parseInt(args[0]);
    Configuration configuration = configuration(slots);
    MiniCluster cluster = new MiniCluster(new MiniClusterConfiguration.Builder().setConfiguration(configuration).setNumSlotsPerTaskManager(slots).build());
    cluster.start();
    configuration.setString("execution.target", "remote");
    configuration.setString("rest.address", "127.0.0.1");
    configuration.setString("rest.port", String.valueOf(cluster.getRestAddress().get().getPort()));

    ObjectMapper json = new ObjectMapper();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    var out = System.out;
    System.setOut(System.err); // Flink prints the code that it can't compile
    for (String line; (line = in.readLine()) != null; ) {
      JsonNode request = json.readTree(line);
      Map<String, ?> answer = Map.of();
      try {
        if (request.has("Script")) {
          submit(configuration, request.get("Name").asText(), request.get("Script").asText());
        } else {
          answer = Map.of("Consumed", consumed(), "Failures", failures(cluster));
        }
      } catch (Throwable e) {
        while (e.getCause() != null) {
          e = e.getCause();
        }
        answer = Map.of("Error", e.toString());
      }
      out.println(json.writeValueAsString(answer));
    }
    System.exit(0);
  }

  private static Configuration configuration(int slots) {
    Configuration configuration = new Configuration();
    configuration.setString("parallelism.default", "1");
    configuration.setString("restart-strategy.type", "none");
    configuration.setString("table.local-time-zone", "UTC");
    configuration.setString("rest.bind-address", "127.0.0.1");
    configuration.setString("rest.bind-port", "0");
    configuration.setString("jobmanager.bind-host", "127.0.0.1");
    configuration.setString("taskmanager.bind-host", "127.0.0.1");
    // Windows buffer their records in managed memory, which is divided among the slots and allocated on demand.
    configuration.setString("taskmanager.memory.managed.size", 32 * slots + "m");
    configuration.setString("taskmanager.memory.network.min", 16 + 2 * slots + "m");
    configuration.setString("taskmanager.memory.network.max", 16 + 2 * slots + "m");
    // A busy machine must not make a job fail.
    configuration.setString("heartbeat.timeout", "10 min");
    configuration.setString("pekko.ask.timeout", "10 min");
    return configuration;
  }

  private static void submit(Configuration configuration, String name, String script) {
    TableEnvironment tables = TableEnvironment.create(new Configuration(configuration));
    tables.getConfig().set("pipeline.name", name);
    for (String statement : script.split(";\n")) {
      Matcher set = SET.matcher(statement);
      if (set.matches()) { // only Flink's SQL client runs SET
        tables.getConfig().set(set.group(1), set.group(2));
      } else {
        tables.executeSql(statement);
      }
    }
  }

  /** Returns how many records the Kafka consumers of this JVM have received from each topic. */
  private static Map<String, Long> consumed() throws Exception {
    MBeanServer beans = ManagementFactory.getPlatformMBeanServer();
    Map<String, Long> consumed = new HashMap<>();
    for (ObjectName name : beans.queryNames(new ObjectName("kafka.consumer:type=consumer-fetch-manager-metrics,client-id=*,topic=*"), null)) {
      try {
        Number total = (Number) beans.getAttribute(name, "records-consumed-total");
        consumed.merge(name.getKeyProperty("topic"), total.longValue(), Long::sum);
      } catch (javax.management.OperationsException e) {
        // The consumer is still registering its metrics, so the next request counts it.
      }
    }
    return consumed;
  }

  private static Map<String, String> failures(MiniCluster cluster) throws Exception {
    Map<String, String> failures = new HashMap<>();
    for (JobStatusMessage job : cluster.listJobs().get()) {
      if (job.getJobState().isTerminalState()) {
        ErrorInfo failure = cluster.getArchivedExecutionGraph(job.getJobId()).get().getFailureInfo();
        failures.put(job.getJobName(), failure == null ? job.getJobState().toString() : failure.getExceptionAsString());
      }
    }
    return failures;
  }
}
