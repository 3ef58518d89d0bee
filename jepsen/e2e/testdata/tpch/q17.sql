-- Small orders: the yearly revenue from quantities far below a part's average.
select round(sum(l_extendedprice) / 7.0, 4) as avg_yearly
from lineitem, part
where p_partkey = l_partkey and p_brand = 'Brand23' and p_container = 'MED BOX'
  and l_quantity < (select 0.2 * avg(l_quantity) from lineitem where l_partkey = p_partkey)
