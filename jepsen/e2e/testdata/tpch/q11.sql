-- Important stock: the parts that make up much of a nation's stock.
select ps_partkey, sum(ps_supplycost * ps_availqty) as stock
from partsupp, supplier, nation
where ps_suppkey = s_suppkey and s_nationkey = n_nationkey and n_name = 'JAPAN'
group by ps_partkey
having sum(ps_supplycost * ps_availqty) > (
  select sum(ps_supplycost * ps_availqty) * 0.01 from partsupp, supplier, nation
  where ps_suppkey = s_suppkey and s_nationkey = n_nationkey and n_name = 'JAPAN')
order by stock desc
