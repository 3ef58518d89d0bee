SELECT DISTINCT p.date_time / 10000 * 10000 AS window_start, p.id, p.name
FROM person p JOIN auction a ON p.id = a.seller AND p.date_time / 10000 = a.date_time / 10000;
