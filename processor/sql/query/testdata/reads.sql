-- Each line must answer as PostgreSQL does. All tables have the columns of sales.
SELECT *, true, -total, 'a'::varchar, '2026-03-05'::timestamp with time zone, window_start AT TIME ZONE 'UTC', trim(country), CASE WHEN complete THEN 1 ELSE total END FROM sales ORDER BY 1, 2, 3, 4, 5, 6

-- Joins
SELECT * FROM plans FULL JOIN refunds USING (country, "shopId") ORDER BY 1, 2, 3, 4, 5, 6, 7, 8, 9, 10
SELECT country, p.country, r.country, count(*) FROM plans p RIGHT JOIN refunds r USING (country) LEFT JOIN sales USING (country) GROUP BY 1, 2, 3 ORDER BY 1, 2
SELECT country, count(*) FROM plans FULL JOIN refunds USING (country) GROUP BY country ORDER BY country
SELECT p.*, n FROM plans p NATURAL LEFT JOIN (SELECT country, count(*) n FROM sales GROUP BY 1) c ORDER BY 1, 2, 3, 4, 5
SELECT count(*) FROM sales a, plans b, refunds c WHERE a.country = c.country AND b."shopId" = c."shopId"
SELECT count(*), count(c.total) FROM plans a LEFT JOIN (sales b JOIN refunds c ON b.total = c.total) ON a.country = b.country
SELECT count(*) FROM plans a, refunds b JOIN LATERAL (SELECT a.total + b.total AS t) c ON t > 1
SELECT count(*) FROM plans a LEFT JOIN refunds b ON a.country = b.country LEFT JOIN sales c ON b.country = c.country WHERE a.country = 'DE'
SELECT count(*) FROM sales a JOIN sales b ON a.window_start = b.window_start + INTERVAL '1 hour' AND a.country = b.country
SELECT c, t.total FROM (VALUES ('CH'), ('FR')) v (c) LEFT JOIN LATERAL (SELECT total FROM sales WHERE country = c ORDER BY 1 LIMIT 2) t ON true ORDER BY 1, 2
SELECT public.refunds.*, public.refunds.total FROM public.refunds ORDER BY 1, 2, 3, 4
/* wrong */ SELECT country FROM plans, refunds
/* wrong */ SELECT 1 FROM plans, plans
/* wrong */ SELECT 1 FROM plans JOIN refunds USING (city)
/* wrong */ SELECT 1 FROM plans a, refunds b JOIN sales c ON a.total = c.total
/* wrong */ SELECT 1 FROM plans a, (SELECT a.total) b
/* wrong */ SELECT 1 FROM plans a RIGHT JOIN LATERAL (SELECT a.total) b ON true

-- Subqueries
SELECT (SELECT max(total) FROM plans), (SELECT 1 WHERE false), EXISTS (SELECT FROM plans), NULL IN (SELECT 1 WHERE false), ARRAY(SELECT total FROM refunds ORDER BY 1)
SELECT country, (SELECT count(*) FROM plans p WHERE p.country = s.country), sum(total) / (SELECT sum(total) FROM sales) FROM sales s GROUP BY country ORDER BY 1
SELECT country FROM sales s GROUP BY 1 HAVING sum(total) > (SELECT avg(total) FROM plans WHERE country = s.country) ORDER BY 1
SELECT (SELECT max(total) FROM plans p WHERE p.country = s.country), count(*) FROM sales s GROUP BY 1 ORDER BY 1
SELECT sum((SELECT count(*) FROM plans p WHERE p.total < s.total)) FROM sales s
SELECT CASE WHEN "shopId" > 99 THEN (SELECT total FROM plans) END FROM refunds
SELECT count(*) FROM sales WHERE window_start >= (SELECT max(window_start) FROM sales) - INTERVAL '1 hour'
SELECT total FROM (SELECT total FROM (SELECT total FROM sales ORDER BY 1 LIMIT 30) a LIMIT 20) b ORDER BY 1 DESC LIMIT (SELECT count(*) FROM refunds)
SELECT n, (WITH w AS (SELECT n * 2 AS m) SELECT (SELECT m FROM w) + (SELECT max(m) FROM w)) FROM generate_series(1, 3) n
SELECT count(*) FROM plans WHERE (country, complete) IN (('DE', true), ('CH', false)) OR ("shopId", total) > (2, 0.5) OR (country, share) <> ('', 1)
SELECT count(*) FROM sales WHERE (window_start, country) >= ('2026-03-05 11:00Z', 'DE') AND ("shopId", complete) = (1, true)
/* wrong */ SELECT (SELECT total FROM plans)
/* wrong */ SELECT (SELECT 1, 2)
/* wrong */ SELECT (SELECT s.total) FROM sales s GROUP BY country

-- WITH, UNION and VALUES
WITH sales AS (SELECT country, sum(total) FROM sales GROUP BY 1), top (c, t) AS MATERIALIZED (SELECT * FROM sales ORDER BY 2 DESC LIMIT 2) SELECT * FROM sales LEFT JOIN top ON c = country ORDER BY 1
WITH RECURSIVE f (n, x) AS (VALUES (1, 1.0) UNION ALL SELECT n + 1, x * 1.05 FROM f WHERE n < 5) SELECT * FROM f
WITH RECURSIVE f (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM f) SELECT * FROM f LIMIT 3
WITH RECURSIVE f (n) AS (SELECT 0::bigint UNION SELECT "shopId" FROM f JOIN sales ON abs("shopId" - n) = 2) SELECT * FROM f ORDER BY 1
SELECT k, (WITH RECURSIVE f (n) AS (SELECT k UNION ALL SELECT n + k FROM f WHERE n < 9) SELECT sum(n) FROM f) FROM generate_series(1, 3) k
SELECT 'any' AS c, NULL AS t, '2026-01-01' AS w UNION ALL SELECT country, total, window_start FROM refunds ORDER BY 2, 3, c
SELECT "shopId" FROM plans UNION SELECT total FROM plans UNION SELECT share FROM plans EXCEPT SELECT 1 ORDER BY 1 OFFSET 1
(SELECT total FROM plans ORDER BY 1 LIMIT 2) UNION ALL (SELECT total FROM refunds ORDER BY 1 LIMIT 2) LIMIT 3
VALUES (1, 'a'), (2.5, NULL) ORDER BY 1 DESC
/* wrong */ SELECT 1, 2 UNION SELECT 1
/* wrong */ SELECT total FROM plans UNION SELECT country FROM plans
/* wrong */ WITH RECURSIVE f (n) AS (SELECT 1 UNION ALL SELECT n + 0.5 FROM f WHERE n < 3) SELECT * FROM f

-- Groups and aggregates
SELECT coalesce(country, 'all'), grouping(country), count(*) FROM sales GROUP BY ROLLUP (country) HAVING count(*) > 1 ORDER BY grouping(country), country
SELECT country, count(*), string_agg(country, ''), sum(DISTINCT total) FROM sales WHERE false GROUP BY GROUPING SETS (country, (), ())
SELECT 'x' AS k, 1 + 1 AS two, count(*) FROM sales GROUP BY 1, 2
SELECT country, string_agg(total::text, '; ' ORDER BY share DESC, total), array_agg(DISTINCT "shopId"), string_agg(DISTINCT country, ',') FILTER (WHERE complete) FROM plans GROUP BY 1 ORDER BY 1
SELECT (array_agg(total ORDER BY window_start DESC, total))[1], array_to_string(array_agg(DISTINCT country ORDER BY country DESC), '/'), avg(DISTINCT total) FROM sales
SELECT percentile_cont(ARRAY[0, 0.33, 1]) WITHIN GROUP (ORDER BY total DESC), percentile_disc(0.5) WITHIN GROUP (ORDER BY window_start), mode() WITHIN GROUP (ORDER BY country) FROM sales
SELECT variance(total), var_pop(share), stddev_pop("shopId") FILTER (WHERE complete), corr(total, share), covar_pop(total, share), covar_samp(total, share), regr_slope(total, share), regr_intercept(total, share) FROM sales
SELECT country, (max(window_start) - min(window_start)) * 5 AS span, avg(window_start - '2026-03-05') FROM plans GROUP BY 1 ORDER BY 2, 1
/* wrong */ SELECT percentile_cont(2) WITHIN GROUP (ORDER BY total) FROM sales
/* wrong */ SELECT DISTINCT ON (country) total FROM sales ORDER BY total
/* wrong */ SELECT grouping(total) FROM sales GROUP BY country

-- OVER
SELECT country, round(100.0 * sum(total) / sum(sum(total)) OVER (), 1), rank() OVER (ORDER BY count(*) DESC) FROM sales GROUP BY 1 ORDER BY 1
SELECT window_start - lag(window_start) OVER w, avg(sum(total)) OVER (w ROWS 2 PRECEDING), lag(count(*), 1, 0) OVER w, avg(count(*)) OVER w FROM sales s GROUP BY window_start WINDOW w AS (ORDER BY window_start)
SELECT DISTINCT total, percent_rank() OVER (ORDER BY total), cume_dist() OVER (ORDER BY total), stddev(share) OVER (), max(window_start) OVER (PARTITION BY total) FROM plans ORDER BY 1
SELECT n, string_agg(n::text, '<') OVER (ORDER BY n ROWS 1 PRECEDING), var_pop(n) OVER (ORDER BY n) FROM generate_series(1, 4) n ORDER BY row_number() OVER (ORDER BY -n)
SELECT count(*) OVER (ORDER BY t RANGE '1 month' PRECEDING) FROM generate_series(TIMESTAMP '2026-02-20', '2026-03-25', '17 hours') t
SELECT rank() OVER (ORDER BY sum(total)) FROM plans
/* wrong */ SELECT 1 FROM sales WHERE rank() OVER () = 1
/* wrong */ SELECT sum(total) OVER () FROM sales GROUP BY country
/* wrong */ SELECT sum(total) OVER w FROM sales WINDOW w AS (ORDER BY sum(total) OVER w)

-- Series and arrays
SELECT t, coalesce(sum(total), 0) FROM generate_series((SELECT min(window_start) FROM plans), '2026-03-05 16:00Z', INTERVAL '30 minutes') t LEFT JOIN plans ON window_start = t GROUP BY t ORDER BY t
SELECT generate_series(5, 1, -2), unnest(ARRAY['a', NULL, 'c', 'd']), generate_series(0, 0.5, 0.25)
SELECT * FROM unnest('{a, "b,c" ,NULL}'::text[]) WITH ORDINALITY, unnest(string_to_array('1,2', ',')::int[]) n ORDER BY 2, 3
SELECT country = ANY ('{CH,NULL}'), "shopId" <> ALL ('{1,2}'), total > ANY (ARRAY[1, 2]), country LIKE ANY (ARRAY['D%', 'c%']), share = ANY ('{}'), country !~~ 'D%' FROM plans ORDER BY 1, 2, 3, 4, 6
SELECT count(*) FROM sales WHERE country = ANY (string_to_array('DE,CH', ',')) AND window_start::date = ANY ('{2026-03-05}') AND total = ANY ('{0.25,1}'::numeric[])
SELECT d, ARRAY[1] || ARRAY[2, 3], 6 & 3 FROM unnest(ARRAY[DATE '2026-03-05']) d
SELECT unnest(string_to_array('a,b', ','))
/* wrong */ SELECT generate_series(1, 2, 0)

-- Texts and JSON
SELECT to_char(x, '999,999.99'), to_char(x, 'FM$9G990D00'), to_char(x, 'FM990.09%'), to_char(x, '0000'), to_char(x, 'FM999.99'), to_char(x, '9,999') FROM unnest('{0,0.004,-0.004,0.5,-0.5,7,-12.345,999.995,1234.5,-123456.789,1234567,NULL}'::numeric[]) x
SELECT json_agg(total ORDER BY total), json_agg(DISTINCT country), json_object_agg(total, window_start ORDER BY total, window_start) FILTER (WHERE total > 0) FROM refunds
SELECT row_to_json(t), (SELECT json_agg(u) FROM (SELECT 1 a, 'b' b) u) FROM (SELECT * FROM refunds ORDER BY 1, 2, 3) t
SELECT window_start - ("shopId" || ' days')::interval, country LIKE 'D' || '%' ESCAPE '/', (string_to_array('a,b', ','))["shopId"]::text FROM plans ORDER BY 1, 2

-- The catalog
SELECT table_name, table_type FROM information_schema.tables WHERE table_schema = current_schema() ORDER BY 1
SELECT column_name, ordinal_position, data_type, udt_name, is_nullable FROM information_schema.columns WHERE table_name = 'plans' ORDER BY 2
SELECT attrelid::regclass::text, quote_ident(attname), format_type(atttypid, NULL), t.typlen, t.typarray FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = 'public.plans'::regclass AND attnum > 0 ORDER BY attnum
SELECT to_regclass('none'), 'pg_class'::regclass::oid, 'int8[]'::regtype::text, format('%I.%s %L%%', 'a-b', 1, 'it''s'), pg_size_pretty(123456789::bigint)
SELECT tablename FROM pg_tables WHERE schemaname OPERATOR(pg_catalog.~) '^pub' COLLATE pg_catalog.default ORDER BY 1
/* wrong */ SELECT 'none'::regclass

-- JSON is compared by its value.
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT min(n), count(*) FROM d GROUP BY doc ORDER BY 1, 2
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT n FROM d ORDER BY doc DESC, n
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT count(DISTINCT doc), array_agg(n ORDER BY doc, n), cardinality(array_agg(DISTINCT doc)), jsonb_array_length(jsonb_agg(DISTINCT doc)) FROM d
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT jsonb_typeof(doc) FROM (SELECT DISTINCT doc FROM d ORDER BY doc LIMIT 3) t
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT DISTINCT ON (doc) n FROM d ORDER BY doc, n DESC
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT a.n, b.n FROM d a JOIN d b USING (doc) ORDER BY 1, 2
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT a.n, b.n FROM d a JOIN d b ON a.doc < b.doc ORDER BY 1, 2
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT n FROM d WHERE doc IN (SELECT doc FROM d WHERE n IN (2, 4)) OR doc = ANY (ARRAY['9.0'::jsonb])
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT count(*) FROM (SELECT doc FROM d UNION SELECT doc FROM d) t
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT count(*) FROM (SELECT doc FROM d WHERE n IN (1, 4) INTERSECT SELECT doc FROM d WHERE n IN (2, 5)) t
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT count(*) FROM (SELECT doc FROM d EXCEPT ALL SELECT '1.00e2') t
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT count(*) FROM (SELECT ARRAY[doc] FROM d GROUP BY 1) t
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT n, rank() OVER (ORDER BY doc), count(*) OVER (PARTITION BY doc) FROM d ORDER BY 1, 2
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT mode() WITHIN GROUP (ORDER BY doc) = '100', percentile_disc(0.4) WITHIN GROUP (ORDER BY doc) = '9' FROM d
WITH d(n, doc) AS (VALUES (1, '{"a":1,"bb":2}'::jsonb), (2, '{"bb":2.0,"a":1}'), (3, '9'), (4, '1e2'), (5, '100'), (6, '[]'), (7, NULL), (8, '"a"')) SELECT jsonb_build_object('all', array_agg(doc ORDER BY n)) #>> '{all,0,bb}' FROM d

-- Set-returning functions
SELECT e ->> 'a', value ->> 'a', e.value ->> 'a' FROM jsonb_array_elements('[{"a":1},{"a":"x"},3]') e
SELECT * FROM jsonb_array_elements_text('["a",null,2]') WITH ORDINALITY
SELECT k, d.n FROM (VALUES (1, '{"a":1,"b":2}'::jsonb), (2, '{}'), (3, NULL)) d (n, doc) LEFT JOIN LATERAL jsonb_object_keys(doc) k ON true ORDER BY 2, 1
SELECT * FROM jsonb_each_text('{"a":1,"b":null}')
SELECT (jsonb_each_text('{"a":1,"b":"x"}')).*, jsonb_array_elements_text('[1,2,3]')
SELECT * FROM jsonb_to_recordset('[{"id":1,"name":"a"},{"id":2}]') AS r (id INT, name TEXT)
SELECT * FROM string_to_table('a,b,,c', ','), regexp_split_to_table('x  y', ' +') AS w ORDER BY 1, 2
SELECT m[2] FROM regexp_matches('a1 b2', '([a-z])([0-9])', 'g') m
SELECT * FROM unnest(ARRAY[1, 2, 3], ARRAY['a']) WITH ORDINALITY AS u (n, s, place)
SELECT count(*), (SELECT max(e::int) FROM jsonb_array_elements_text(jsonb_build_array("shopId", 2)) e) FROM plans GROUP BY "shopId" ORDER BY 1, 2
/* wrong */ SELECT * FROM jsonb_to_record('{}')

-- DISTINCT and LIMIT after clauses that a view rewrites
SELECT DISTINCT ON (country) total FROM sales ORDER BY country, window_start DESC, total LIMIT 3 OFFSET 1
SELECT DISTINCT ON (1) country, * FROM plans ORDER BY 1 DESC, "shopId", total, share, window_start, complete LIMIT 2
SELECT DISTINCT count(*) > 12 FROM sales GROUP BY ROLLUP (country) ORDER BY 1
SELECT DISTINCT ON (complete) complete, country FROM sales GROUP BY CUBE (complete, country) ORDER BY complete, count(*) DESC, country
SELECT country FROM sales GROUP BY ROLLUP (country) ORDER BY sum(total) DESC, country DESC LIMIT 3
SELECT sum(DISTINCT "shopId") FROM sales GROUP BY window_start ORDER BY count(*), max(window_start) LIMIT 2
SELECT DISTINCT max(total), s.complete FROM sales s GROUP BY country, complete ORDER BY max(total) DESC, complete LIMIT 4
SELECT country, total = ALL (SELECT total FROM refunds r WHERE r.country = p.country), total <> ANY (SELECT total FROM refunds WHERE total > 1) FROM plans p ORDER BY 1, 2, 3

-- Arrays of dates, and OVER by a time that may be null
SELECT country, array_agg(window_start::date ORDER BY window_start) FROM sales GROUP BY country ORDER BY 1
SELECT array_agg(DISTINCT window_start::date ORDER BY window_start::date), (array_agg(window_start::date ORDER BY window_start))[1] + 1 FROM sales
SELECT array_to_string(array_agg(window_start::date ORDER BY window_start), ' '), DATE '2026-03-05' = ANY (array_agg(window_start::date)) FROM plans
SELECT array_agg(window_start::date ORDER BY window_start)::timestamptz[], array_agg(window_start::date ORDER BY window_start)::date[] FROM refunds
SELECT array_to_string(ARRAY(SELECT window_start::date FROM refunds ORDER BY 1), ' '), '{2026-03-05}'::date[] = ARRAY[DATE '2026-03-05'], array_agg(DISTINCT window_start::date) @> '{2026-03-05}' FROM plans
SELECT d, count(*) FROM (SELECT array_agg(window_start::date) AS days FROM sales) a, unnest(days) AS d GROUP BY d ORDER BY 1
SELECT window_start, count(*) OVER (ORDER BY window_start), sum(total) OVER (PARTITION BY country ORDER BY window_start) FROM sales ORDER BY 1, 2, 3
SELECT window_start, sum(total) OVER (ORDER BY window_start RANGE INTERVAL '1 hour' PRECEDING) FROM sales ORDER BY 1, 2

-- Names
SELECT s.* FROM refunds s, refunds r WHERE s.total = r.total ORDER BY window_start, country, "shopId", total, share, complete
SELECT * FROM (SELECT sum(total) OVER (), sum(total) OVER (PARTITION BY country) FROM refunds) t ORDER BY 1, 2
SELECT DISTINCT sum(total) OVER (PARTITION BY country) FROM sales ORDER BY sum(total) OVER (PARTITION BY country)
SELECT "shopId", (SELECT count(*) FROM plans p WHERE p."shopId" = s."shopId") BETWEEN 1 AND 2 FROM sales s GROUP BY 1 ORDER BY 1
SELECT * FROM (SELECT 1 AS n) a JOIN (SELECT 1.0 AS n, 2 AS m) b USING (n) JOIN (VALUES (2)) c (m) USING (m)
/* wrong */ SELECT DISTINCT sum(total) OVER (PARTITION BY country) FROM sales ORDER BY sum(total) OVER ()
/* wrong */ SELECT n FROM (SELECT 1 AS n, 1 AS n) t
/* wrong */ SELECT 1 FROM (SELECT 1) t (a, b)
