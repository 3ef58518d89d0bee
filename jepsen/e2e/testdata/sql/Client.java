import java.math.BigDecimal;
import java.sql.*;
import java.time.Instant;
import java.util.*;

/** Reads a job and the catalog with JDBC. The arguments are a URL and a password. */
public class Client {
    public static void main(String[] args) throws SQLException {
        TimeZone.setDefault(TimeZone.getTimeZone("America/New_York"));
        try (Connection c = DriverManager.getConnection(args[0], "ana", args[1])) {
            c.setReadOnly(true);
            same(c.isValid(60) + " " + c.getSchema() + " " + c.getCatalog(), "true public shop");
            rows(c);
            catalog(c.getMetaData());
        }
    }

    static void rows(Connection c) throws SQLException {
        PreparedStatement one = c.prepareStatement(
            "SELECT window_start, city, rides, fares, mean, tips FROM \"city-rides\" WHERE city = ? AND window_start >= ? AND fares > ? AND rides < ?");
        for (int i = 0; i < 8; i++) { // after five, the statement gets a name and columns come in binary
            one.setString(1, "Z\u00fcrich");
            one.setTimestamp(2, Timestamp.from(Instant.parse("2026-03-05T09:00:00Z")));
            one.setBigDecimal(3, new BigDecimal("0.25"));
            one.setInt(4, 10);
            same(read(one.executeQuery(), "window_start", "city", "rides", "fares", "mean", "tips"), "[2026-03-05 04:00:00.0 Z\u00fcrich 2 0.30 1.5 [1,2]]");
        }
        c.setAutoCommit(false);
        Statement parts = c.createStatement();
        parts.setFetchSize(1);
        same(read(parts.executeQuery("SELECT city FROM \"city-rides\" ORDER BY 1"), "city"), "[Oslo, Z\u00fcrich]");
        parts.execute("SET TIME ZONE 'Pacific/Honolulu'");
        PreparedStatement some = c.prepareStatement(
            "SELECT array_agg(rides) n, min(window_start::date) d FROM \"city-rides\" WHERE city = ANY (?) AND window_start::date = ?");
        some.setArray(1, c.createArrayOf("text", new String[] {"Oslo", "Bern"}));
        some.setDate(2, java.sql.Date.valueOf("2026-03-04"));
        same(read(some.executeQuery(), "n", "d"), "[{1} 2026-03-04]");
        c.commit();
    }

    static void catalog(DatabaseMetaData m) throws SQLException {
        same(read(m.getTables(null, null, "%", null), "TABLE_SCHEM", "TABLE_NAME", "TABLE_TYPE"), "[public city-rides TABLE, public visits TABLE]");
        same(read(m.getTables(null, "public", "v%", new String[] {"VIEW", "SYSTEM TOAST TABLE", "TABLE"}), "TABLE_NAME"), "[visits]");
        same(read(m.getTables(null, null, "%", new String[] {"VIEW"}), "TABLE_NAME"), "[]");
        same(read(m.getColumns(null, "public", "city-rides", "%s"), "COLUMN_NAME", "TYPE_NAME", "DATA_TYPE"),
            "[rides int8 " + Types.BIGINT + ", fares numeric " + Types.NUMERIC + ", tips jsonb " + Types.OTHER + "]");
        same(read(m.getSchemas(), "TABLE_SCHEM"), "[information_schema, pg_catalog, public]");
        same(read(m.getCatalogs(), "TABLE_CAT"), "[shop]");
        same(read(m.getPrimaryKeys(null, "public", "visits"), "COLUMN_NAME"), "[]");
        same(m.getSQLKeywords(), "ilike,limit,offset");
        for (ResultSet none : List.of(m.getImportedKeys(null, "public", "visits"), m.getExportedKeys(null, "public", "visits"),
                m.getIndexInfo(null, "public", "visits", false, false), m.getBestRowIdentifier(null, "public", "visits", 0, true),
                m.getFunctions(null, null, "%"), m.getFunctionColumns(null, null, "%", "%"), m.getProcedures(null, null, "%"), m.getUDTs(null, null, "%", null))) {
            same(read(none), "[]");
        }
        same(read(m.getTablePrivileges(null, "public", "visits"), "PRIVILEGE"), "[SELECT]");
        same(read(m.getColumnPrivileges(null, "public", "visits", "key"), "PRIVILEGE"), "[SELECT]");
        same("" + read(m.getTypeInfo(), "TYPE_NAME", "DATA_TYPE").contains("_int8 " + Types.ARRAY), "true");
        same(m.getMaxTableNameLength() + " " + m.getDefaultTransactionIsolation(), "63 " + Connection.TRANSACTION_READ_COMMITTED);
    }

    static String read(ResultSet r, String... columns) throws SQLException {
        List<String> rows = new ArrayList<>();
        while (r.next()) {
            StringJoiner row = new StringJoiner(" ");
            for (String column : columns) {
                row.add(String.valueOf(r.getObject(column)));
            }
            rows.add(row.toString());
        }
        return rows.toString();
    }

    static void same(String got, String want) {
        if (!got.equals(want)) {
            throw new AssertionError(got + "; want " + want);
        }
    }
}
