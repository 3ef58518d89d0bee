import java.io.File;
import java.net.InetSocketAddress;
import java.util.Map;
import org.apache.iceberg.Files;
import org.apache.iceberg.io.FileIO;
import org.apache.iceberg.io.InputFile;
import org.apache.iceberg.io.OutputFile;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.ServletContextHandler;
import org.eclipse.jetty.servlet.ServletHolder;

/** Serves Iceberg's own REST catalog on 127.0.0.1:PORT, with its state in SQLite. The arguments are PORT and DIR. */
public final class Catalog {
  private Catalog() {}

  /** Keeps the catalog's metadata files. Those of a table in a bucket lie below DIR too: clients get their content from the catalog. */
  private record LocalFiles(String dir) implements FileIO {
    private File file(String location) {
      return location.startsWith("file:") ? new File(location.substring("file:".length())) : new File(dir, location.replace("://", "/"));
    }

    @Override
    public InputFile newInputFile(String location) {
      InputFile local = Files.localInput(file(location));
      return new InputFile() {
        @Override
        public long getLength() {
          return local.getLength();
        }

        @Override
        public org.apache.iceberg.io.SeekableInputStream newStream() {
          return local.newStream();
        }

        @Override
        public String location() {
          return location;
        }

        @Override
        public boolean exists() {
          return local.exists();
        }
      };
    }

    @Override
    public OutputFile newOutputFile(String location) {
      OutputFile local = Files.localOutput(file(location));
      return new OutputFile() {
        @Override
        public org.apache.iceberg.io.PositionOutputStream create() {
          return local.create();
        }

        @Override
        public org.apache.iceberg.io.PositionOutputStream createOrOverwrite() {
          return local.createOrOverwrite();
        }

        @Override
        public String location() {
          return location;
        }

        @Override
        public InputFile toInputFile() {
          return newInputFile(location);
        }
      };
    }

    @Override
    public void deleteFile(String location) {
      file(location).delete();
    }
  }

  public static void main(String[] args) throws Exception {
    String dir = args[1];
    JdbcCatalog catalog = new JdbcCatalog(properties -> new LocalFiles(dir), null, true);
    catalog.initialize("local", Map.of(
        "uri", "jdbc:sqlite:" + dir + "/catalog.db",
        "warehouse", "file://" + dir,
        "clients", "1", // SQLite has one writer
        "jdbc.strict-mode", "true", // a table needs its namespace, as in other catalogs
        "jdbc.schema-version", "V1"));
    ServletContextHandler context = new ServletContextHandler(ServletContextHandler.NO_SESSIONS);
    context.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(catalog))), "/*");
    Server server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])));
    server.setHandler(context);
    server.start();
    System.out.println("the catalog is at http://127.0.0.1:" + args[0]);
    server.join();
  }
}
