import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.TaskManagerOptions;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;

/**
 * Runs scripts in one long-lived cluster, so that they share its compiled code. Each line of the input is the path of a script to submit,
 * or "cancel" to end all jobs. It prints "ok" for each line, and exits at the first failure.
 * System properties that begin with "flink." configure Flink.
 */
public final class Cluster {
  private static final Pattern SET = Pattern.compile("SET '(.*)' = '(.*)'");

  private final Configuration configuration = new Configuration();
  private final List<JobID> jobs = new ArrayList<>();
  private final MiniCluster cluster;

  public static void main(String[] args) {
    PrintStream out = System.out;
    System.setOut(System.err); // only answers may go to the output
    try {
      Cluster cluster = new Cluster();
      BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
      for (String line; (line = in.readLine()) != null; ) {
        if (line.equals("cancel")) {
          cluster.cancel();
        } else {
          cluster.submit(Files.readString(Path.of(line)));
        }
        out.println("ok");
      }
    } catch (Throwable failure) {
      for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
        System.err.println(cause);
      }
      Runtime.getRuntime().halt(1);
    }
    System.exit(0); // Flink's threads would keep the JVM alive
  }

  private Cluster() throws Exception {
    for (String name : System.getProperties().stringPropertyNames()) {
      if (name.startsWith("flink.")) {
        configuration.setString(name.substring("flink.".length()), System.getProperty(name));
      }
    }
    int slots = configuration.get(TaskManagerOptions.NUM_TASK_SLOTS);
    cluster = new MiniCluster(new MiniClusterConfiguration.Builder().setConfiguration(configuration).setNumSlotsPerTaskManager(slots).build());
    cluster.start();
    configuration.setString("execution.target", "remote");
    configuration.setString("rest.address", "127.0.0.1");
    configuration.setString("rest.port", String.valueOf(cluster.getRestAddress().get().getPort()));
  }

  private void submit(String script) {
    TableEnvironment tables = TableEnvironment.create(EnvironmentSettings.newInstance().withConfiguration(configuration).build());
    for (String statement : script.strip().split(";")) {
      Matcher set = SET.matcher(statement.strip());
      if (set.matches()) { // only Flink's SQL client runs SET
        tables.getConfig().set(set.group(1), set.group(2));
      } else {
        tables.executeSql(statement).getJobClient().ifPresent(job -> jobs.add(job.getJobID()));
      }
    }
  }

  /** Throws if a job has ended by itself, since its missing rows would otherwise pass for slow ones. */
  private void cancel() throws Exception {
    for (JobID job : jobs) {
      if (cluster.getJobStatus(job).get().isGloballyTerminalState()) {
        cluster.requestJobResult(job).get().toJobExecutionResult(Cluster.class.getClassLoader());
        throw new IllegalStateException("a job has ended");
      }
      cluster.cancelJob(job).get();
    }
    for (JobID job : jobs) {
      cluster.requestJobResult(job).get();
    }
    jobs.clear();
  }
}
