import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;
import org.apache.flink.util.CloseableIterator;

/** Answers each line of its input with a line. session.go has their forms. */
public final class Session {
  public static void main(String[] args) throws Exception {
    Configuration configuration = Configuration.fromMap(Map.of("parallelism.default", "1", "restart-strategy.type", "none", "rest.bind-address", "127.0.0.1",
        "jobmanager.bind-host", "127.0.0.1", "taskmanager.bind-host", "127.0.0.1", "taskmanager.memory.network.min", "8m", "taskmanager.memory.network.max", "8m"));
    configuration.setString("rest.bind-port", "0");
    MiniCluster cluster = new MiniCluster(new MiniClusterConfiguration.Builder().setConfiguration(configuration).setNumSlotsPerTaskManager(4).build());
    cluster.start(); // one for all jobs, since each start costs a second
    configuration.addAll(Configuration.fromMap(Map.of("execution.target", "remote", "rest.address", "127.0.0.1",
        "rest.port", String.valueOf(cluster.getRestAddress().get().getPort()))));
    StreamTableEnvironment tables = StreamTableEnvironment.create(StreamExecutionEnvironment.getExecutionEnvironment(configuration));
    ObjectMapper json = new ObjectMapper();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    var out = System.out;
    System.setOut(System.err); // Flink prints the code that it can't compile
    for (String line; (line = in.readLine()) != null; ) {
      Map<String, ?> answer;
      try {
        answer = answer(tables, json.readTree(line));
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

  private static Map<String, ?> answer(StreamTableEnvironment tables, JsonNode request) throws Exception {
    tables.getConfig().set("table.local-time-zone", request.path("Zone").asText("UTC"));
    if (request.has("Before")) {
      tables.executeSql(request.get("Before").asText());
    }
    Table result = tables.sqlQuery(request.get("Query").asText());
    if (request.has("Stream")) { // so that the planner can't see the values
      Schema schema = Schema.newBuilder().watermark("ts", "ts - INTERVAL '1' DAY").build();
      tables.createTemporaryView(request.get("Stream").asText(), tables.toDataStream(result), schema);
    }
    List<String> types = result.getResolvedSchema().getColumnDataTypes().stream().map(type -> type.nullable().toString()).toList();
    return Map.of("Types", types, "Rows", request.has("Run") ? rows(result) : List.of());
  }

  /** Returns the rows that are left after all changes. */
  private static List<List<String>> rows(Table result) throws Exception {
    List<List<String>> rows = new ArrayList<>();
    try (CloseableIterator<Row> changes = result.execute().collect()) {
      changes.forEachRemaining(change -> {
        List<String> row = new ArrayList<>();
        for (int i = 0; i < change.getArity(); i++) {
          Object value = change.getField(i);
          row.add(value == null ? null : value instanceof BigDecimal decimal ? decimal.toPlainString() : value.toString());
        }
        if (change.getKind() == RowKind.INSERT || change.getKind() == RowKind.UPDATE_AFTER) {
          rows.add(row);
        } else {
          rows.remove(row);
        }
      });
    }
    return rows;
  }
}
