-- Each line must answer as PostgreSQL does, in several time zones. New York's clocks change on 8 March 2026.
SELECT DISTINCT window_start, window_start::date, window_start::timestamp, window_start::text, 'at ' || window_start, date(window_start) FROM plans ORDER BY 1
SELECT date_trunc('day', window_start), date_trunc('hour', window_start), extract(hour FROM window_start), extract(epoch FROM window_start), count(*) FROM plans GROUP BY 1, 2, 3, 4 ORDER BY 4
SELECT to_char(window_start, 'DD HH24:MI TZH:TZM'), date_part('dow', window_start), window_start AT TIME ZONE 'Asia/Tokyo', date_trunc('day', window_start, 'UTC') FROM plans GROUP BY window_start ORDER BY window_start
SELECT count(*) FILTER (WHERE window_start > '2026-03-05 06:00'), count(*) FILTER (WHERE window_start > '2026-03-05 06:00-05'), max(window_start::date), avg(extract(hour FROM window_start)) + 0 FROM sales
SELECT count(*) FROM sales WHERE window_start >= DATE '2026-03-06'
SELECT count(*) FROM sales WHERE window_start < TIMESTAMP '2026-03-05 06:00'
SELECT count(*) FROM sales WHERE window_start::date = '2026-03-05' AND window_start IN (SELECT window_start::timestamp FROM plans)
SELECT count(*) FROM sales JOIN (SELECT window_start::timestamp FROM plans) p USING (window_start) WHERE sales.window_start > '2026-03-05 10:00Z'
SELECT t + INTERVAL '5 days', t + INTERVAL '120 hours', t - '-1 month 2 hours'::interval, t - DATE '2026-03-05', extract(epoch FROM t - DATE '2026-03-05') FROM (SELECT TIMESTAMPTZ '2026-03-05 12:00' t) s
SELECT d, d::date + 1, date_trunc('month', d::date), d::date + INTERVAL '1 day' FROM generate_series(DATE '2026-03-07', DATE '2026-03-10', '1 day') d
SELECT date_bin('6 hours', window_start, '2026-01-01'), date_bin('6 hours', window_start, TIMESTAMP '2026-01-01') FROM refunds ORDER BY 1
SELECT to_timestamp('2026-03-05 07', 'YYYY-MM-DD HH24'), to_date('2026-03-05', 'YYYY-MM-DD'), to_timestamp(0), current_date = now()::date, localtimestamp = now()
SELECT s::timestamptz FROM (VALUES ('2026-03-05 07:00:00'), ('2026-03-05T07:00:00Z'), ('2026-03-05 07:00:00+02:00')) v (s)
SELECT DATE '2026-03-05' UNION SELECT min(window_start) FROM plans ORDER BY 1
SELECT to_char(t, 'Day DY Dy D ID, DD Month MON FMMonth'), to_char(t, 'IYYY-"W"IW WW "Q"Q HH24:MI') FROM generate_series(TIMESTAMPTZ '2026-12-27 02:00Z', '2027-01-09', '50 hours') t
SELECT TIMESTAMP '2026-11-01 01:30'::timestamptz, TIMESTAMP '2026-11-01 01:30' AT TIME ZONE 'America/New_York', DATE '2026-03-01' AT TIME ZONE 'Asia/Tokyo'
SELECT date_trunc('day', TIMESTAMP '2026-03-01 22:00', 'Europe/Zurich'), '2026-03-01 23:00-05'::timestamp, '2026-03-01 23:00-05'::text::timestamp, '2026-03-01 23:00-05'::date
SELECT z, t AT TIME ZONE z, (t AT TIME ZONE z)::date, (t AT TIME ZONE 'UTC') AT TIME ZONE z, date_trunc('day', t, z) FROM (VALUES ('Europe/Berlin'), ('asia/kolkata'), ('UTC'), (NULL)) v (z), generate_series(TIMESTAMPTZ '2026-03-28 21:30Z', '2026-03-29 03:00Z', '1 hour') t ORDER BY z COLLATE "C", t
SELECT count(*), min(window_start) FROM (SELECT window_start::timestamp FROM plans) p LEFT JOIN sales USING (window_start) WHERE total > 0
SELECT window_start, count(*) FROM (SELECT window_start::timestamp FROM refunds) r NATURAL FULL JOIN (SELECT window_start FROM plans) p GROUP BY 1 ORDER BY 1
SELECT count(*) FROM sales s JOIN (SELECT country, window_start::timestamp AS t FROM plans) p ON p.country = s.country AND p.t BETWEEN s.window_start - INTERVAL '1 hour' AND s.window_start
SELECT count(*) FROM sales s WHERE EXISTS (SELECT 1 FROM (SELECT window_start::timestamp AS t FROM plans) p WHERE p.t = s.window_start)
SELECT count(*) FROM sales WHERE window_start NOT IN (SELECT window_start::timestamp FROM refunds WHERE window_start IS NOT NULL AND total > 1)
SELECT count(*) FROM sales WHERE window_start >= (SELECT max(window_start::timestamp) FROM plans) AND window_start <= ALL (SELECT max(window_start::timestamp) FROM sales)
SELECT window_start FROM plans INTERSECT SELECT window_start::timestamp FROM refunds ORDER BY 1
SELECT window_start::date FROM plans UNION ALL SELECT window_start FROM refunds ORDER BY 1
SELECT t FROM refunds, LATERAL (VALUES (window_start), (window_start::timestamp), (DATE '2026-03-05')) v (t) ORDER BY 1
SELECT t, coalesce(lag(window_start, 1, TIMESTAMP '2026-03-05') OVER (ORDER BY window_start), TIMESTAMP '2026-01-01') FROM (SELECT DISTINCT window_start, window_start::timestamp AS t FROM plans) p ORDER BY 1
SELECT (SELECT max(total) FROM (SELECT total, window_start::timestamp AS t FROM plans) p WHERE p.t < s.window_start) FROM refunds s ORDER BY 1
SELECT (SELECT t FROM (SELECT country, window_start::timestamp AS t FROM sales) p WHERE p.country = s.country AND p.t < s.window_start ORDER BY t DESC LIMIT 1) FROM refunds s ORDER BY 1
SELECT count(*) FROM sales s JOIN (SELECT country, window_start::timestamp AS t FROM plans) p ON p.country = s.country AND p.t - s.window_start BETWEEN INTERVAL '0 hours' AND INTERVAL '1 hour'
SELECT count(*) FROM (SELECT window_start::timestamp AS t FROM sales) s WHERE t > now() - INTERVAL '1 hour'
