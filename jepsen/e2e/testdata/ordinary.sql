-- Each line is a job's query. PostgreSQL runs the same, or what follows ==. A line that begins with RisingWave is a script of that engine.

-- Set-returning functions.
SELECT id, l ->> 'sku' AS sku, value ->> 'qty' AS qty FROM boxes, jsonb_array_elements(lines) AS l
RisingWave SELECT id, l.value ->> 'sku' AS sku, l.ordinality FROM boxes CROSS JOIN LATERAL jsonb_array_elements(lines) WITH ORDINALITY AS l
SELECT b.id, e.line ->> 'sku' AS sku, e.place FROM boxes b LEFT JOIN LATERAL jsonb_array_elements(b.lines) WITH ORDINALITY AS e (line, place) ON true
SELECT id, e.* FROM boxes, jsonb_each_text(doc) WITH ORDINALITY e (name, text, place)
RisingWave SELECT e.key AS name, count(e.value) AS n FROM boxes LEFT JOIN jsonb_each_text(doc) e ON true GROUP BY 1
SELECT id, key AS name, jsonb_typeof(value) AS kind FROM boxes, jsonb_each(doc)
SELECT id, jsonb_object_keys(doc) AS name FROM boxes
SELECT id, t FROM boxes, jsonb_array_elements_text(to_jsonb(tags)) t
SELECT r.sku, sum(qty) AS n FROM boxes, jsonb_to_recordset(lines) AS r (sku TEXT, qty INT) GROUP BY r.sku
SELECT id, l ->> 'sku' AS sku, g FROM boxes, jsonb_array_elements(lines) l, generate_series((l ->> 'qty')::int, 1, -2) g
RisingWave SELECT id, generate_series(1, n) AS g FROM boxes
SELECT g, count(*) AS n FROM generate_series(0, 3) g JOIN boxes b ON b.n >= g GROUP BY g
SELECT id, d FROM boxes, generate_series(day, day + INTERVAL '70 days', INTERVAL '1 month') AS d
SELECT id, d::date::text AS d FROM boxes, generate_series(day::date, day::date + n, '1 day') AS days (d)
SELECT w, count(*) AS n FROM boxes, regexp_split_to_table(words, '\s+') AS w GROUP BY w
SELECT id, w, tags[i] AS tag FROM boxes, string_to_table(words, ' ') w, generate_subscripts(tags, 1) i
SELECT id, (SELECT sum((l ->> 'qty')::int) FROM jsonb_array_elements(b.lines) l) AS n FROM boxes b WHERE EXISTS (SELECT 1 FROM jsonb_each_text(b.doc) e WHERE e.value = '1')
SELECT id, u.* FROM boxes, unnest(tags, sizes) WITH ORDINALITY AS u (tag, size, place)
RisingWave SELECT tag, sum(size) AS n FROM boxes LEFT JOIN unnest(tags, sizes) u (tag, size) ON true GROUP BY tag
SELECT id, m[1] AS a, m[2] AS b, (regexp_match(words, 'N\w+', 'i'))[1] AS c FROM boxes, regexp_matches(words, '(t)?(o\w*)', 'g') AS m
SELECT id, (regexp_matches(words, '\w+'))[1] AS word FROM boxes
RisingWave SELECT m[1] AS word, count(*) AS n FROM boxes, regexp_matches(words, '(\w+)', 'g') m GROUP BY 1
SELECT id, v #>> '{}' AS sku, jsonb_path_exists(lines, '$[1].qty') AS a, jsonb_path_query_first(lines, '$.qty')::text AS b FROM boxes, jsonb_path_query(lines, '$[*].sku') AS v
SELECT id, (jsonb_each_text(doc)).key AS name, (jsonb_each_text(doc)).value AS text FROM boxes
RisingWave SELECT id, (jsonb_each_text(doc)).key AS name, (jsonb_each_text(doc)).value AS text FROM boxes
SELECT id, array_to_string(ARRAY(SELECT jsonb_object_keys(doc)), ',') AS a, array_to_string(ARRAY(SELECT l ->> 'sku' AS sku FROM jsonb_array_elements(b.lines) l ORDER BY sku DESC), ',') AS b FROM boxes b
SELECT id, array_to_string(ARRAY(SELECT p.id FROM prices p WHERE p.k = s.k AND p.n > 3 ORDER BY p.ts), ',') AS ids FROM sales s
SELECT unnest(tags) AS tag, count(*) AS n FROM boxes GROUP BY 1
SELECT upper(jsonb_object_keys(doc)) AS name, unnest(sizes) AS size, sum(n) AS n FROM boxes GROUP BY name, unnest(sizes)
RisingWave SELECT id, unnest(tags) AS tag, unnest(sizes) AS size, generate_series(1, n) AS g FROM boxes
RisingWave SELECT key AS name, count(value) AS n FROM (SELECT id, (jsonb_each_text(doc)).* FROM boxes) e GROUP BY 1
SELECT id, m.name, m.amount FROM boxes b CROSS JOIN LATERAL (VALUES ('k', b.k), ('twice', n * 2)) AS m (name, amount)
SELECT id FROM boxes WHERE EXISTS (SELECT FROM jsonb_array_elements(lines) l WHERE (l ->> 'qty')::int > 1)
SELECT id FROM boxes b WHERE 2 IN (SELECT unnest(sizes)) OR 'w' IN (SELECT jsonb_object_keys(b.doc))
RisingWave SELECT id FROM boxes WHERE 'a' IN (SELECT unnest(tags))

-- Operators that search.
SELECT id, 'a' = ANY (tags) AS a, 'b' <> ALL (tags) AS b, n = ANY (sizes) AS c, n = ANY ('{1,2}') AS d, n = ANY ('{1,NULL}'::int[]) AS e, 'to' = ANY (string_to_array(words, ' ')) AS f FROM boxes
SELECT id, tags && ARRAY['a', 'x'] AS a, tags @> '{a,b}' AS b, tags <@ ARRAY['a', 'b'] AS c, sizes @> ARRAY[n] AS d FROM boxes
SELECT id, doc ? 'k' AS a, doc ?| ARRAY['w', 'z'] AS b, doc ?& '{k,h}' AS c, doc @> '{"k": 1}' AS d, lines @> '[{"sku": "b"}]' AS e, '{"w": 3}' <@ doc AS f FROM boxes
SELECT id, words LIKE ANY (ARRAY['to%', '%x']) AS a, words NOT ILIKE ALL (ARRAY['TO%', '']) AS b, n > ALL (ARRAY[1, k]) AS c FROM boxes
SELECT id, array_to_string(array_cat(tags, '{x}'), ',', '-') AS a, array_to_string(array_prepend(0, array_append(sizes, n)), ',', '-') AS b FROM boxes
RisingWave SELECT id, array_to_string(array_append(tags, 'x'), ',', '-') AS a, cardinality(array_cat(sizes, sizes)) AS b FROM boxes
SELECT id, array_to_string(tags[2:n], ',', '-') AS a, array_to_string(sizes[:2] || sizes[k:], ',', '-') AS b, tags[array_upper(tags, 1)] AS c FROM boxes

-- Aggregates of two variables. Times are far from zero.
SELECT k, regr_count(x, n) AS n, round(corr(x, n)::numeric, 8) AS a, round(regr_slope(x, n)::numeric, 6) AS b, round(regr_intercept(x, n)::numeric, 6) AS c, round(regr_r2(x, n)::numeric, 8) AS d FROM boxes GROUP BY k
SELECT k, round(covar_pop(n, id)::numeric, 6) AS a, round(covar_samp(n, id)::numeric, 6) AS b, round((regr_sxx(n, id) + regr_sxy(n, id) - regr_syy(n, id))::numeric, 6) AS c, round((regr_avgx(n, id) - regr_avgy(n, id))::numeric, 6) AS d, corr(n, k) AS e FROM boxes GROUP BY k
SELECT k, round((regr_slope(n, extract(epoch FROM ts)) FILTER (WHERE n > 1) * 1e6)::numeric, 3) AS a FROM sales GROUP BY k

-- Weeks, addresses, and selected keys.
SELECT id, to_char(day, 'IYYY-"W"IW-ID') AS a, to_char(day, 'YYYY "Q"Q Month') AS b FROM boxes
SELECT id, ip::inet AS a, ip::inet::text AS b, host(ip::inet) AS c, masklen(ip::inet) AS d, family(ip::inet) AS e, host(network(set_masklen(ip::inet, 12))) AS f FROM boxes
SELECT id, ip::inet <<= '10.0.0.0/16' AS a, ip::inet << '10.0.0.0/8'::cidr AS b, ip::inet >> '10.0.0.1' AS c, ip::inet >>= '10.0.0.1' AS d, ip::inet && '10.1.0.0/16' AS e, ip::inet < '10.0.0.1' AS f FROM boxes
SELECT k, min(ip::inet) AS a, max(ip::inet) AS b, count(DISTINCT ip::inet) AS n FROM boxes GROUP BY k
SELECT k, n % 2 AS odd, count(*) AS c FROM boxes GROUP BY ROLLUP (1, 2)
SELECT b.k, n + 1 AS m, count(*) AS c FROM boxes b GROUP BY CUBE (k, m)
RisingWave SELECT s.k, sum(s.n * p.n) AS total FROM sales s JOIN prices p ON p.k = s.k GROUP BY k == SELECT s.k, sum(s.n * p.n) AS total FROM sales s JOIN prices p ON p.k = s.k GROUP BY s.k
SELECT q.id, q.at, q.n + count(s.id) AS n FROM quotes q LEFT JOIN sales s ON s.k = q.k GROUP BY q.id
SELECT q.id, q.at, sum(p.n) AS n FROM sales s JOIN quotes q ON q.id = s.n JOIN prices p ON p.k = s.k GROUP BY q.id HAVING q.n > 2
SELECT q.*, count(s.id) AS sold FROM quotes q LEFT JOIN sales s ON s.n = q.id GROUP BY q.id

-- The nearest row.
SELECT s.id, p.id AS price FROM sales s ASOF LEFT JOIN prices p ON s.k = p.k AND p.ts BETWEEN s.ts - INTERVAL '7 minutes' AND s.ts == SELECT s.id, p.id AS price FROM sales s LEFT JOIN LATERAL (SELECT * FROM prices p WHERE s.k = p.k AND p.ts BETWEEN s.ts - INTERVAL '7 minutes' AND s.ts ORDER BY p.ts DESC LIMIT 1) p ON true
SELECT s.id, p.id AS price FROM sales s ASOF JOIN prices p ON s.k = p.k AND s.ts >= p.ts == SELECT s.id, p.id AS price FROM sales s JOIN LATERAL (SELECT * FROM prices p WHERE s.k = p.k AND s.ts >= p.ts ORDER BY p.ts DESC LIMIT 1) p ON true
RisingWave SELECT s.id, p.id AS price FROM sales s ASOF LEFT JOIN prices p ON p.k = s.k AND p.ts < s.ts == SELECT s.id, p.id AS price FROM sales s LEFT JOIN LATERAL (SELECT * FROM prices p WHERE s.k = p.k AND p.ts < s.ts ORDER BY p.ts DESC LIMIT 1) p ON true
SELECT sales.id, prices.id AS price FROM sales ASOF LEFT JOIN prices ON sales.ts <= prices.ts AND prices.n > 2 AND sales.n > 1 == SELECT s.id, p.id AS price FROM sales s LEFT JOIN LATERAL (SELECT * FROM prices p WHERE s.ts <= p.ts AND p.n > 2 AND s.n > 1 ORDER BY p.ts LIMIT 1) p ON true
SELECT s.id, p.id AS price FROM sales s ASOF JOIN prices p ON s.k = p.k AND p.ts > s.ts WHERE p.n > 3 AND s.n % 2 = p.n % 2 == SELECT s.id, p.id AS price FROM sales s JOIN LATERAL (SELECT * FROM prices p WHERE s.k = p.k AND p.ts > s.ts ORDER BY p.ts LIMIT 1) p ON true WHERE p.n > 3 AND s.n % 2 = p.n % 2
SELECT k, ts, sum(p.n) AS n FROM sales s ASOF JOIN prices p USING (k, ts) GROUP BY k, ts == SELECT s.k, s.ts, sum(p.n) AS n FROM sales s JOIN LATERAL (SELECT * FROM prices p WHERE s.k = p.k AND s.ts >= p.ts ORDER BY p.ts DESC LIMIT 1) p ON true GROUP BY 1, 2
SELECT s.id, p.n, q.at FROM sales s ASOF JOIN prices p USING (k, ts) ASOF LEFT JOIN quotes q ON q.k = s.k AND q.at <= p.n == SELECT s.id, p.n, q.at FROM sales s JOIN LATERAL (SELECT * FROM prices p WHERE s.k = p.k AND s.ts >= p.ts ORDER BY p.ts DESC LIMIT 1) p ON true LEFT JOIN LATERAL (SELECT * FROM quotes q WHERE q.k = s.k AND q.at <= p.n ORDER BY at DESC LIMIT 1) q ON true
SELECT s.id, p.id AS price FROM (SELECT id, ts, 1 AS k FROM sales) s ASOF JOIN prices p USING (k, ts) == SELECT s.id, p.id AS price FROM sales s, LATERAL (SELECT id FROM prices p WHERE p.k = 1 AND p.ts <= s.ts ORDER BY ts DESC LIMIT 1) p
SELECT a.id, b.id AS before FROM quotes a LEFT JOIN LATERAL (SELECT * FROM quotes b WHERE b.k = a.k AND b.at < a.at AND b.at > a.at - 3 ORDER BY at DESC, id LIMIT 1) b ON b.n > 1
SELECT s.id, p.n FROM sales s LEFT JOIN LATERAL (SELECT n FROM prices p WHERE p.k = s.k AND p.n > 1 AND p.ts <= s.ts AND p.ts > s.ts - INTERVAL '9 minutes' ORDER BY ts DESC LIMIT 1) p ON true
SELECT id, (SELECT q.id FROM quotes q WHERE q.at >= s.n ORDER BY q.at, q.id LIMIT 1) AS quote FROM sales s

-- Rows that come from no record.
SELECT h, count(s.id) AS n FROM generate_series(0, 12) h LEFT JOIN sales s ON s.n = h GROUP BY h
WITH slots AS (SELECT generate_series(TIMESTAMP '2026-03-01', '2026-03-01 01:30', INTERVAL '30 minutes') AS began) SELECT extract(epoch FROM began)::bigint AS t, coalesce(sum(n), 0) AS n FROM slots LEFT JOIN sales ON ts >= began AND ts < began + INTERVAL '30 minutes' GROUP BY began
WITH tiers (name, low, high) AS (VALUES ('s', 0, 3), ('m', 3, 50), ('l', 50, 99)) SELECT name, count(id) AS n FROM tiers LEFT JOIN quotes ON n >= low AND n < high GROUP BY name
SELECT k, v.name, count(s.id) AS n FROM sales s FULL JOIN (VALUES (1, 'one'), (7, 'seven')) v (k, name) USING (k) GROUP BY 1, 2
SELECT * FROM (VALUES (1, 'one'), (7, 'seven')) v (x, name) JOIN quotes q ON q.k = v.x
SELECT a, b, count(id) AS c FROM unnest(ARRAY[1, 5]) a CROSS JOIN generate_series(2, 3) b LEFT JOIN sales ON k = a AND n = b GROUP BY a, b
WITH limits AS (SELECT 4 AS least, 1 AS shop) SELECT id, n - least AS above FROM sales, limits WHERE n > least AND k = shop
SELECT 'sales' AS what, count(*) AS n FROM sales UNION ALL SELECT 'target', 100 UNION ALL VALUES ('floor', 5)
SELECT (SELECT count(*) FROM sales) AS sold, (SELECT max(n) FROM prices) AS highest
SELECT x FROM generate_series(0, 12) x WHERE NOT EXISTS (SELECT 1 FROM quotes WHERE n = x)
RisingWave SELECT h, count(s.id) AS n FROM generate_series(0, 12) h LEFT JOIN sales s ON s.n = h GROUP BY h

-- Subqueries after ALL and ANY, in ON, and beside groups. Quotes have nulls in `at`, and sales in `k`.
SELECT id, k > ALL (SELECT at FROM quotes q WHERE q.n = s.n) AS a FROM sales s
SELECT id, k <= ANY (SELECT at FROM quotes q WHERE q.n = s.n) AS a FROM sales s
SELECT k, count(*) AS n FROM prices GROUP BY k HAVING count(*) >= ALL (SELECT count(*) FROM prices GROUP BY k)
SELECT s.id, p.id AS price FROM sales s JOIN prices p ON p.k = s.k AND p.ts = (SELECT max(ts) FROM prices l WHERE l.k = s.k)
SELECT s.n, count(*) AS sold, (SELECT count(*) FROM quotes q WHERE q.n = s.n) AS quoted FROM sales s GROUP BY n
SELECT n, count(*) AS sold FROM sales GROUP BY 1 HAVING count(*) > (SELECT count(*) FROM prices WHERE prices.n = sales.n)
SELECT id, (SELECT count(*) FROM prices p WHERE p.n > coalesce(q.at, 2)) AS n FROM quotes q
SELECT a.id, b.id AS before FROM quotes a LEFT JOIN LATERAL (SELECT id FROM quotes b WHERE (b.n, b.at) < (a.n, a.at) ORDER BY n DESC, id LIMIT 1) b ON true
SELECT id, EXISTS (SELECT * FROM prices p WHERE p.k = s.k AND p.ts > s.ts AND p.n >= s.n) AS dearer FROM sales s
SELECT id, (k, n) >= (1, 4) AS a, (k, n) IN ((1, 2), (2, NULL)) AS b, (k, n) <> (1, 3) AS c FROM sales
SELECT s.id, p.id AS price FROM sales s JOIN prices p ON (p.k, p.n) = (s.k, s.n)

-- Window functions over groups that take several stages.
SELECT k, n % 2 AS odd, count(*) AS c, sum(count(*)) OVER (PARTITION BY grouping(k, n % 2))::bigint - count(*) AS others FROM prices GROUP BY ROLLUP (k, n % 2)
SELECT n, count(*) AS c, lag(n) OVER (ORDER BY count(*) DESC, n) AS before FROM sales GROUP BY 1 HAVING count(*) > (SELECT count(*) / 10 FROM prices)

-- The clock as a value. These times are in the past or decades ahead.
SELECT k, count(*) FILTER (WHERE ts + n / 3 * INTERVAL '20000 days' > now()) AS ahead, count(*) AS n FROM sales GROUP BY k
SELECT CASE WHEN now() > ts + k * INTERVAL '20000 days' THEN 'due' WHEN k IS NULL THEN 'unknown' END AS state, count(*) AS n FROM sales GROUP BY 1
SELECT n, max(ts) + min(k) * INTERVAL '20000 days' < now() - INTERVAL '1 day' AS due FROM sales GROUP BY n

-- Periods, ages, formats and the nth value.
SELECT a.id, b.id AS other, (a.day, a.day + a.n * INTERVAL '20 days') OVERLAPS (b.day + b.n * INTERVAL '1 hour', b.day) AS x, (a.day, INTERVAL '2 hours') OVERLAPS (b.day, b.day) AS y FROM boxes a JOIN boxes b ON a.k = b.k
SELECT a.id, b.id AS other, extract(year FROM age(a.day, b.day))::int AS y, date_part('month', age(a.day::date, b.day))::int AS m FROM boxes a JOIN boxes b ON a.k = b.k
SELECT id, format('%s%% of %s: %s', n, words, k > 1) AS a FROM boxes
SELECT id, nth_value(k, 2) OVER (PARTITION BY n ORDER BY ts, id) AS a, nth_value(id, 3) OVER (PARTITION BY k ORDER BY id DESC ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING) AS b FROM sales

-- Flink's scripts insert k and n into an append-only topic, and have a state TTL.
Flink SELECT k, count(*) FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k, n ORDER BY pt) AS place FROM (SELECT * FROM sales UNION ALL SELECT * FROM prices)) WHERE place = 1 GROUP BY k, TUMBLE(ts, INTERVAL '1' HOUR) == SELECT k, count(DISTINCT n) AS n FROM (SELECT * FROM sales UNION ALL SELECT * FROM prices) u GROUP BY k
Flink WITH latest AS (SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k, n ORDER BY ts DESC) AS place FROM prices) WHERE place = 1) SELECT s.k, sum(p.id) FROM sales s JOIN latest FOR SYSTEM_TIME AS OF s.pt p ON p.k = s.k AND p.n = 1 GROUP BY s.k, TUMBLE(s.ts, INTERVAL '1' HOUR) == SELECT s.k, sum(p.id) AS n FROM sales s, LATERAL (SELECT id FROM prices p WHERE p.k = s.k AND p.n = 1 AND p.ts <= s.ts ORDER BY ts DESC LIMIT 1) p GROUP BY s.k
Flink WITH latest AS (SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k, n ORDER BY ts DESC) AS place FROM prices) WHERE place = 1) SELECT c.k, c.n + p.id FROM (SELECT k, count(*) AS n, PROCTIME() AS pt FROM sales GROUP BY k, TUMBLE(ts, INTERVAL '1' HOUR)) c LEFT JOIN latest FOR SYSTEM_TIME AS OF c.pt p ON p.k = c.k AND 1 = p.n == SELECT k, count(*) + (SELECT id FROM prices p WHERE p.k = s.k AND p.n = 1 ORDER BY ts DESC LIMIT 1) AS n FROM sales s GROUP BY k
