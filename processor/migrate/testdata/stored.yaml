# The generations that the shards of jepsen/fixtures have stored, by release. Only the scripts keep the comment with their SQL.
0.1.0:
  - name: hops
    pins: aggregate.count()/1 aggregate.sum/1 expression/1 format.json/1 time/1
    file: &hops-file-1 |
      name: hops
      sources:
        - {topic: orders, format: json, time: {field: ts}, idle_after: 1h, key: {odd: id % 2}, aggregates: {orders: count()}}
        - {topic: payments, format: json, time: {field: ts}, idle_after: 1h, key: {odd: ordered % 2}, aggregates: {paid: sum(amount)}}
      window: {hopping: 3m, every: 1m}
      emit: {from: every-region, sinks: [{kafka: {topic: upserts-hops}}]}
    layout: &hops-layout-1 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: hopping 180000/60000, key [odd:number], values [orders:int paid:number]
      cells under "": hopping 180000, lateness 0, [count sum] []
      source orders: json, key [(% $["id"] 2)]
      source payments: json, key [(% $["ordered"] 2)]
      sink kafka upserts-hops: rows (from every region)
  - name: levels
    pins: aggregate.count()/1 aggregate.max/1 expression/1 format.csv/1 time/1
    file: &levels-file-1 |
      name: levels
      sources:
        - topic: readings
          format: csv
          columns: {at: text, river: text, level: int}
          time: {field: at}
          idle_after: 1h
          key: [river]
          aggregates: {readings: count(), highest: max(level)}
      window: {tumbling: 2m}
    layout: &levels-layout-1 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 120000/0, key [river:any], values [readings:int highest:int]
      cells under "": tumbling 120000, lateness 0, [count max] []
      source readings: csv, key [$["river"]]
  - name: minutes
    pins: aggregate.avg/1 aggregate.count()/1 aggregate.distinct/1 aggregate.min/1 aggregate.sum/1 expression/1 format.json/1 time/1
    file: &minutes-file-1 |
      name: minutes
      sources:
        - topic: orders
          format: json
          time: {field: ts}
          out_of_orderness: 5s
          idle_after: 1h
          where: quantity > 0
          key: [city]
          aggregates: {orders: count(), revenue: sum(quantity * price), customers: distinct(customer), least: min(price), mean: avg(quantity)}
      window: {tumbling: 1m}
      allowed_lateness: 2m
      derive: {per_customer: revenue / customers}
      having: revenue < 90
      emit: {sinks: [{kafka: {topic: upserts-minutes}}]}
      side_outputs: {late: {topic: appends-late}, invalid: {topic: appends-invalid}}
    layout: &minutes-layout-1 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 60000/0, key [city:any], values [orders:int revenue:number customers:int least:any mean:float per_customer:number]
      cells under "": tumbling 60000, lateness 120000, [count sum distinct min avg] []
      source orders: json, key [$["city"]]
      sink kafka upserts-minutes: rows
  - name: totals
    pins: aggregate.count()/1 aggregate.distinct/1 aggregate.first/1 aggregate.last/1 aggregate.max/1 expression/1 format.json/1 function.upper/1 time/1
    file: &totals-file-1 |
      name: totals
      sources:
        - topic: orders
          format: json
          time: {field: ts}
          key: {city: upper(city)}
          aggregates: {orders: count(), oldest: first(id), newest: last(sku), dearest: max(price), ids: distinct(id)}
      window: {global: true}
    layout: &totals-layout-1 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [city:text], values [orders:int oldest:any newest:any dearest:any ids:int]
      cells under "": global 0, lateness 0, [count first last max distinct] []
      source orders: json, key [(upper $["city"])]
  - name: visits
    pins: aggregate.count()/1 aggregate.distinct/1 expression/1 format.json/1 time/1
    file: &visits-file-1 |
      name: visits
      sources:
        - {topic: orders, format: json, time: {field: ts}, idle_after: 1h, key: [customer], aggregates: {orders: count(), items: distinct(sku)}}
      window: {session: 45s}
    layout: &visits-layout-1 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: session 45000/0, key [customer:any], values [orders:int items:int]
      cells under "": session 45000, lateness 0, [count distinct] [] (spans)
      source orders: json, key [$["customer"]]
0.2.0:
  - name: articles
    pins: aggregate.last/1 aggregate.sum/1 explode/1 expression/2 format.json/1 sink.global/1 time/2
    file: &articles-file-2 |
      name: articles
      sources:
        - {topic: orders, format: json, explode: items, time: ts, key: {sku: items.sku}, aggregates: {pieces: sum(items.count), newest: last(items.count)}}
      window: {global: true, every: 1s}
      emit: {sinks: [{kafka: {topic: upserts-articles}}]}
    layout: &articles-layout-2 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [sku:any], values [pieces:number newest:any]
      cells under "": global 0, lateness 0, [sum last] []
      source orders: json, key [$["items"]["sku"]]
      sink kafka upserts-articles: rows
  - name: chains
    pins: aggregate.distinct/1 expression/2 fold/1 format.json/1 function.int/1 time/2
    file: &chains-file-2 |
      name: chains
      sources:
        - {topic: payments, format: json, time: {field: ts}, out_of_orderness: 5s, idle_after: 1h, key: [card], takes: {amount: int}}
      fold: {call: cards.chain, version: 1, every: 100ms, gives: {what: text, hash: int}}
      emit: {sinks: [{kafka: {topic: appends-chains}}]}
    layout: &chains-layout-2 |
      shards 0 to 1, retention 3600000, ttl 0
      stage 0: tumbling 1000/0, key [card:any], values [number:int what:text hash:int]
      cells under "": tumbling 1000, lateness 0, [distinct] []
      source payments: json, key [$["card"]]
      sink kafka appends-chains: rows
  - name: fees
    pins: expression/2 format.json/1 function.int/1 pipe/1 process/1 record/1 time/2
    file: &fees-file-2 |
      name: fees
      from: {topic: payments, format: json}
      process: {call: cards.fee, version: 1, takes: {amount: int}, gives: {fee: int}}
      keep: [id]
      to: {topic: appends-fees}
    layout: &fees-layout-2 |
      shards 0 to 1, retention 0, ttl 0
      stage 0: global 0/0, key [], values []
      cells under "": global 0, lateness 0, [] []
      source payments: json, key []
  - name: hops
    pins: aggregate.count()/1 aggregate.sum/1 expression/2 format.json/1 time/2
    file: *hops-file-1
    layout: *hops-layout-1
  - name: levels
    pins: aggregate.count()/1 aggregate.max/2 expression/2 format.csv/2 time/2
    file: *levels-file-1
    layout: *levels-layout-1
  - name: minutes
    pins: aggregate.avg/1 aggregate.count()/1 aggregate.distinct/1 aggregate.min/2 aggregate.sum/1 expression/2 format.json/1 time/2
    file: *minutes-file-1
    layout: *minutes-layout-1
  - name: movements
    pins: aggregate.count()/1 aggregate.sum/1 envelope/1 expression/2 format.json/1 time/2 window/1 zones/1
    file: &movements-file-2 |
      name: movements
      sources:
        - topic: customers
          format: json
          envelope: debezium-with-deletes
          time: {field: $envelope.source.ts_ms, unit: ms}
          idle_after: 1h
          key: [tier]
          aggregates:
            changes: count()
            moved: 'sum(($envelope.after.points ?? 0) - ($envelope.before.points ?? 0))'
      window: {cumulative: 1d, every: 8h, zone: Europe/Zurich}
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: cumulative 86400000/28800000, key [tier:any], values [changes:int moved:number]
      cells under "": cumulative 86400000, lateness 0, [count sum] []
      source customers: json, key [$["tier"]]
  - name: pairs
    pins: aggregate.count()/1 expression/2 format.avro/1 time/2
    file: &pairs-file-2 |
      name: pairs
      sources:
        - {topic: pairs, format: avro, schema: pair.avsc, time: {field: ms, unit: ms}, idle_after: 1h, key: [who], aggregates: {pairs: count()}}
      schemas:
        pair.avsc: '{"type":"record","name":"Pair","fields":[{"name":"ms","type":"long"},{"name":"who","type":"int"}]}'
      window: {tumbling: 5m}
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 300000/0, key [who:any], values [pairs:int]
      cells under "": tumbling 300000, lateness 0, [count] []
      source pairs: avro, key [$["who"]]
  - name: sessions
    pins: aggregate.count()/1 expression/2 format.json/1 sink.session/1 time/2
    file: &sessions-file-2 |
      name: sessions
      sources:
        - {topic: orders, format: json, time: {field: ts}, idle_after: 1h, key: [customer], aggregates: {orders: count()}}
      window: {session: 45s}
      allowed_lateness: 2m
      emit: {sinks: [{kafka: {topic: upserts-sessions}}]}
    layout: &sessions-layout-2 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: session 45000/0, key [customer:any], values [orders:int]
      cells under "": session 45000, lateness 120000, [count] [] (spans)
      source orders: json, key [$["customer"]]
      sink kafka upserts-sessions: rows
  - name: totals
    pins: aggregate.count()/1 aggregate.distinct/1 aggregate.first/1 aggregate.last/1 aggregate.max/2 expression/2 format.json/1 function.upper/1 time/2
    file: *totals-file-1
    layout: *totals-layout-1
  - name: visits
    pins: aggregate.count()/1 aggregate.distinct/1 expression/2 format.json/1 time/2
    file: *visits-file-1
    layout: *visits-layout-1
0.3.0:
  - name: articles
    pins: aggregate.last/1 aggregate.sum/1 explode/2 expression/2 format.json/1 row_order/1 sink.global/1 time/2
    file: *articles-file-2
    layout: *articles-layout-2
  - name: chains
    pins: aggregate.distinct/1 expression/2 fold/2 format.json/1 function.int/1 time/2
    file: *chains-file-2
    layout: *chains-layout-2
  - name: costs
    pins: columns/1 connect/2 envelope/2 expression/2 format.json/1 join/1 nulls/1 select/1 stages/1 table/1 time/2
    file: &costs-file-3 |
      name: costs
      nulls: sql
      sources:
        - as: o
          topic: orders
          format: json
          idle_after: 1h
          columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
          time: ts
          out_of_orderness: 5s
          key: [sku]
        - as: p
          topic: products
          format: json
          envelope: upsert
          idle_after: 1h
          table: true
          columns: {sku: text, cost: 'decimal(10,2)'}
          time: since
          key: [sku]
      join: {type: left, lookup: p}
      select:
        id: o.id
        cost: o.quantity * p.cost
      retention: 7d
      emit:
        sinks:
          - kafka: {topic: upserts-costs}
    layout: |
      shards 0 to 1, retention 604800000, ttl 0 (plain keys)
      stage 0: tumbling 1000/0, key [sku:text row:text], values [id:int cost:decimal] (grouped, named)
      cells under "": tumbling 1000, lateness 0, [first distinct] []
      stage 1: tumbling 1000/0, key [sku:text row:text], values [id:int cost:decimal] (named)
      source orders: json, key [$["sku"]]
      source products: json, key [$["sku"]] (connect, decimals, table)
      sink kafka upserts-costs: rows
  - name: fees
    pins: expression/2 format.json/1 function.int/1 pipe/1 process/1 record/1 time/2
    file: *fees-file-2
    layout: *fees-layout-2
  - name: hops
    pins: aggregate.count()/1 aggregate.sum/1 expression/2 format.json/1 time/2
    file: *hops-file-1
    layout: *hops-layout-1
  - name: large
    pins: columns/1 expression/2 format.json/1 no_key/1 nulls/1 select/1 syntax.forever/1 time/2 unique/1
    file: &large-file-3 |
      name: large
      nulls: sql
      sources:
        - topic: payments
          format: json
          unique: id
          idle_after: 1h
          columns: {id: int, ordered: int, card: int, amount: int}
          time: ts
          out_of_orderness: 5s
          where: amount > 40
      select:
        id: id
        amount: amount
      retention: forever
      emit:
        sinks:
          - kafka: {topic: upserts-large}
    layout: &large-layout-3 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 1000/0, key [row:text], values [id:int amount:int] (named)
      cells under "": tumbling 1000, lateness 0, [first] []
      source payments: json, key []
      sink kafka upserts-large: rows
  - name: leaders
    pins: aggregate.sum/1 aggregate.topn/1 columns/1 expression/2 format.json/1 function.index_of/1 function.row/1 no_key/1 nulls/1 select/1 stages/1 time/2
    file: &leaders-file-3 |
      name: leaders
      nulls: sql
      stages:
        spent:
          sources:
            - topic: orders
              format: json
              idle_after: 1h
              columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
              time: ts
              out_of_orderness: 5s
              key: [customer]
              aggregates:
                spent: sum(quantity * price)
          window: {tumbling: 3m}
        ranked:
          sources:
            - stage: spent
              key: []
              aggregates:
                best: topn(row(customer, spent, row(spent)), row(spent), 3, "ties")
                places: topn(row(spent), row(spent), 3, "ties")
      sources:
        - stage: ranked
          explode: best
      select:
        place: index_of(places, best[2]) + 1
        customer: best[0]
        spent: best[1]
      allowed_lateness: 2m
      emit:
        sinks:
          - kafka: {topic: upserts-leaders}
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 180000/0, key [customer:int], values [spent:decimal]
      cells under "": tumbling 180000, lateness 120000, [sum] []
      stage 1: tumbling 180000/0, key [], values [best:list places:list]
      stage 2: tumbling 180000/0, key [row:text], values [place:number customer:int spent:decimal] (named)
      source orders: json, key [$["customer"]]
      sink kafka upserts-leaders: rows
  - name: lengths
    pins: aggregate.count()/1 aggregate.max/2 columns/1 expression/2 format.json/1 no_key/1 nulls/1 stages/1 time/2
    file: &lengths-file-3 |
      name: lengths
      nulls: sql
      stages:
        visits:
          sources:
            - topic: orders
              format: json
              idle_after: 1h
              columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
              time: ts
              out_of_orderness: 5s
              key: [customer]
              aggregates:
                orders: count()
          window: {session: 45s}
      sources:
        - stage: visits
          key: []
          aggregates:
            visits: count()
            longest: max(orders)
      window: {tumbling: 2m}
    layout: &lengths-layout-3 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: session 45000/0, key [customer:int], values [orders:int]
      cells under "": session 45000, lateness 0, [count] [] (spans)
      stage 1: tumbling 120000/0, key [], values [visits:int longest:int]
      source orders: json, key [$["customer"]]
  - name: levels
    pins: aggregate.count()/1 aggregate.max/2 expression/2 format.csv/2 time/2
    file: *levels-file-1
    layout: *levels-layout-1
  - name: minutes
    pins: aggregate.avg/1 aggregate.count()/1 aggregate.distinct/1 aggregate.min/2 aggregate.sum/1 expression/2 format.json/1 time/2
    file: *minutes-file-1
    layout: *minutes-layout-1
  - name: movements
    pins: aggregate.count()/1 aggregate.sum/1 connect/2 envelope/2 expression/2 format.json/1 time/2 window/1 zones/1
    file: *movements-file-2
    layout: &movements-layout-3 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: cumulative 86400000/28800000, key [tier:any], values [changes:int moved:number]
      cells under "": cumulative 86400000, lateness 0, [count sum] []
      source customers: json, key [$["tier"]] (connect, decimals)
  - name: paid
    pins: aggregate.distinct/1 aggregate.sum/1 columns/1 expression/2 format.json/1 join/1 nulls/1 select/1 stages/1 time/2
    file: &paid-file-3 |
      name: paid
      nulls: sql
      stages:
        matched:
          sources:
            - as: o
              topic: orders
              format: json
              idle_after: 1h
              columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
              time: ts
              out_of_orderness: 5s
              key: [id]
            - as: p
              topic: payments
              format: json
              idle_after: 1h
              columns: {id: int, ordered: int, card: int, amount: int}
              time: ts
              out_of_orderness: 5s
              key: {id: ordered}
          join: {type: left, between: [0s, 1m]}
          select:
            city: o.city
            amount: p.amount
      sources:
        - stage: matched
          key: [city]
          aggregates:
            orders: distinct(id)
            amount: sum(amount)
      window: {tumbling: 2m}
      retention: 7d
      emit:
        sinks:
          - kafka: {topic: upserts-paid}
    layout: &paid-layout-3 |
      shards 0 to 1, retention 604800000, ttl 0 (plain keys)
      stage 0: hopping 64000/4000, key [id:int row:text], values [city:text amount:int] (grouped, named)
      cells under "": hopping 64000, lateness 0, [first distinct] []
      stage 1: tumbling 120000/0, key [city:text], values [orders:int amount:number]
      source orders: json, key [$["id"]]
      source payments: json, key [$["ordered"]]
      sink kafka upserts-paid: rows
  - name: pairs
    pins: aggregate.count()/1 expression/2 format.avro/3 time/2
    file: *pairs-file-2
    layout: &pairs-layout-3 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 300000/0, key [who:any], values [pairs:int]
      cells under "": tumbling 300000, lateness 0, [count] []
      source pairs: avro, key [$["who"]] (decimals)
  - name: paused
    pins: aggregate.count()/1 expression/2 format.json/1 time/2
    file: &paused-file-3 |
      name: paused
      sources:
        - {topic: payments, format: json, time: ts, key: [card], aggregates: {payments: count()}}
      window: {global: true}
    layout: &paused-layout-3 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [card:any], values [payments:int]
      cells under "": global 0, lateness 0, [count] []
      source payments: json, key [$["card"]]
  - name: replayed
    pins: aggregate.sum/1 expression/2 format.json/1 time/2
    file: &replayed-file-3 |
      name: replayed
      sources:
        - {topic: payments, format: json, time: ts, idle_after: 1h, key: [card], aggregates: {total: sum(amount)}}
      window: {tumbling: 2m}
      emit: {sinks: [{kafka: {topic: upserts-replayed}}]}
    layout: &replayed-layout-3 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 120000/0, key [card:any], values [total:number]
      cells under "": tumbling 120000, lateness 0, [sum] []
      source payments: json, key [$["card"]]
      sink kafka upserts-replayed: rows
  - name: replayed-v2
    pins: aggregate.sum/1 expression/2 format.json/1 time/2
    file: &replayed-v2-file-3 |
      name: replayed
      sources:
        - {topic: payments, format: json, time: ts, idle_after: 1h, key: [card], aggregates: {total: sum(2 * amount)}}
      window: {tumbling: 2m}
      emit: {sinks: [{kafka: {topic: upserts-replayed}}]}
    layout: *replayed-layout-3
  - name: sessions
    pins: aggregate.count()/1 expression/2 format.json/1 sink.session/1 time/2
    file: *sessions-file-2
    layout: *sessions-layout-2
  - name: sketches
    pins: aggregate.approx_distinct/1 aggregate.avg/1 aggregate.count()/1 aggregate.quantile/1 aggregate.sum/1 aggregate.topk/1 columns/1 expression/2 format.json/1 no_key/1 nulls/1 show/1 time/2
    file: |
      name: sketches
      nulls: sql
      sources:
        - topic: orders
          format: json
          idle_after: 1h
          columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
          time: ts
          out_of_orderness: 5s
          key: []
          aggregates:
            revenue: sum(quantity * price)
            mean: avg(price)
            p90: quantile(price, 0.9)
            customers: approx_distinct(customer)
            favourites: topk(sku, 2)
            sum_price: sum(price)
            count: count()
      window: {tumbling: 5m}
      derive:
        quotient: sum_price / count
      show: [revenue, mean, quotient, p90, customers, favourites]
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 300000/0, key [], values [revenue:decimal mean:decimal quotient:decimal p90:float customers:int favourites:list]
      cells under "": tumbling 300000, lateness 0, [sum avg quantile approx_distinct topk sum count] [0 0 900000000 0 2 0 0]
      source orders: json, key []
  - name: switched
    pins: aggregate.sum/1 expression/2 format.json/1 time/2
    file: &switched-file-3 |
      name: switched
      sources:
        - {topic: payments, format: json, time: ts, idle_after: 1h, key: [card], aggregates: {total: sum(amount)}}
      window: {tumbling: 2m}
      emit: {sinks: [{kafka: {topic: upserts-switched}}]}
    layout: &switched-layout-3 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 120000/0, key [card:any], values [total:number]
      cells under "": tumbling 120000, lateness 0, [sum] []
      source payments: json, key [$["card"]]
      sink kafka upserts-switched: rows
  - name: switched-v2
    pins: aggregate.sum/1 expression/2 format.json/1 time/2
    file: &switched-v2-file-3 |
      name: switched
      sources:
        - {topic: payments, format: json, time: ts, idle_after: 1h, key: [card], aggregates: {total: sum(2 * amount)}}
      window: {tumbling: 2m}
      emit: {sinks: [{kafka: {topic: upserts-switched}}]}
    layout: *switched-layout-3
  - name: tiers
    pins: aggregate.approx_distinct/1 aggregate.count()/1 aggregate.max/2 aggregate.sum/1 columns/1 connect/2 envelope/2 expression/2 format.json/1 nulls/1 record/1 select/1 sink.global/1 stages/1 table/1 time/2
    file: &tiers-file-3 |
      name: tiers
      nulls: sql
      stages:
        customers:
          sources:
            - topic: customers
              format: json
              envelope: debezium
              decimals: text
              table: true
              columns: {id: int, tier: text, points: int, credit: 'decimal(12,2)'}
              time: $timestamp
              key: [id]
          select:
            tier: tier
            credit: credit
            points: points
      sources:
        - stage: customers
          key: [tier]
          aggregates:
            customers: count()
            credit: sum(credit)
            most: max(points)
            scores: approx_distinct(points)
      window: {global: true}
      emit:
        sinks:
          - kafka: {topic: upserts-tiers}
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [id:int row:text], values [tier:text credit:decimal points:int] (named)
      cells under "": global 0, lateness 0, [first] []
      stage 1: global 0/0, key [tier:text], values [customers:int credit:decimal most:int scores:int]
      source customers: json, key [$["id"]] (connect, decimals, table)
      sink kafka upserts-tiers: rows
  - name: totals
    pins: aggregate.count()/1 aggregate.distinct/1 aggregate.first/1 aggregate.last/1 aggregate.max/2 expression/2 format.json/1 function.upper/1 time/2
    file: *totals-file-1
    layout: *totals-layout-1
  - name: visits
    pins: aggregate.count()/1 aggregate.distinct/1 expression/2 format.json/1 time/2
    file: *visits-file-1
    layout: *visits-layout-1
0.4.0:
  - name: articles
    pins: aggregate.last/1 aggregate.sum/1 explode/2 expression/2 format.json/1 row_order/1 sink.global/1 time/2
    file: *articles-file-2
    layout: *articles-layout-2
  - name: bulk
    pins: columns/1 expression/2 format.json/1 function.timestamp_us/1 no_key/1 nulls/2 record/1 select/1 sink.kafka.form/1 time/2
    file: &bulk-file-4 |
      name: bulk
      nulls: sql
      sources:
        - topic: orders
          format: json
          idle_after: 1h
          columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
          time: ts
          out_of_orderness: 5s
          where: quantity > 2
      select:
        id: id
        sku: sku
        price: price
        ts: timestamp_us(ts)
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: appends-bulk
              form: append
              key: [sku]
              columns:
                id: bigint
                sku: text
                price: decimal(38,2)
                ts: timestamptz(6)
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 1000/0, key [row:text], values [id:int sku:text price:decimal ts:time] (named)
      cells under "": tumbling 1000, lateness 0, [first] []
      source orders: json, key []
      sink kafka appends-bulk: key [sku:text], columns [id:bigint sku:text price:decimal ts:timestamptz]  (from every region)
  - name: chains
    pins: aggregate.distinct/1 expression/2 fold/2 format.json/1 function.int/1 time/2
    file: *chains-file-2
    layout: *chains-layout-2
  - name: cities
    pins: aggregate.min/2 aggregate.sum/1 busy_key/1 columns/1 connect/2 envelope/2 expression/2 format.json/1 function.isnull/1 join/1 notes/1 nulls/2 record/1 select/1 sink.global/1 sink.kafka.form/1 sorted_slots/1 stages/1 syntax.forever/1 table/2 time/2
    file: &cities-file-4 |
      name: cities
      nulls: sql
      stages:
        joined:
          sources:
            - as: o
              topic: orders
              format: json
              idle_after: 1h
              columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
              time: ts
              out_of_orderness: 5s
              where: '!isnull(city)'
              key: [customer]
            - as: c
              topic: customers
              format: json
              envelope: debezium
              decimals: text
              table: true
              columns: {id: int, tier: text, points: int, credit: 'decimal(12,2)'}
              time: $timestamp
              key: {customer: id}
          join: {type: inner}
          window: {global: true}
          select:
            city: o.city
            tier: c.tier
            price: o.price
      sources:
        - stage: joined
          key: [city, tier]
          aggregates:
            total: sum(price)
            cheapest: min(price)
      window: {global: true}
      retention: forever
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-cities
              form: upsert
              columns:
                city: text
                tier: text
                total: decimal(38,2)
                cheapest: decimal(38,2)
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [customer:int row:text], values [city:text tier:text price:decimal] (grouped, named)
      cells under "": global 0, lateness 0, [first distinct] [] (spans)
      stage 1: global 0/0, key [city:text tier:text], values [total:decimal cheapest:decimal]
      source orders: json, key [$["customer"]]
      source customers: json, key [$["id"]] (connect, decimals, own times, table)
      sink kafka upserts-cities: key [city:text tier:text], columns [city:text tier:text total:decimal cheapest:decimal] (upsert) (from every region)
  - name: costs
    pins: columns/1 computed_select/1 connect/2 envelope/2 expression/2 format.json/1 join/1 notes/1 nulls/2 select/1 stages/1 table/2 time/2
    file: *costs-file-3
    layout: &costs-layout-4 |
      shards 0 to 1, retention 604800000, ttl 0 (plain keys)
      stage 0: tumbling 1000/0, key [sku:text row:text], values [id:int cost:decimal] (grouped, named)
      cells under "": tumbling 1000, lateness 0, [first distinct] [] (spans)
      stage 1: tumbling 1000/0, key [sku:text row:text], values [id:int cost:decimal] (named)
      source orders: json, key [$["sku"]]
      source products: json, key [$["sku"]] (connect, decimals, own times, table)
      sink kafka upserts-costs: rows
  - name: fees
    pins: expression/2 format.json/1 function.int/1 pipe/1 process/1 record/1 time/2
    file: *fees-file-2
    layout: *fees-layout-2
  - name: flink
    pins: aggregate.count/1 aggregate.sum/1 columns/1 expression/2 fields/1 format.json/1 function.decimal/2 function.div/1 function.isnull/1 function.try/1 function.within/1 nulls/2 read_as/1 record/1 show/1 sink.global/1 sink.kafka.form/1 time/2
    file: |
      name: flink
      nulls: sql
      sources:
        - topic: orders
          format: json
          mistyped: convert
          read_as: {value: flink, types: {sku: text, quantity: int, price: decimal}}
          columns: {sku: text, quantity: int, price: 'decimal(8,2)'}
          time: $timestamp
          where: '!isnull(sku)'
          key: [sku]
          aggregates:
            sum_price: sum(price)
            sum_quantity: sum(quantity)
            count_quantity: count(quantity)
      window: {global: true, every: 1s}
      derive:
        revenue: try(within(sum_price, -decimal("9999999999999999.99", 2), decimal("9999999999999999.99", 2)))
        basket: div(sum_quantity, count_quantity)
      show: [revenue, basket]
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-flink
              form: upsert
              times: sql
              key: [sku]
              columns:
                sku: text not null
                revenue: decimal(18,2)
                basket: int
      # watershed source map 1: 3baa918f eyJmaWxlIjoiZmxpbmsuc3FsIiwic3FsIjoiQ1JFQVRFIFRBQkxFIG9yZGVycyAoc2t1IFNUUklORywgcXVhbnRpdHkgSU5ULCBwcmljZSBERUNJTUFMKDgsIDIpKSBXSVRIIChcbiAgJ2Nvbm5lY3RvcicgPSAna2Fma2EnLCAndG9waWMnID0gJ29yZGVycycsICdmb3JtYXQnID0gJ2pzb24nLCAnanNvbi5pZ25vcmUtcGFyc2UtZXJyb3JzJyA9ICd0cnVlJyxcbiAgJ3NjYW4uc3RhcnR1cC5tb2RlJyA9ICdlYXJsaWVzdC1vZmZzZXQnLCAncHJvcGVydGllcy5ib290c3RyYXAuc2VydmVycycgPSAna2Fma2E6OTA5Midcbik7XG5cbkNSRUFURSBUQUJMRSBmbGluayAoc2t1IFNUUklORywgcmV2ZW51ZSBERUNJTUFMKDE4LCAyKSwgYmFza2V0IElOVCwgUFJJTUFSWSBLRVkgKHNrdSkgTk9UIEVORk9SQ0VEKSBXSVRIIChcbiAgJ2Nvbm5lY3RvcicgPSAndXBzZXJ0LWthZmthJywgJ3RvcGljJyA9ICd1cHNlcnRzLWZsaW5rJywgJ2tleS5mb3JtYXQnID0gJ2pzb24nLCAndmFsdWUuZm9ybWF0JyA9ICdqc29uJyxcbiAgJ3Byb3BlcnRpZXMuYm9vdHN0cmFwLnNlcnZlcnMnID0gJ2thZmthOjkwOTInXG4pO1xuXG5JTlNFUlQgSU5UTyBmbGluayBTRUxFQ1Qgc2t1LCBTVU0ocHJpY2UpLCBBVkcocXVhbnRpdHkpIEZST00gb3JkZXJzIFdIRVJFIHNrdSBJUyBOT1QgTlVMTCBHUk9VUCBCWSBza3U7XG4iLCJtYXJrcyI6W3siYXQiOlsxLDFdLCJmcm9tIjpbNiwxNF0sInBhdGgiOiJuYW1lIn0seyJhdCI6WzEsN10sImZyb20iOls2LDE0XSwicGF0aCI6Im5hbWUifSx7ImF0IjpbMiwxXSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMiw4XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMywxXSwiZnJvbSI6WzEsMV0sInBhdGgiOiJzb3VyY2VzIn0seyJhdCI6WzQsM10sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXSJ9LHsiYXQiOls0LDVdLCJmcm9tIjpbMiwzNl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzQsMTJdLCJmcm9tIjpbMiwzNl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzUsNV0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0uZm9ybWF0In0seyJhdCI6WzUsMTNdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLmZvcm1hdCJ9LHsiYXQiOls2LDVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzYsMTVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzcsNV0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcyJ9LHsiYXQiOls3LDE0XSwiZnJvbSI6WzEsMTRdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzIn0seyJhdCI6WzcsMTVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudmFsdWUifSx7ImF0IjpbNywyMl0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy52YWx1ZSJ9LHsiYXQiOls3LDI5XSwiZnJvbSI6WzEsMjJdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzIn0seyJhdCI6WzcsMzZdLCJmcm9tIjpbMSwyMl0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMifSx7ImF0IjpbNywzN10sImZyb20iOlsxLDI2XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5za3UifSx7ImF0IjpbNyw0Ml0sImZyb20iOlsxLDI2XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5za3UifSx7ImF0IjpbNyw0OF0sImZyb20iOlsxLDQzXSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5xdWFudGl0eSJ9LHsiYXQiOls3LDU4XSwiZnJvbSI6WzEsNDNdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLnF1YW50aXR5In0seyJhdCI6WzcsNjNdLCJmcm9tIjpbMSw1NF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMucHJpY2UifSx7ImF0IjpbNyw3MF0sImZyb20iOlsxLDU0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5wcmljZSJ9LHsiYXQiOls4LDVdLCJmcm9tIjpbMSwyMl0sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMifSx7ImF0IjpbOCwxNF0sImZyb20iOlsxLDIyXSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucyJ9LHsiYXQiOls4LDE1XSwiZnJvbSI6WzEsMjJdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnNrdSJ9LHsiYXQiOls4LDIwXSwiZnJvbSI6WzEsMjZdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnNrdSJ9LHsiYXQiOls4LDI2XSwiZnJvbSI6WzEsMzRdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnF1YW50aXR5In0seyJhdCI6WzgsMzZdLCJmcm9tIjpbMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMucXVhbnRpdHkifSx7ImF0IjpbOCw0MV0sImZyb20iOlsxLDQ4XSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucy5wcmljZSJ9LHsiYXQiOls4LDQ4XSwiZnJvbSI6WzEsNTRdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnByaWNlIn0seyJhdCI6WzksNV0sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXS50aW1lIn0seyJhdCI6WzksMTFdLCJmcm9tIjpbMSwxXSwicGF0aCI6InNvdXJjZXNbMF0udGltZSJ9LHsiYXQiOlsxMCw1XSwiZnJvbSI6WzExLDc5XSwicGF0aCI6InNvdXJjZXNbMF0ud2hlcmUifSx7ImF0IjpbMTAsMTJdLCJmcm9tIjpbMTEsNzldLCJwYXRoIjoic291cmNlc1swXS53aGVyZSIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDc5XX0seyJhdCI6OCwiZnJvbSI6WzExLDc1XX0seyJhdCI6MTEsImZyb20iOlsxMSw3OV19XX0seyJhdCI6WzExLDVdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTEsMTBdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTEsMTFdLCJmcm9tIjpbMTEsMjZdLCJwYXRoIjoic291cmNlc1swXS5rZXlbMF0ifSx7ImF0IjpbMTIsNV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMifSx7ImF0IjpbMTMsN10sImZyb20iOlsxMSwzMV0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtX3ByaWNlIn0seyJhdCI6WzEzLDE4XSwiZnJvbSI6WzExLDMxXSwicGF0aCI6InNvdXJjZXNbMF0uYWdncmVnYXRlcy5zdW1fcHJpY2UiLCJzcGFucyI6W3siYXQiOjAsImZyb20iOlsxMSwzMV19LHsiYXQiOjQsImZyb20iOlsxMSwzNV19LHsiYXQiOjksImZyb20iOlsxMSwzMV19XX0seyJhdCI6WzE0LDddLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoic291cmNlc1swXS5hZ2dyZWdhdGVzLnN1bV9xdWFudGl0eSJ9LHsiYXQiOlsxNCwyMV0sImZyb20iOlsxMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtX3F1YW50aXR5Iiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbMTEsNDNdfSx7ImF0Ijo0LCJmcm9tIjpbMTEsNDddfSx7ImF0IjoxMiwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMTUsN10sImZyb20iOlsxMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuY291bnRfcXVhbnRpdHkifSx7ImF0IjpbMTUsMjNdLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoic291cmNlc1swXS5hZ2dyZWdhdGVzLmNvdW50X3F1YW50aXR5Iiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbMTEsNDNdfSx7ImF0Ijo2LCJmcm9tIjpbMTEsNDddfSx7ImF0IjoxNCwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMTYsMV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cifSx7ImF0IjpbMTYsOV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cifSx7ImF0IjpbMTYsMTBdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoid2luZG93Lmdsb2JhbCJ9LHsiYXQiOlsxNiwxOF0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cuZ2xvYmFsIn0seyJhdCI6WzE2LDI0XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoid2luZG93LmV2ZXJ5In0seyJhdCI6WzE2LDMxXSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoid2luZG93LmV2ZXJ5In0seyJhdCI6WzE3LDFdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoiZGVyaXZlIn0seyJhdCI6WzE4LDNdLCJmcm9tIjpbNiwzM10sInBhdGgiOiJkZXJpdmUucmV2ZW51ZSJ9LHsiYXQiOlsxOCwxMl0sImZyb20iOlsxMSwzMV0sInBhdGgiOiJkZXJpdmUucmV2ZW51ZSIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDMxXX1dfSx7ImF0IjpbMTksM10sImZyb20iOls2LDU3XSwicGF0aCI6ImRlcml2ZS5iYXNrZXQifSx7ImF0IjpbMTksMTFdLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoiZGVyaXZlLmJhc2tldCIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMjAsMV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJzaG93In0seyJhdCI6WzIwLDddLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic2hvdyJ9LHsiYXQiOlsyMCw4XSwiZnJvbSI6WzExLDE5XSwicGF0aCI6InNob3dbMF0ifSx7ImF0IjpbMjAsMTddLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic2hvd1sxXSJ9LHsiYXQiOlsyMSwxXSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0In0seyJhdCI6WzIyLDNdLCJmcm9tIjpbNiwxXSwicGF0aCI6ImVtaXQuZnJvbSJ9LHsiYXQiOlsyMiw5XSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0LmZyb20ifSx7ImF0IjpbMjMsM10sImZyb20iOls2LDFdLCJwYXRoIjoiZW1pdC5zaW5rcyJ9LHsiYXQiOlsyNCw1XSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0LnNpbmtzWzBdIn0seyJhdCI6WzI0LDddLCJmcm9tIjpbNyw0M10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthIn0seyJhdCI6WzI1LDldLCJmcm9tIjpbNyw0M10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLnRvcGljIn0seyJhdCI6WzI1LDE2XSwiZnJvbSI6WzcsNDNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50b3BpYyJ9LHsiYXQiOlsyNiw5XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5mb3JtIn0seyJhdCI6WzI2LDE1XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5mb3JtIn0seyJhdCI6WzI3LDldLCJmcm9tIjpbNiwxNF0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLnRpbWVzIn0seyJhdCI6WzI3LDE2XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50aW1lcyJ9LHsiYXQiOlsyOCw5XSwiZnJvbSI6WzYsODJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5rZXkifSx7ImF0IjpbMjgsMTRdLCJmcm9tIjpbNiw4Ml0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmtleSJ9LHsiYXQiOlsyOCwxNV0sImZyb20iOls2LDgyXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2Eua2V5WzBdIn0seyJhdCI6WzI5LDldLCJmcm9tIjpbNiwxXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucyJ9LHsiYXQiOlszMCwxMV0sImZyb20iOls2LDIxXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy5za3UifSx7ImF0IjpbMzAsMTZdLCJmcm9tIjpbNiwyMV0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuc2t1In0seyJhdCI6WzMxLDExXSwiZnJvbSI6WzYsMzNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zLnJldmVudWUifSx7ImF0IjpbMzEsMjBdLCJmcm9tIjpbNiwzM10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMucmV2ZW51ZSJ9LHsiYXQiOlszMiwxMV0sImZyb20iOls2LDU3XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy5iYXNrZXQifSx7ImF0IjpbMzIsMTldLCJmcm9tIjpbNiw1N10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuYmFza2V0In1dfQ==
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [sku:text], values [revenue:decimal basket:int]
      cells under "": global 0, lateness 0, [sum sum count] []
      source orders: json, key [$["sku"]]
      sink kafka upserts-flink: key [sku:text], columns [sku:text revenue:decimal basket:int] (upsert) (from every region)
  - name: hops
    pins: aggregate.count()/1 aggregate.sum/1 expression/2 format.json/1 time/2
    file: *hops-file-1
    layout: *hops-layout-1
  - name: large
    pins: columns/1 expression/2 format.json/1 no_key/1 nulls/2 select/1 syntax.forever/1 time/2 unique/2
    file: *large-file-3
    layout: *large-layout-3
  - name: leaders
    pins: aggregate.sum/1 aggregate.topn/1 columns/1 expression/2 format.json/1 function.index_of/1 function.row/1 no_key/1 nulls/2 select/1 stages/1 time/2
    file: *leaders-file-3
    layout: &leaders-layout-4 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 180000/0, key [customer:int], values [spent:decimal]
      cells under "": tumbling 180000, lateness 120000, [sum] []
      stage 1: tumbling 180000/0, key [], values [best:list places:list]
      stage 2: tumbling 180000/0, key [row:text], values [place:int customer:int spent:decimal] (named)
      source orders: json, key [$["customer"]]
      sink kafka upserts-leaders: rows
  - name: lengths
    pins: aggregate.count()/1 aggregate.max/2 columns/1 expression/2 format.json/1 no_key/1 nulls/2 stages/1 time/2
    file: *lengths-file-3
    layout: *lengths-layout-3
  - name: levels
    pins: aggregate.count()/1 aggregate.max/2 expression/2 format.csv/3 time/2
    file: *levels-file-1
    layout: *levels-layout-1
  - name: minutes
    pins: aggregate.avg/1 aggregate.count()/1 aggregate.distinct/1 aggregate.min/2 aggregate.sum/1 expression/2 format.json/1 time/2 totals/1
    file: *minutes-file-1
    layout: *minutes-layout-1
  - name: movements
    pins: aggregate.count()/1 aggregate.sum/1 connect/2 envelope/2 expression/2 format.json/1 notes/1 time/2 window/1 zones/1
    file: *movements-file-2
    layout: *movements-layout-3
  - name: paid
    pins: aggregate.distinct/1 aggregate.sum/1 columns/1 expression/2 format.json/1 join/1 late_by_result/1 nulls/2 select/1 stages/1 time/2
    file: *paid-file-3
    layout: *paid-layout-3
  - name: pairs
    pins: aggregate.count()/1 expression/2 format.avro/3 notes/1 time/2
    file: *pairs-file-2
    layout: *pairs-layout-3
  - name: paused
    pins: aggregate.count()/1 expression/2 format.json/1 time/2
    file: *paused-file-3
    layout: *paused-layout-3
  - name: recent
    pins: aggregate.count()/1 columns/1 expression/2 format.json/1 nulls/2 sink.global/1 syntax.forever/1 time/2 ttl/1
    file: |
      name: recent
      nulls: sql
      sources:
        - topic: payments
          format: json
          idle_after: 1h
          columns: {id: int, ordered: int, card: int, amount: int}
          time: ts
          out_of_orderness: 5s
          key: [card]
          aggregates:
            payments: count()
      window: {global: true, every: 1s}
      ttl: 4m
      emit:
        sinks:
          - kafka: {topic: upserts-recent}
    layout: &recent-layout-4 |
      shards 0 to 1, retention forever, ttl 240000 (plain keys)
      stage 0: global 0/0, key [card:int], values [payments:int] (dated)
      cells under "": global 0, lateness 0, [count] []
      source payments: json, key [$["card"]]
      sink kafka upserts-recent: rows
  - name: regional
    pins: aggregate.sum/1 expression/2 format.json/1 record/1 scope/1 time/2
    file: &regional-file-4 |
      name: regional
      scope: region
      sources:
        - {topic: payments, format: json, time: $timestamp, key: [card], aggregates: {total: sum(amount)}}
      window: {global: true}
    layout: &regional-layout-4 |
      shards 0 to 1, retention forever, ttl 0 (plain keys, regional)
      stage 0: global 0/0, key [card:any], values [total:number]
      cells under "": global 0, lateness 0, [sum] []
      source payments: json, key [$["card"]]
  - name: replayed
    pins: aggregate.sum/1 expression/2 format.json/1 time/2
    file: *replayed-file-3
    layout: *replayed-layout-3
  - name: replayed-v2
    pins: aggregate.sum/1 expression/2 format.json/1 time/2
    file: *replayed-v2-file-3
    layout: *replayed-layout-3
  - name: richest
    pins: aggregate.topn/1 columns/1 connect/2 envelope/2 expression/2 format.json/1 function.row/1 no_key/1 notes/1 nulls/2 record/1 select/1 sink.global/1 sorted_slots/1 stages/1 table/2 time/2
    file: &richest-file-4 |
      name: richest
      nulls: sql
      stages:
        customers:
          sources:
            - topic: customers
              format: json
              envelope: debezium
              decimals: text
              table: true
              columns: {id: int, tier: text, points: int, credit: 'decimal(12,2)'}
              time: $timestamp
              key: [id]
          select:
            tier: tier
            points: points
        ranked:
          sources:
            - stage: customers
              key: [tier]
              aggregates:
                best: topn(row(id, points), row(points, -id), 2)
          window: {global: true}
      sources:
        - stage: ranked
          explode: best
      select:
        tier: tier
        id: best[0]
        points: best[1]
      emit:
        sinks:
          - kafka: {topic: upserts-richest}
    layout: &richest-layout-4 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [id:int row:text], values [tier:text points:int] (named)
      cells under "": global 0, lateness 0, [first] [] (spans)
      stage 1: global 0/0, key [tier:text], values [best:list]
      stage 2: global 0/0, key [row:text], values [tier:text id:int points:int] (named)
      source customers: json, key [$["id"]] (connect, decimals, own times, table)
      sink kafka upserts-richest: rows
  - name: risingwave
    pins: aggregate.sum/1 columns/1 expression/2 fields/1 format.json/1 function.decimal96/1 function.divide96/1 function.numeric/1 nulls/2 read_as/1 record/1 show/1 sink.global/1 sink.kafka.form/1 time/2
    file: |
      name: risingwave
      nulls: sql
      sources:
        - topic: payments
          format: json
          mistyped: convert
          read_as: {value: risingwave, types: {card: bigint, amount: decimal}}
          columns: {card: int}
          time: $timestamp
          key: [card]
          aggregates:
            sum: sum(divide96(numeric(amount), 3))
      window: {global: true, every: 1s}
      derive:
        thirds: decimal96(sum)
      show: [thirds]
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-risingwave
              form: upsert
              times: numbers
              decimals: text
              key: [card]
              columns:
                card: bigint
                thirds: decimal
      # watershed source map 1: 8ba920d9 eyJmaWxlIjoicmlzaW5nd2F2ZS5zcWwiLCJzcWwiOiJDUkVBVEUgU09VUkNFIHBheW1lbnRzIChjYXJkIEJJR0lOVCwgYW1vdW50IERFQ0lNQUwpIFdJVEggKFxuICBjb25uZWN0b3IgPSAna2Fma2EnLCB0b3BpYyA9ICdwYXltZW50cycsIHNjYW4uc3RhcnR1cC5tb2RlID0gJ2VhcmxpZXN0JywgcHJvcGVydGllcy5ib290c3RyYXAuc2VydmVyID0gJ2thZmthOjkwOTInXG4pIEZPUk1BVCBQTEFJTiBFTkNPREUgSlNPTjtcblxuQ1JFQVRFIE1BVEVSSUFMSVpFRCBWSUVXIHJpc2luZ3dhdmUgQVMgU0VMRUNUIGNhcmQsIHN1bShhbW91bnQgLyAzKSBBUyB0aGlyZHMgRlJPTSBwYXltZW50cyBHUk9VUCBCWSBjYXJkO1xuXG5DUkVBVEUgU0lOSyB0aGlyZHMgRlJPTSByaXNpbmd3YXZlIFdJVEggKFxuICBjb25uZWN0b3IgPSAna2Fma2EnLCB0b3BpYyA9ICd1cHNlcnRzLXJpc2luZ3dhdmUnLCBwcmltYXJ5X2tleSA9ICdjYXJkJywgcHJvcGVydGllcy5ib290c3RyYXAuc2VydmVyID0gJ2thZmthOjkwOTInXG4pIEZPUk1BVCBVUFNFUlQgRU5DT0RFIEpTT047XG4iLCJtYXJrcyI6W3siYXQiOlsxLDFdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJuYW1lIn0seyJhdCI6WzEsN10sImZyb20iOls1LDI2XSwicGF0aCI6Im5hbWUifSx7ImF0IjpbMiwxXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMiw4XSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMywxXSwiZnJvbSI6WzEsMV0sInBhdGgiOiJzb3VyY2VzIn0seyJhdCI6WzQsM10sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXSJ9LHsiYXQiOls0LDVdLCJmcm9tIjpbMiwzMl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzQsMTJdLCJmcm9tIjpbMiwzMl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzUsNV0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0uZm9ybWF0In0seyJhdCI6WzUsMTNdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLmZvcm1hdCJ9LHsiYXQiOls2LDVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzYsMTVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzcsNV0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcyJ9LHsiYXQiOls3LDE0XSwiZnJvbSI6WzEsMTVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzIn0seyJhdCI6WzcsMTVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudmFsdWUifSx7ImF0IjpbNywyMl0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy52YWx1ZSJ9LHsiYXQiOls3LDM0XSwiZnJvbSI6WzEsMjVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzIn0seyJhdCI6WzcsNDFdLCJmcm9tIjpbMSwyNV0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMifSx7ImF0IjpbNyw0Ml0sImZyb20iOlsxLDMwXSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5jYXJkIn0seyJhdCI6WzcsNDhdLCJmcm9tIjpbMSwzMF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMuY2FyZCJ9LHsiYXQiOls3LDU2XSwiZnJvbSI6WzEsNDVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLmFtb3VudCJ9LHsiYXQiOls3LDY0XSwiZnJvbSI6WzEsNDVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLmFtb3VudCJ9LHsiYXQiOls4LDVdLCJmcm9tIjpbMSwyNV0sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMifSx7ImF0IjpbOCwxNF0sImZyb20iOlsxLDI1XSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucyJ9LHsiYXQiOls4LDE1XSwiZnJvbSI6WzEsMjVdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLmNhcmQifSx7ImF0IjpbOCwyMV0sImZyb20iOlsxLDMwXSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucy5jYXJkIn0seyJhdCI6WzksNV0sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXS50aW1lIn0seyJhdCI6WzksMTFdLCJmcm9tIjpbMSwxXSwicGF0aCI6InNvdXJjZXNbMF0udGltZSJ9LHsiYXQiOlsxMCw1XSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTAsMTBdLCJmcm9tIjpbNSw0MF0sInBhdGgiOiJzb3VyY2VzWzBdLmtleSJ9LHsiYXQiOlsxMCwxMV0sImZyb20iOls1LDQ3XSwicGF0aCI6InNvdXJjZXNbMF0ua2V5WzBdIn0seyJhdCI6WzExLDVdLCJmcm9tIjpbNSw0MF0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMifSx7ImF0IjpbMTIsN10sImZyb20iOls1LDUzXSwicGF0aCI6InNvdXJjZXNbMF0uYWdncmVnYXRlcy5zdW0ifSx7ImF0IjpbMTIsMTJdLCJmcm9tIjpbNSw1M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtIiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbNSw1M119LHsiYXQiOjQsImZyb20iOls1LDY0XX0seyJhdCI6MTMsImZyb20iOls1LDU3XX0seyJhdCI6MjgsImZyb20iOls1LDY0XX0seyJhdCI6MzIsImZyb20iOls1LDUzXX1dfSx7ImF0IjpbMTMsMV0sImZyb20iOls1LDQwXSwicGF0aCI6IndpbmRvdyJ9LHsiYXQiOlsxMyw5XSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoid2luZG93In0seyJhdCI6WzEzLDEwXSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoid2luZG93Lmdsb2JhbCJ9LHsiYXQiOlsxMywxOF0sImZyb20iOls1LDQwXSwicGF0aCI6IndpbmRvdy5nbG9iYWwifSx7ImF0IjpbMTMsMjRdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJ3aW5kb3cuZXZlcnkifSx7ImF0IjpbMTMsMzFdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJ3aW5kb3cuZXZlcnkifSx7ImF0IjpbMTQsMV0sImZyb20iOls1LDQwXSwicGF0aCI6ImRlcml2ZSJ9LHsiYXQiOlsxNSwzXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoiZGVyaXZlLnRoaXJkcyJ9LHsiYXQiOlsxNSwxMV0sImZyb20iOls1LDUzXSwicGF0aCI6ImRlcml2ZS50aGlyZHMiLCJzcGFucyI6W3siYXQiOjAsImZyb20iOls1LDUzXX1dfSx7ImF0IjpbMTYsMV0sImZyb20iOls1LDQwXSwicGF0aCI6InNob3cifSx7ImF0IjpbMTYsN10sImZyb20iOls1LDQwXSwicGF0aCI6InNob3cifSx7ImF0IjpbMTYsOF0sImZyb20iOls1LDQwXSwicGF0aCI6InNob3dbMF0ifSx7ImF0IjpbMTcsMV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdCJ9LHsiYXQiOlsxOCwzXSwiZnJvbSI6WzcsMV0sInBhdGgiOiJlbWl0LmZyb20ifSx7ImF0IjpbMTgsOV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5mcm9tIn0seyJhdCI6WzE5LDNdLCJmcm9tIjpbNywxXSwicGF0aCI6ImVtaXQuc2lua3MifSx7ImF0IjpbMjAsNV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5zaW5rc1swXSJ9LHsiYXQiOlsyMCw3XSwiZnJvbSI6WzgsMzJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYSJ9LHsiYXQiOlsyMSw5XSwiZnJvbSI6WzgsMzJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50b3BpYyJ9LHsiYXQiOlsyMSwxNl0sImZyb20iOls4LDMyXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EudG9waWMifSx7ImF0IjpbMjIsOV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZm9ybSJ9LHsiYXQiOlsyMiwxNV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZm9ybSJ9LHsiYXQiOlsyMyw5XSwiZnJvbSI6WzcsMTNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50aW1lcyJ9LHsiYXQiOlsyMywxNl0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EudGltZXMifSx7ImF0IjpbMjQsOV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZGVjaW1hbHMifSx7ImF0IjpbMjQsMTldLCJmcm9tIjpbNywxM10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmRlY2ltYWxzIn0seyJhdCI6WzI1LDldLCJmcm9tIjpbOCw2OF0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmtleSJ9LHsiYXQiOlsyNSwxNF0sImZyb20iOls4LDY4XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2Eua2V5In0seyJhdCI6WzI1LDE1XSwiZnJvbSI6WzgsNjhdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5rZXlbMF0ifSx7ImF0IjpbMjYsOV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zIn0seyJhdCI6WzI3LDExXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zLmNhcmQifSx7ImF0IjpbMjcsMTddLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuY2FyZCJ9LHsiYXQiOlsyOCwxMV0sImZyb20iOls1LDI2XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy50aGlyZHMifSx7ImF0IjpbMjgsMTldLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMudGhpcmRzIn1dfQ==
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [card:int], values [thirds:number]
      cells under "": global 0, lateness 0, [sum] []
      source payments: json, key [$["card"]]
      sink kafka upserts-risingwave: key [card:bigint], columns [card:bigint thirds:decimal] (upsert) (from every region)
  - name: sessions
    pins: aggregate.count()/1 expression/2 format.json/1 sink.session/1 time/2
    file: *sessions-file-2
    layout: *sessions-layout-2
  - name: settled
    pins: columns/1 computed_select/1 expression/2 format.json/1 function.micros/1 function.timestamp/1 function.timestamp_us/1 join/1 nulls/2 record/1 select/1 sink.kafka.form/1 stages/1 time/2
    file: &settled-file-4 |
      name: settled
      nulls: sql
      sources:
        - as: o
          topic: orders
          format: json
          idle_after: 1h
          columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
          time: ts
          out_of_orderness: 5s
          key: [id]
        - as: p
          topic: payments
          format: json
          idle_after: 1h
          columns: {id: int, ordered: int, card: int, amount: int}
          time: ts
          out_of_orderness: 5s
          key: {id: ordered}
      join:
        type: inner
        between: [0s, 1m]
        on: timestamp(p.ts) >= timestamp_us(o.ts) && timestamp(p.ts) <= timestamp_us(micros(timestamp_us(o.ts)) + 60000000, "us")
      select:
        ts: timestamp_us(o.ts)
        payment: p.id
        amount: p.amount
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: appends-settled
              form: append
              columns:
                id: bigint
                ts: timestamptz(6)
                payment: bigint
                amount: bigint
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: hopping 64000/4000, key [id:int row:text], values [ts:time payment:int amount:int] (grouped, named)
      cells under "": hopping 64000, lateness 0, [first distinct] []
      stage 1: tumbling 4000/0, key [id:int row:text], values [ts:time payment:int amount:int] (named)
      source orders: json, key [$["id"]]
      source payments: json, key [$["ordered"]]
      sink kafka appends-settled: key [], columns [id:bigint ts:timestamptz payment:bigint amount:bigint]  (from every region)
  - name: sketches
    pins: aggregate.approx_distinct/1 aggregate.avg/1 aggregate.count()/1 aggregate.max/2 aggregate.min/2 aggregate.quantile/2 aggregate.sum/1 aggregate.topk/1 columns/1 expression/2 format.json/1 function.quotient/1 no_key/1 nulls/2 show/1 time/2
    file: &sketches-file-4 |
      name: sketches
      nulls: sql
      sources:
        - topic: orders
          format: json
          idle_after: 1h
          columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
          time: ts
          out_of_orderness: 5s
          key: []
          aggregates:
            revenue: sum(quantity * price)
            mean: avg(price)
            p90: quantile(price, 0.9)
            customers: approx_distinct(customer)
            favourites: topk(sku, 2)
            sum_price: sum(price)
            count: count()
            min_price: min(price)
            max_price: max(price)
      window: {tumbling: 5m}
      derive:
        quotient: quotient(sum_price, count)
      show: [revenue, mean, quotient, p90, customers, favourites]
    layout: &sketches-layout-4 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 300000/0, key [], values [revenue:decimal mean:decimal quotient:number p90:float customers:int favourites:list]
      cells under "": tumbling 300000, lateness 0, [sum avg quantile approx_distinct topk sum count min max] [0 0 900000000 0 2 0 0 0 0]
      source orders: json, key []
  - name: switched
    pins: aggregate.sum/1 expression/2 format.json/1 time/2
    file: *switched-file-3
    layout: *switched-layout-3
  - name: switched-v2
    pins: aggregate.sum/1 expression/2 format.json/1 time/2
    file: *switched-v2-file-3
    layout: *switched-layout-3
  - name: tiers
    pins: aggregate.approx_distinct/1 aggregate.count()/1 aggregate.max/2 aggregate.sum/1 columns/1 connect/2 envelope/2 expression/2 format.json/1 notes/1 nulls/2 record/1 select/1 sink.global/1 stages/1 table/2 time/2
    file: *tiers-file-3
    layout: &tiers-layout-4 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [id:int row:text], values [tier:text credit:decimal points:int] (named)
      cells under "": global 0, lateness 0, [first] [] (spans)
      stage 1: global 0/0, key [tier:text], values [customers:int credit:decimal most:int scores:int]
      source customers: json, key [$["id"]] (connect, decimals, own times, table)
      sink kafka upserts-tiers: rows
  - name: totals
    pins: aggregate.count()/1 aggregate.distinct/1 aggregate.first/1 aggregate.last/1 aggregate.max/2 expression/2 format.json/1 function.upper/1 time/2
    file: *totals-file-1
    layout: *totals-layout-1
  - name: trend
    pins: aggregate.avg/1 aggregate.last/1 busy_key/1 columns/1 expression/2 format.json/1 function.isnull/1 function.micros/1 function.row/1 function.timestamp_us/1 nulls/2 over/1 record/1 select/1 sink.global/1 stages/1 syntax.forever/1 time/2
    file: &trend-file-4 |
      name: trend
      nulls: sql
      sources:
        - topic: payments
          format: json
          idle_after: 1h
          columns: {id: int, ordered: int, card: int, amount: int}
          time: ts
          out_of_orderness: 5s
          key: [card]
      over:
        values:
          _lag: {of: last(amount), rows: [-1, -1]}
          _avg: {of: avg(amount), rows: [-2, 0]}
        micros: micros(timestamp_us(ts))
        order: row(isnull(id), id)
      select:
        id: id
        rise: amount - _lag
        smooth: _avg
      retention: forever
    layout: &trend-layout-4 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [card:int row:text], values [id:int rise:int smooth:float] (grouped, named)
      cells under "": global 0, lateness 0, [first distinct] []
      stage 1: global 0/0, key [card:int row:text], values [id:int rise:int smooth:float] (named)
      source payments: json, key [$["card"]]
  - name: visits
    pins: aggregate.count()/1 aggregate.distinct/1 expression/2 format.json/1 time/2
    file: *visits-file-1
    layout: *visits-layout-1
0.5.0:
  - name: articles
    pins: aggregate.last/1 aggregate.sum/1 delivery/1 explode/2 expression/2 format.json/1 row_order/1 sink.global/1 time/2
    file: *articles-file-2
    layout: *articles-layout-2
  - name: bulk
    pins: columns/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 function.timestamp_us/1 no_key/1 nulls/2 record/1 select/1 sink.kafka.form/2 source_order/1 stateless/1 time/2
    file: *bulk-file-4
    layout: &bulk-layout-5 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: tumbling 1000/0, key [row:text], values [id:int sku:text price:decimal ts:time] (by source, named)
      cells under "": tumbling 1000, lateness 0, [first] []
      source orders: json, key []
      sink kafka appends-bulk: key [sku:text], columns [id:bigint sku:text price:decimal ts:timestamptz] (inherits keys) (from every region)
  - name: chained
    pins: aggregate.count()/1 aggregate.sum/1 columns/1 connect/2 delivery/1 empty_total/1 envelope/2 expression/2 format.json/1 no_key/1 notes/1 nulls/2 record/1 select/1 sink.global/1 stages/1 table/2 time/2
    file: &chained-file-5 |
      name: chained
      nulls: sql
      stages:
        baskets:
          sources:
            - topic: upserts-flink
              format: json
              envelope: upsert
              table: true
              columns: {sku: text, revenue: 'decimal(18,2)'}
              time: $timestamp
              key: [sku]
          select:
            revenue: revenue
      sources:
        - stage: baskets
          key: []
          aggregates:
            skus: count()
            revenue: sum(revenue)
      window: {global: true}
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [sku:text row:text], values [revenue:decimal] (named)
      cells under "": global 0, lateness 0, [first] [] (spans)
      stage 1: global 0/0, key [], values [skus:int revenue:decimal]
      source upserts-flink: json, key [$["sku"]] (connect, decimals, own times, table)
  - name: chains
    pins: aggregate.distinct/1 expression/2 fold/2 format.json/1 function.int/1 time/2
    file: *chains-file-2
    layout: *chains-layout-2
  - name: cities
    pins: aggregate.min/2 aggregate.sum/1 busy_key/1 columns/1 connect/2 delivery/1 envelope/2 expression/2 fixed_epoch/1 format.json/1 function.isnull/1 join/1 notes/1 nulls/2 record/1 select/1 sink.global/1 sink.kafka.form/2 sorted_slots/1 stages/1 syntax.forever/1 table/2 time/2
    file: *cities-file-4
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [customer:int row:text], values [city:text tier:text price:decimal] (grouped, named)
      cells under "": global 0, lateness 0, [first distinct] [] (spans)
      stage 1: global 0/0, key [city:text tier:text], values [total:decimal cheapest:decimal]
      source orders: json, key [$["customer"]]
      source customers: json, key [$["id"]] (connect, decimals, own times, table)
      sink kafka upserts-cities: key [city:text tier:text], columns [city:text tier:text total:decimal cheapest:decimal] (inherits keys, upsert) (from every region)
  - name: costs
    pins: columns/1 computed_select/1 connect/2 delivery/1 envelope/2 event_watermark/1 expression/2 format.json/1 join/1 notes/1 nulls/2 select/1 stages/1 table/2 time/2
    file: *costs-file-3
    layout: *costs-layout-4
  - name: fees
    pins: expression/2 format.json/1 function.int/1 pipe/1 process/1 record/1 time/2
    file: *fees-file-2
    layout: *fees-layout-2
  - name: firsts
    pins: aggregate.argmin/1 columns/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 function.int/1 function.micros/1 function.row/1 function.timestamp_us/1 no_key/1 nulls/2 record/1 select/1 show/1 sink.global/1 sink.kafka.form/2 stages/1 time/2
    file: &firsts-file-5 |
      name: firsts
      nulls: sql
      stages:
        ranked:
          sources:
            - topic: payments
              format: json
              idle_after: 1h
              columns: {id: int, ordered: int, card: int, amount: int}
              time: ts
              out_of_orderness: 5s
              key: [ordered]
              aggregates:
                best: argmin(row(micros(timestamp_us(ts)), int($offset)), row(id, amount))
          window: {global: true}
          derive:
            id: int(best[0])
            amount: int(best[1])
          show: [id, amount]
      sources:
        - stage: ranked
      select:
        ordered: ordered
        id: id
        amount: amount
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: appends-firsts
              form: append
              corrections: reject
              columns:
                ordered: bigint
                id: bigint
                amount: bigint
    layout: &firsts-layout-5 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [ordered:int], values [id:int amount:int]
      cells under "": global 0, lateness 0, [argmin] []
      stage 1: global 0/0, key [row:text], values [ordered:int id:int amount:int] (named)
      source payments: json, key [$["ordered"]]
      sink kafka appends-firsts: key [], columns [ordered:bigint id:bigint amount:bigint] (inherits keys, rejects corrections) (from every region)
  - name: flink
    pins: aggregate.count/1 aggregate.sum/1 columns/1 delivery/1 expression/2 fields/1 fixed_epoch/1 format.json/1 function.decimal/2 function.div/1 function.isnull/1 function.try/1 function.within/1 nulls/2 read_as/1 record/1 show/1 sink.global/1 sink.kafka.form/2 time/2
    file: |
      name: flink
      nulls: sql
      sources:
        - topic: orders
          format: json
          mistyped: convert
          read_as: {value: flink, types: {sku: text, quantity: int, price: decimal}}
          columns: {sku: text, quantity: int, price: 'decimal(8,2)'}
          time: $timestamp
          where: '!isnull(sku)'
          key: [sku]
          aggregates:
            sum_price: sum(price)
            sum_quantity: sum(quantity)
            count_quantity: count(quantity)
      window: {global: true, every: change}
      derive:
        revenue: try(within(sum_price, -decimal("9999999999999999.99", 2), decimal("9999999999999999.99", 2)))
        basket: div(sum_quantity, count_quantity)
      show: [revenue, basket]
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-flink
              form: upsert
              times: sql
              key: [sku]
              columns:
                sku: text not null
                revenue: decimal(18,2)
                basket: int
      # watershed source map 1: 98865a00 eyJmaWxlIjoiZmxpbmsuc3FsIiwic3FsIjoiQ1JFQVRFIFRBQkxFIG9yZGVycyAoc2t1IFNUUklORywgcXVhbnRpdHkgSU5ULCBwcmljZSBERUNJTUFMKDgsIDIpKSBXSVRIIChcbiAgJ2Nvbm5lY3RvcicgPSAna2Fma2EnLCAndG9waWMnID0gJ29yZGVycycsICdmb3JtYXQnID0gJ2pzb24nLCAnanNvbi5pZ25vcmUtcGFyc2UtZXJyb3JzJyA9ICd0cnVlJyxcbiAgJ3NjYW4uc3RhcnR1cC5tb2RlJyA9ICdlYXJsaWVzdC1vZmZzZXQnLCAncHJvcGVydGllcy5ib290c3RyYXAuc2VydmVycycgPSAna2Fma2E6OTA5Midcbik7XG5cbkNSRUFURSBUQUJMRSBmbGluayAoc2t1IFNUUklORywgcmV2ZW51ZSBERUNJTUFMKDE4LCAyKSwgYmFza2V0IElOVCwgUFJJTUFSWSBLRVkgKHNrdSkgTk9UIEVORk9SQ0VEKSBXSVRIIChcbiAgJ2Nvbm5lY3RvcicgPSAndXBzZXJ0LWthZmthJywgJ3RvcGljJyA9ICd1cHNlcnRzLWZsaW5rJywgJ2tleS5mb3JtYXQnID0gJ2pzb24nLCAndmFsdWUuZm9ybWF0JyA9ICdqc29uJyxcbiAgJ3Byb3BlcnRpZXMuYm9vdHN0cmFwLnNlcnZlcnMnID0gJ2thZmthOjkwOTInXG4pO1xuXG5JTlNFUlQgSU5UTyBmbGluayBTRUxFQ1Qgc2t1LCBTVU0ocHJpY2UpLCBBVkcocXVhbnRpdHkpIEZST00gb3JkZXJzIFdIRVJFIHNrdSBJUyBOT1QgTlVMTCBHUk9VUCBCWSBza3U7XG4iLCJtYXJrcyI6W3siYXQiOlsxLDFdLCJmcm9tIjpbNiwxNF0sInBhdGgiOiJuYW1lIn0seyJhdCI6WzEsN10sImZyb20iOls2LDE0XSwicGF0aCI6Im5hbWUifSx7ImF0IjpbMiwxXSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMiw4XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMywxXSwiZnJvbSI6WzEsMV0sInBhdGgiOiJzb3VyY2VzIn0seyJhdCI6WzQsM10sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXSJ9LHsiYXQiOls0LDVdLCJmcm9tIjpbMiwzNl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzQsMTJdLCJmcm9tIjpbMiwzNl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzUsNV0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0uZm9ybWF0In0seyJhdCI6WzUsMTNdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLmZvcm1hdCJ9LHsiYXQiOls2LDVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzYsMTVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzcsNV0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcyJ9LHsiYXQiOls3LDE0XSwiZnJvbSI6WzEsMTRdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzIn0seyJhdCI6WzcsMTVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudmFsdWUifSx7ImF0IjpbNywyMl0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy52YWx1ZSJ9LHsiYXQiOls3LDI5XSwiZnJvbSI6WzEsMjJdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzIn0seyJhdCI6WzcsMzZdLCJmcm9tIjpbMSwyMl0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMifSx7ImF0IjpbNywzN10sImZyb20iOlsxLDI2XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5za3UifSx7ImF0IjpbNyw0Ml0sImZyb20iOlsxLDI2XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5za3UifSx7ImF0IjpbNyw0OF0sImZyb20iOlsxLDQzXSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5xdWFudGl0eSJ9LHsiYXQiOls3LDU4XSwiZnJvbSI6WzEsNDNdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLnF1YW50aXR5In0seyJhdCI6WzcsNjNdLCJmcm9tIjpbMSw1NF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMucHJpY2UifSx7ImF0IjpbNyw3MF0sImZyb20iOlsxLDU0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5wcmljZSJ9LHsiYXQiOls4LDVdLCJmcm9tIjpbMSwyMl0sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMifSx7ImF0IjpbOCwxNF0sImZyb20iOlsxLDIyXSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucyJ9LHsiYXQiOls4LDE1XSwiZnJvbSI6WzEsMjJdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnNrdSJ9LHsiYXQiOls4LDIwXSwiZnJvbSI6WzEsMjZdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnNrdSJ9LHsiYXQiOls4LDI2XSwiZnJvbSI6WzEsMzRdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnF1YW50aXR5In0seyJhdCI6WzgsMzZdLCJmcm9tIjpbMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMucXVhbnRpdHkifSx7ImF0IjpbOCw0MV0sImZyb20iOlsxLDQ4XSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucy5wcmljZSJ9LHsiYXQiOls4LDQ4XSwiZnJvbSI6WzEsNTRdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnByaWNlIn0seyJhdCI6WzksNV0sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXS50aW1lIn0seyJhdCI6WzksMTFdLCJmcm9tIjpbMSwxXSwicGF0aCI6InNvdXJjZXNbMF0udGltZSJ9LHsiYXQiOlsxMCw1XSwiZnJvbSI6WzExLDc5XSwicGF0aCI6InNvdXJjZXNbMF0ud2hlcmUifSx7ImF0IjpbMTAsMTJdLCJmcm9tIjpbMTEsNzldLCJwYXRoIjoic291cmNlc1swXS53aGVyZSIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDc5XX0seyJhdCI6OCwiZnJvbSI6WzExLDc1XX0seyJhdCI6MTEsImZyb20iOlsxMSw3OV19XX0seyJhdCI6WzExLDVdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTEsMTBdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTEsMTFdLCJmcm9tIjpbMTEsMjZdLCJwYXRoIjoic291cmNlc1swXS5rZXlbMF0ifSx7ImF0IjpbMTIsNV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMifSx7ImF0IjpbMTMsN10sImZyb20iOlsxMSwzMV0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtX3ByaWNlIn0seyJhdCI6WzEzLDE4XSwiZnJvbSI6WzExLDMxXSwicGF0aCI6InNvdXJjZXNbMF0uYWdncmVnYXRlcy5zdW1fcHJpY2UiLCJzcGFucyI6W3siYXQiOjAsImZyb20iOlsxMSwzMV19LHsiYXQiOjQsImZyb20iOlsxMSwzNV19LHsiYXQiOjksImZyb20iOlsxMSwzMV19XX0seyJhdCI6WzE0LDddLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoic291cmNlc1swXS5hZ2dyZWdhdGVzLnN1bV9xdWFudGl0eSJ9LHsiYXQiOlsxNCwyMV0sImZyb20iOlsxMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtX3F1YW50aXR5Iiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbMTEsNDNdfSx7ImF0Ijo0LCJmcm9tIjpbMTEsNDddfSx7ImF0IjoxMiwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMTUsN10sImZyb20iOlsxMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuY291bnRfcXVhbnRpdHkifSx7ImF0IjpbMTUsMjNdLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoic291cmNlc1swXS5hZ2dyZWdhdGVzLmNvdW50X3F1YW50aXR5Iiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbMTEsNDNdfSx7ImF0Ijo2LCJmcm9tIjpbMTEsNDddfSx7ImF0IjoxNCwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMTYsMV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cifSx7ImF0IjpbMTYsOV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cifSx7ImF0IjpbMTYsMTBdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoid2luZG93Lmdsb2JhbCJ9LHsiYXQiOlsxNiwxOF0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cuZ2xvYmFsIn0seyJhdCI6WzE2LDI0XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoid2luZG93LmV2ZXJ5In0seyJhdCI6WzE2LDMxXSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoid2luZG93LmV2ZXJ5In0seyJhdCI6WzE3LDFdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoiZGVyaXZlIn0seyJhdCI6WzE4LDNdLCJmcm9tIjpbNiwzM10sInBhdGgiOiJkZXJpdmUucmV2ZW51ZSJ9LHsiYXQiOlsxOCwxMl0sImZyb20iOlsxMSwzMV0sInBhdGgiOiJkZXJpdmUucmV2ZW51ZSIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDMxXX1dfSx7ImF0IjpbMTksM10sImZyb20iOls2LDU3XSwicGF0aCI6ImRlcml2ZS5iYXNrZXQifSx7ImF0IjpbMTksMTFdLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoiZGVyaXZlLmJhc2tldCIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMjAsMV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJzaG93In0seyJhdCI6WzIwLDddLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic2hvdyJ9LHsiYXQiOlsyMCw4XSwiZnJvbSI6WzExLDE5XSwicGF0aCI6InNob3dbMF0ifSx7ImF0IjpbMjAsMTddLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic2hvd1sxXSJ9LHsiYXQiOlsyMSwxXSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0In0seyJhdCI6WzIyLDNdLCJmcm9tIjpbNiwxXSwicGF0aCI6ImVtaXQuZnJvbSJ9LHsiYXQiOlsyMiw5XSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0LmZyb20ifSx7ImF0IjpbMjMsM10sImZyb20iOls2LDFdLCJwYXRoIjoiZW1pdC5zaW5rcyJ9LHsiYXQiOlsyNCw1XSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0LnNpbmtzWzBdIn0seyJhdCI6WzI0LDddLCJmcm9tIjpbNyw0M10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthIn0seyJhdCI6WzI1LDldLCJmcm9tIjpbNyw0M10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLnRvcGljIn0seyJhdCI6WzI1LDE2XSwiZnJvbSI6WzcsNDNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50b3BpYyJ9LHsiYXQiOlsyNiw5XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5mb3JtIn0seyJhdCI6WzI2LDE1XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5mb3JtIn0seyJhdCI6WzI3LDldLCJmcm9tIjpbNiwxNF0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLnRpbWVzIn0seyJhdCI6WzI3LDE2XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50aW1lcyJ9LHsiYXQiOlsyOCw5XSwiZnJvbSI6WzYsODJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5rZXkifSx7ImF0IjpbMjgsMTRdLCJmcm9tIjpbNiw4Ml0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmtleSJ9LHsiYXQiOlsyOCwxNV0sImZyb20iOls2LDgyXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2Eua2V5WzBdIn0seyJhdCI6WzI5LDldLCJmcm9tIjpbNiwxXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucyJ9LHsiYXQiOlszMCwxMV0sImZyb20iOls2LDIxXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy5za3UifSx7ImF0IjpbMzAsMTZdLCJmcm9tIjpbNiwyMV0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuc2t1In0seyJhdCI6WzMxLDExXSwiZnJvbSI6WzYsMzNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zLnJldmVudWUifSx7ImF0IjpbMzEsMjBdLCJmcm9tIjpbNiwzM10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMucmV2ZW51ZSJ9LHsiYXQiOlszMiwxMV0sImZyb20iOls2LDU3XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy5iYXNrZXQifSx7ImF0IjpbMzIsMTldLCJmcm9tIjpbNiw1N10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuYmFza2V0In1dfQ==
    layout: &flink-layout-5 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [sku:text], values [revenue:decimal basket:int]
      cells under "": global 0, lateness 0, [sum sum count] []
      source orders: json, key [$["sku"]]
      sink kafka upserts-flink: key [sku:text], columns [sku:text revenue:decimal basket:int] (inherits keys, upsert) (from every region)
  - name: hops
    pins: aggregate.count()/1 aggregate.sum/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 time/2
    file: *hops-file-1
    layout: *hops-layout-1
  - name: large
    pins: columns/1 delivery/1 expression/2 format.json/1 no_key/1 nulls/2 select/1 syntax.forever/1 time/2 unique/2
    file: *large-file-3
    layout: *large-layout-3
  - name: leaders
    pins: aggregate.sum/1 aggregate.topn/1 columns/1 delivery/1 expression/2 format.json/1 function.index_of/1 function.row/1 no_key/1 nulls/2 select/1 stages/1 time/2
    file: *leaders-file-3
    layout: *leaders-layout-4
  - name: lengths
    pins: aggregate.count()/1 aggregate.max/2 columns/1 delivery/1 expression/2 format.json/1 no_key/1 nulls/2 stages/1 time/2
    file: *lengths-file-3
    layout: *lengths-layout-3
  - name: levels
    pins: aggregate.count()/1 aggregate.max/2 delivery/1 expression/2 format.csv/3 time/2
    file: *levels-file-1
    layout: *levels-layout-1
  - name: minutes
    pins: aggregate.avg/1 aggregate.count()/1 aggregate.distinct/1 aggregate.min/2 aggregate.sum/1 delivery/1 expression/2 format.json/1 time/2 totals/1
    file: *minutes-file-1
    layout: *minutes-layout-1
  - name: movements
    pins: aggregate.count()/1 aggregate.sum/1 connect/2 delivery/1 envelope/2 expression/2 format.json/1 notes/1 time/2 window/1 zones/1
    file: *movements-file-2
    layout: *movements-layout-3
  - name: paid
    pins: aggregate.distinct/1 aggregate.sum/1 columns/1 delivery/1 expression/2 format.json/1 join/1 late_by_result/1 nulls/2 select/1 stages/1 time/2
    file: *paid-file-3
    layout: *paid-layout-3
  - name: pairs
    pins: aggregate.count()/1 delivery/1 expression/2 format.avro/3 notes/1 time/2
    file: *pairs-file-2
    layout: *pairs-layout-3
  - name: paused
    pins: aggregate.count()/1 delivery/1 expression/2 format.json/1 time/2
    file: *paused-file-3
    layout: *paused-layout-3
  - name: recent
    pins: aggregate.count()/1 columns/1 delivery/1 expression/2 format.json/1 nulls/2 sink.global/1 syntax.forever/1 time/2 ttl/1
    file: &recent-file-5 |
      name: recent
      nulls: sql
      sources:
        - topic: payments
          format: json
          idle_after: 1h
          columns: {id: int, ordered: int, card: int, amount: int}
          time: ts
          out_of_orderness: 5s
          key: [card]
          aggregates:
            payments: count()
      window: {global: true, every: change}
      ttl: 4m
      emit:
        sinks:
          - kafka: {topic: upserts-recent}
    layout: *recent-layout-4
  - name: regional
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 record/1 scope/1 time/2
    file: *regional-file-4
    layout: *regional-layout-4
  - name: replayed
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 time/2
    file: *replayed-file-3
    layout: *replayed-layout-3
  - name: replayed-v2
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 time/2
    file: *replayed-v2-file-3
    layout: *replayed-layout-3
  - name: richest
    pins: aggregate.topn/1 columns/1 connect/2 delivery/1 envelope/2 expression/2 format.json/1 function.row/1 no_key/1 notes/1 nulls/2 record/1 select/1 sink.global/1 sorted_slots/1 stages/1 table/2 time/2
    file: *richest-file-4
    layout: *richest-layout-4
  - name: risingwave
    pins: aggregate.sum/1 columns/1 delivery/1 expression/2 fields/1 fixed_epoch/1 format.json/1 function.decimal96/1 function.divide96/1 function.numeric/1 nulls/2 read_as/1 record/1 show/1 sink.global/1 sink.kafka.form/2 time/2
    file: |
      name: risingwave
      nulls: sql
      sources:
        - topic: payments
          format: json
          mistyped: convert
          read_as: {value: risingwave, types: {card: bigint, amount: decimal}}
          columns: {card: int}
          time: $timestamp
          key: [card]
          aggregates:
            sum: sum(divide96(numeric(amount), 3))
      window: {global: true, every: change}
      derive:
        thirds: decimal96(sum)
      show: [thirds]
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-risingwave
              form: upsert
              times: numbers
              decimals: text
              key: [card]
              columns:
                card: bigint
                thirds: decimal
      # watershed source map 1: 957fa65c eyJmaWxlIjoicmlzaW5nd2F2ZS5zcWwiLCJzcWwiOiJDUkVBVEUgU09VUkNFIHBheW1lbnRzIChjYXJkIEJJR0lOVCwgYW1vdW50IERFQ0lNQUwpIFdJVEggKFxuICBjb25uZWN0b3IgPSAna2Fma2EnLCB0b3BpYyA9ICdwYXltZW50cycsIHNjYW4uc3RhcnR1cC5tb2RlID0gJ2VhcmxpZXN0JywgcHJvcGVydGllcy5ib290c3RyYXAuc2VydmVyID0gJ2thZmthOjkwOTInXG4pIEZPUk1BVCBQTEFJTiBFTkNPREUgSlNPTjtcblxuQ1JFQVRFIE1BVEVSSUFMSVpFRCBWSUVXIHJpc2luZ3dhdmUgQVMgU0VMRUNUIGNhcmQsIHN1bShhbW91bnQgLyAzKSBBUyB0aGlyZHMgRlJPTSBwYXltZW50cyBHUk9VUCBCWSBjYXJkO1xuXG5DUkVBVEUgU0lOSyB0aGlyZHMgRlJPTSByaXNpbmd3YXZlIFdJVEggKFxuICBjb25uZWN0b3IgPSAna2Fma2EnLCB0b3BpYyA9ICd1cHNlcnRzLXJpc2luZ3dhdmUnLCBwcmltYXJ5X2tleSA9ICdjYXJkJywgcHJvcGVydGllcy5ib290c3RyYXAuc2VydmVyID0gJ2thZmthOjkwOTInXG4pIEZPUk1BVCBVUFNFUlQgRU5DT0RFIEpTT047XG4iLCJtYXJrcyI6W3siYXQiOlsxLDFdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJuYW1lIn0seyJhdCI6WzEsN10sImZyb20iOls1LDI2XSwicGF0aCI6Im5hbWUifSx7ImF0IjpbMiwxXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMiw4XSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMywxXSwiZnJvbSI6WzEsMV0sInBhdGgiOiJzb3VyY2VzIn0seyJhdCI6WzQsM10sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXSJ9LHsiYXQiOls0LDVdLCJmcm9tIjpbMiwzMl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzQsMTJdLCJmcm9tIjpbMiwzMl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzUsNV0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0uZm9ybWF0In0seyJhdCI6WzUsMTNdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLmZvcm1hdCJ9LHsiYXQiOls2LDVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzYsMTVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzcsNV0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcyJ9LHsiYXQiOls3LDE0XSwiZnJvbSI6WzEsMTVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzIn0seyJhdCI6WzcsMTVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudmFsdWUifSx7ImF0IjpbNywyMl0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy52YWx1ZSJ9LHsiYXQiOls3LDM0XSwiZnJvbSI6WzEsMjVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzIn0seyJhdCI6WzcsNDFdLCJmcm9tIjpbMSwyNV0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMifSx7ImF0IjpbNyw0Ml0sImZyb20iOlsxLDMwXSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5jYXJkIn0seyJhdCI6WzcsNDhdLCJmcm9tIjpbMSwzMF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMuY2FyZCJ9LHsiYXQiOls3LDU2XSwiZnJvbSI6WzEsNDVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLmFtb3VudCJ9LHsiYXQiOls3LDY0XSwiZnJvbSI6WzEsNDVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLmFtb3VudCJ9LHsiYXQiOls4LDVdLCJmcm9tIjpbMSwyNV0sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMifSx7ImF0IjpbOCwxNF0sImZyb20iOlsxLDI1XSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucyJ9LHsiYXQiOls4LDE1XSwiZnJvbSI6WzEsMjVdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLmNhcmQifSx7ImF0IjpbOCwyMV0sImZyb20iOlsxLDMwXSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucy5jYXJkIn0seyJhdCI6WzksNV0sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXS50aW1lIn0seyJhdCI6WzksMTFdLCJmcm9tIjpbMSwxXSwicGF0aCI6InNvdXJjZXNbMF0udGltZSJ9LHsiYXQiOlsxMCw1XSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTAsMTBdLCJmcm9tIjpbNSw0MF0sInBhdGgiOiJzb3VyY2VzWzBdLmtleSJ9LHsiYXQiOlsxMCwxMV0sImZyb20iOls1LDQ3XSwicGF0aCI6InNvdXJjZXNbMF0ua2V5WzBdIn0seyJhdCI6WzExLDVdLCJmcm9tIjpbNSw0MF0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMifSx7ImF0IjpbMTIsN10sImZyb20iOls1LDUzXSwicGF0aCI6InNvdXJjZXNbMF0uYWdncmVnYXRlcy5zdW0ifSx7ImF0IjpbMTIsMTJdLCJmcm9tIjpbNSw1M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtIiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbNSw1M119LHsiYXQiOjQsImZyb20iOls1LDY0XX0seyJhdCI6MTMsImZyb20iOls1LDU3XX0seyJhdCI6MjgsImZyb20iOls1LDY0XX0seyJhdCI6MzIsImZyb20iOls1LDUzXX1dfSx7ImF0IjpbMTMsMV0sImZyb20iOls1LDQwXSwicGF0aCI6IndpbmRvdyJ9LHsiYXQiOlsxMyw5XSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoid2luZG93In0seyJhdCI6WzEzLDEwXSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoid2luZG93Lmdsb2JhbCJ9LHsiYXQiOlsxMywxOF0sImZyb20iOls1LDQwXSwicGF0aCI6IndpbmRvdy5nbG9iYWwifSx7ImF0IjpbMTMsMjRdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJ3aW5kb3cuZXZlcnkifSx7ImF0IjpbMTMsMzFdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJ3aW5kb3cuZXZlcnkifSx7ImF0IjpbMTQsMV0sImZyb20iOls1LDQwXSwicGF0aCI6ImRlcml2ZSJ9LHsiYXQiOlsxNSwzXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoiZGVyaXZlLnRoaXJkcyJ9LHsiYXQiOlsxNSwxMV0sImZyb20iOls1LDUzXSwicGF0aCI6ImRlcml2ZS50aGlyZHMiLCJzcGFucyI6W3siYXQiOjAsImZyb20iOls1LDUzXX1dfSx7ImF0IjpbMTYsMV0sImZyb20iOls1LDQwXSwicGF0aCI6InNob3cifSx7ImF0IjpbMTYsN10sImZyb20iOls1LDQwXSwicGF0aCI6InNob3cifSx7ImF0IjpbMTYsOF0sImZyb20iOls1LDQwXSwicGF0aCI6InNob3dbMF0ifSx7ImF0IjpbMTcsMV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdCJ9LHsiYXQiOlsxOCwzXSwiZnJvbSI6WzcsMV0sInBhdGgiOiJlbWl0LmZyb20ifSx7ImF0IjpbMTgsOV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5mcm9tIn0seyJhdCI6WzE5LDNdLCJmcm9tIjpbNywxXSwicGF0aCI6ImVtaXQuc2lua3MifSx7ImF0IjpbMjAsNV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5zaW5rc1swXSJ9LHsiYXQiOlsyMCw3XSwiZnJvbSI6WzgsMzJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYSJ9LHsiYXQiOlsyMSw5XSwiZnJvbSI6WzgsMzJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50b3BpYyJ9LHsiYXQiOlsyMSwxNl0sImZyb20iOls4LDMyXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EudG9waWMifSx7ImF0IjpbMjIsOV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZm9ybSJ9LHsiYXQiOlsyMiwxNV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZm9ybSJ9LHsiYXQiOlsyMyw5XSwiZnJvbSI6WzcsMTNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50aW1lcyJ9LHsiYXQiOlsyMywxNl0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EudGltZXMifSx7ImF0IjpbMjQsOV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZGVjaW1hbHMifSx7ImF0IjpbMjQsMTldLCJmcm9tIjpbNywxM10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmRlY2ltYWxzIn0seyJhdCI6WzI1LDldLCJmcm9tIjpbOCw2OF0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmtleSJ9LHsiYXQiOlsyNSwxNF0sImZyb20iOls4LDY4XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2Eua2V5In0seyJhdCI6WzI1LDE1XSwiZnJvbSI6WzgsNjhdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5rZXlbMF0ifSx7ImF0IjpbMjYsOV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zIn0seyJhdCI6WzI3LDExXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zLmNhcmQifSx7ImF0IjpbMjcsMTddLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuY2FyZCJ9LHsiYXQiOlsyOCwxMV0sImZyb20iOls1LDI2XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy50aGlyZHMifSx7ImF0IjpbMjgsMTldLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMudGhpcmRzIn1dfQ==
    layout: &risingwave-layout-5 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [card:int], values [thirds:number]
      cells under "": global 0, lateness 0, [sum] []
      source payments: json, key [$["card"]]
      sink kafka upserts-risingwave: key [card:bigint], columns [card:bigint thirds:decimal] (inherits keys, upsert) (from every region)
  - name: sessions
    pins: aggregate.count()/1 delivery/1 expression/2 format.json/1 sink.session/1 time/2
    file: *sessions-file-2
    layout: *sessions-layout-2
  - name: settled
    pins: columns/1 computed_select/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 function.micros/1 function.timestamp/1 function.timestamp_us/1 join/1 nulls/2 record/1 select/1 sink.kafka.form/2 stages/1 time/2
    file: *settled-file-4
    layout: &settled-layout-5 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: hopping 64000/4000, key [id:int row:text], values [ts:time payment:int amount:int] (grouped, named)
      cells under "": hopping 64000, lateness 0, [first distinct] []
      stage 1: tumbling 4000/0, key [id:int row:text], values [ts:time payment:int amount:int] (named)
      source orders: json, key [$["id"]]
      source payments: json, key [$["ordered"]]
      sink kafka appends-settled: key [], columns [id:bigint ts:timestamptz payment:bigint amount:bigint] (inherits keys) (from every region)
  - name: sketches
    pins: aggregate.approx_distinct/1 aggregate.avg/1 aggregate.count()/1 aggregate.max/2 aggregate.min/2 aggregate.quantile/2 aggregate.sum/1 aggregate.topk/1 columns/1 delivery/1 expression/2 format.json/1 function.quotient/1 no_key/1 nulls/2 show/1 time/2
    file: *sketches-file-4
    layout: *sketches-layout-4
  - name: switched
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 time/2
    file: *switched-file-3
    layout: *switched-layout-3
  - name: switched-v2
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 time/2
    file: *switched-v2-file-3
    layout: *switched-layout-3
  - name: tiers
    pins: aggregate.approx_distinct/1 aggregate.count()/1 aggregate.max/2 aggregate.sum/1 columns/1 connect/2 delivery/1 envelope/2 expression/2 format.json/1 notes/1 nulls/2 record/1 select/1 sink.global/1 stages/1 table/2 time/2
    file: *tiers-file-3
    layout: *tiers-layout-4
  - name: totals
    pins: aggregate.count()/1 aggregate.distinct/1 aggregate.first/1 aggregate.last/1 aggregate.max/2 delivery/1 expression/2 format.json/1 function.upper/1 time/2
    file: *totals-file-1
    layout: *totals-layout-1
  - name: trend
    pins: aggregate.avg/1 aggregate.last/1 busy_key/1 columns/1 delivery/1 expression/2 format.json/1 function.isnull/1 function.micros/1 function.row/1 function.timestamp_us/1 nulls/2 over/1 record/1 select/1 sink.global/1 stages/1 syntax.forever/1 time/2
    file: *trend-file-4
    layout: *trend-layout-4
  - name: visits
    pins: aggregate.count()/1 aggregate.distinct/1 delivery/1 expression/2 format.json/1 time/2
    file: *visits-file-1
    layout: *visits-layout-1
0.6.0:
  - name: articles
    pins: aggregate.last/1 aggregate.sum/1 delivery/1 explode/2 expression/2 format.json/1 large_rows/1 row_order/1 sink.global/1 time/2
    file: *articles-file-2
    layout: *articles-layout-2
  - name: bulk
    pins: columns/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 function.timestamp_us/1 large_rows/1 no_key/1 nulls/2 record/1 select/1 sink.kafka.form/2 source_order/1 stateless/1 time/2
    file: *bulk-file-4
    layout: *bulk-layout-5
  - name: chained
    pins: aggregate.count()/1 aggregate.sum/1 columns/1 connect/2 delivery/1 empty_total/1 envelope/2 expression/2 format.json/1 large_rows/1 no_key/1 notes/1 nulls/2 patches/1 record/1 select/1 sink.global/1 stages/1 table/2 time/2 upsert_revisions/1
    file: *chained-file-5
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [sku:text row:text], values [revenue:decimal] (named)
      cells under "": global 0, lateness 0, [first] [] (spans)
      stage 1: global 0/0, key [], values [skus:int revenue:decimal]
      source upserts-flink: json, key [$["sku"]] (connect, decimals, own times, patches, ranks revisions, table)
  - name: chains
    pins: aggregate.distinct/1 expression/2 fold/2 format.json/1 function.int/1 large_rows/1 time/2
    file: *chains-file-2
    layout: *chains-layout-2
  - name: cities
    pins: aggregate.min/2 aggregate.sum/1 busy_key/2 columns/1 connect/2 delivery/1 envelope/2 expression/2 fixed_epoch/1 format.json/1 function.isnull/1 join/1 large_rows/1 notes/1 nulls/2 patches/1 record/1 select/1 sink.global/1 sink.kafka.form/2 sorted_slots/1 stages/1 syntax.forever/1 table/2 time/2
    file: *cities-file-4
    layout: &cities-layout-6 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [customer:int row:text], values [city:text tier:text price:decimal] (grouped, named)
      cells under "": global 0, lateness 0, [first distinct] [] (spans)
      stage 1: global 0/0, key [city:text tier:text], values [total:decimal cheapest:decimal]
      source orders: json, key [$["customer"]]
      source customers: json, key [$["id"]] (connect, decimals, own times, patches, table)
      sink kafka upserts-cities: key [city:text tier:text], columns [city:text tier:text total:decimal cheapest:decimal] (inherits keys, upsert) (from every region)
  - name: costs
    pins: columns/1 computed_select/1 connect/2 delivery/1 envelope/2 event_watermark/1 expression/2 format.json/1 join/1 large_rows/1 notes/1 nulls/2 patches/1 select/1 stages/1 table/2 time/2
    file: *costs-file-3
    layout: &costs-layout-6 |
      shards 0 to 1, retention 604800000, ttl 0 (plain keys)
      stage 0: tumbling 1000/0, key [sku:text row:text], values [id:int cost:decimal] (grouped, named)
      cells under "": tumbling 1000, lateness 0, [first distinct] [] (spans)
      stage 1: tumbling 1000/0, key [sku:text row:text], values [id:int cost:decimal] (named)
      source orders: json, key [$["sku"]]
      source products: json, key [$["sku"]] (connect, decimals, own times, patches, table)
      sink kafka upserts-costs: rows
  - name: documents
    pins: columns/1 delivery/1 edition/1 expression/2 fields/1 fixed_epoch/1 format.json/1 large_rows/1 no_key/1 nulls/2 record/1 select/1 sink.kafka.form/2 source_order/1 stateless/1 syntax.edition/1 time/2
    file: &documents-file-6 |
      name: documents
      nulls: sql
      sources:
        - topic: orders
          format: json
          idle_after: 1h
          columns: {id: int, quantity: int, items: json}
          time: $timestamp
          where: quantity == 1
      select:
        id: id
        items: items
      edition: 2027
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: appends-documents
              form: append
              corrections: reject
              columns:
                id: bigint
                items: text
    layout: |
      shards 0 to 1, retention forever, ttl 0 (autoscales, plain keys)
      stage 0: tumbling 1000/0, key [row:text], values [id:int items:text] (by source, named)
      cells under "": tumbling 1000, lateness 0, [first] []
      source orders: json, key []
      sink kafka appends-documents: key [], columns [id:bigint items:text] (inherits keys, rejects corrections) (from every region)
  - name: edition
    pins: aggregate.count()/1 aggregate.percentile_disc/1 columns/1 delivery/1 edition/1 expression/2 fixed_epoch/1 format.json/1 large_rows/1 nulls/2 sink.kafka.form/2 syntax.edition/1 time/2
    file: &edition-file-6 |
      name: edition
      nulls: sql
      sources:
        - topic: orders
          format: json
          idle_after: 1h
          columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
          time: ts
          out_of_orderness: 5s
          key: [sku]
          aggregates:
            orders: count()
            median: percentile_disc(price, 0.5)
      window: {tumbling: 2m}
      edition: 2027
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-edition
              form: upsert
              columns:
                window_start: timestamptz(3)
                sku: text
                orders: bigint
                median: decimal(38,2)
    layout: |
      shards 0 to 1, retention forever, ttl 0 (autoscales, plain keys)
      stage 0: tumbling 120000/0, key [sku:text], values [orders:int median:decimal]
      cells under "": tumbling 120000, lateness 0, [count percentile_disc] [0 500000000]
      source orders: json, key [$["sku"]]
      sink kafka upserts-edition: key [window_start:timestamptz sku:text], columns [window_start:timestamptz sku:text orders:bigint median:decimal] (inherits keys, upsert) (from every region)
  - name: fees
    pins: expression/2 format.json/1 function.int/1 large_rows/1 pipe/1 process/1 record/1 time/2
    file: *fees-file-2
    layout: *fees-layout-2
  - name: firsts
    pins: aggregate.argmin/1 columns/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 function.int/1 function.micros/1 function.row/1 function.timestamp_us/1 large_rows/1 no_key/1 nulls/2 record/1 select/1 show/1 sink.global/1 sink.kafka.form/2 stages/1 time/2
    file: *firsts-file-5
    layout: *firsts-layout-5
  - name: flink
    pins: aggregate.count/1 aggregate.sum/1 columns/1 delivery/1 expression/2 fields/1 fixed_epoch/1 format.json/1 function.decimal/2 function.div/1 function.isnull/1 function.try/1 function.within/1 large_rows/1 nulls/2 read_as/1 record/1 show/1 sink.global/1 sink.kafka.form/2 time/2
    file: |
      name: flink
      nulls: sql
      sources:
        - topic: orders
          format: json
          mistyped: convert
          read_as: {value: flink, types: {sku: text, quantity: int, price: decimal}}
          columns: {sku: text, quantity: int, price: 'decimal(8,2)'}
          time: $timestamp
          where: '!isnull(sku)'
          key: [sku]
          aggregates:
            sum_price: sum(price)
            sum_quantity: sum(quantity)
            count_quantity: count(quantity)
      window: {global: true, every: change}
      derive:
        revenue: try(within(sum_price, -decimal("9999999999999999.99", 2), decimal("9999999999999999.99", 2)))
        basket: div(sum_quantity, count_quantity)
      show: [revenue, basket]
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-flink
              form: upsert
              times: sql
              key: [sku]
              columns:
                sku: text not null
                revenue: decimal(18,2)
                basket: int
      # watershed source map 1: 98865a00 eyJmaWxlIjoiZmxpbmsuc3FsIiwic3FsIjoiQ1JFQVRFIFRBQkxFIG9yZGVycyAoc2t1IFNUUklORywgcXVhbnRpdHkgSU5ULCBwcmljZSBERUNJTUFMKDgsIDIpKSBXSVRIIChcbiAgJ2Nvbm5lY3RvcicgPSAna2Fma2EnLCAndG9waWMnID0gJ29yZGVycycsICdmb3JtYXQnID0gJ2pzb24nLCAnanNvbi5pZ25vcmUtcGFyc2UtZXJyb3JzJyA9ICd0cnVlJyxcbiAgJ3NjYW4uc3RhcnR1cC5tb2RlJyA9ICdlYXJsaWVzdC1vZmZzZXQnLCAncHJvcGVydGllcy5ib290c3RyYXAuc2VydmVycycgPSAna2Fma2E6OTA5Midcbik7XG5cbkNSRUFURSBUQUJMRSBmbGluayAoc2t1IFNUUklORywgcmV2ZW51ZSBERUNJTUFMKDE4LCAyKSwgYmFza2V0IElOVCwgUFJJTUFSWSBLRVkgKHNrdSkgTk9UIEVORk9SQ0VEKSBXSVRIIChcbiAgJ2Nvbm5lY3RvcicgPSAndXBzZXJ0LWthZmthJywgJ3RvcGljJyA9ICd1cHNlcnRzLWZsaW5rJywgJ2tleS5mb3JtYXQnID0gJ2pzb24nLCAndmFsdWUuZm9ybWF0JyA9ICdqc29uJyxcbiAgJ3Byb3BlcnRpZXMuYm9vdHN0cmFwLnNlcnZlcnMnID0gJ2thZmthOjkwOTInXG4pO1xuXG5JTlNFUlQgSU5UTyBmbGluayBTRUxFQ1Qgc2t1LCBTVU0ocHJpY2UpLCBBVkcocXVhbnRpdHkpIEZST00gb3JkZXJzIFdIRVJFIHNrdSBJUyBOT1QgTlVMTCBHUk9VUCBCWSBza3U7XG4iLCJtYXJrcyI6W3siYXQiOlsxLDFdLCJmcm9tIjpbNiwxNF0sInBhdGgiOiJuYW1lIn0seyJhdCI6WzEsN10sImZyb20iOls2LDE0XSwicGF0aCI6Im5hbWUifSx7ImF0IjpbMiwxXSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMiw4XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMywxXSwiZnJvbSI6WzEsMV0sInBhdGgiOiJzb3VyY2VzIn0seyJhdCI6WzQsM10sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXSJ9LHsiYXQiOls0LDVdLCJmcm9tIjpbMiwzNl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzQsMTJdLCJmcm9tIjpbMiwzNl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzUsNV0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0uZm9ybWF0In0seyJhdCI6WzUsMTNdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLmZvcm1hdCJ9LHsiYXQiOls2LDVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzYsMTVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzcsNV0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcyJ9LHsiYXQiOls3LDE0XSwiZnJvbSI6WzEsMTRdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzIn0seyJhdCI6WzcsMTVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudmFsdWUifSx7ImF0IjpbNywyMl0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy52YWx1ZSJ9LHsiYXQiOls3LDI5XSwiZnJvbSI6WzEsMjJdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzIn0seyJhdCI6WzcsMzZdLCJmcm9tIjpbMSwyMl0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMifSx7ImF0IjpbNywzN10sImZyb20iOlsxLDI2XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5za3UifSx7ImF0IjpbNyw0Ml0sImZyb20iOlsxLDI2XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5za3UifSx7ImF0IjpbNyw0OF0sImZyb20iOlsxLDQzXSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5xdWFudGl0eSJ9LHsiYXQiOls3LDU4XSwiZnJvbSI6WzEsNDNdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLnF1YW50aXR5In0seyJhdCI6WzcsNjNdLCJmcm9tIjpbMSw1NF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMucHJpY2UifSx7ImF0IjpbNyw3MF0sImZyb20iOlsxLDU0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5wcmljZSJ9LHsiYXQiOls4LDVdLCJmcm9tIjpbMSwyMl0sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMifSx7ImF0IjpbOCwxNF0sImZyb20iOlsxLDIyXSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucyJ9LHsiYXQiOls4LDE1XSwiZnJvbSI6WzEsMjJdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnNrdSJ9LHsiYXQiOls4LDIwXSwiZnJvbSI6WzEsMjZdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnNrdSJ9LHsiYXQiOls4LDI2XSwiZnJvbSI6WzEsMzRdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnF1YW50aXR5In0seyJhdCI6WzgsMzZdLCJmcm9tIjpbMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMucXVhbnRpdHkifSx7ImF0IjpbOCw0MV0sImZyb20iOlsxLDQ4XSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucy5wcmljZSJ9LHsiYXQiOls4LDQ4XSwiZnJvbSI6WzEsNTRdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnByaWNlIn0seyJhdCI6WzksNV0sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXS50aW1lIn0seyJhdCI6WzksMTFdLCJmcm9tIjpbMSwxXSwicGF0aCI6InNvdXJjZXNbMF0udGltZSJ9LHsiYXQiOlsxMCw1XSwiZnJvbSI6WzExLDc5XSwicGF0aCI6InNvdXJjZXNbMF0ud2hlcmUifSx7ImF0IjpbMTAsMTJdLCJmcm9tIjpbMTEsNzldLCJwYXRoIjoic291cmNlc1swXS53aGVyZSIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDc5XX0seyJhdCI6OCwiZnJvbSI6WzExLDc1XX0seyJhdCI6MTEsImZyb20iOlsxMSw3OV19XX0seyJhdCI6WzExLDVdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTEsMTBdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTEsMTFdLCJmcm9tIjpbMTEsMjZdLCJwYXRoIjoic291cmNlc1swXS5rZXlbMF0ifSx7ImF0IjpbMTIsNV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMifSx7ImF0IjpbMTMsN10sImZyb20iOlsxMSwzMV0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtX3ByaWNlIn0seyJhdCI6WzEzLDE4XSwiZnJvbSI6WzExLDMxXSwicGF0aCI6InNvdXJjZXNbMF0uYWdncmVnYXRlcy5zdW1fcHJpY2UiLCJzcGFucyI6W3siYXQiOjAsImZyb20iOlsxMSwzMV19LHsiYXQiOjQsImZyb20iOlsxMSwzNV19LHsiYXQiOjksImZyb20iOlsxMSwzMV19XX0seyJhdCI6WzE0LDddLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoic291cmNlc1swXS5hZ2dyZWdhdGVzLnN1bV9xdWFudGl0eSJ9LHsiYXQiOlsxNCwyMV0sImZyb20iOlsxMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtX3F1YW50aXR5Iiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbMTEsNDNdfSx7ImF0Ijo0LCJmcm9tIjpbMTEsNDddfSx7ImF0IjoxMiwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMTUsN10sImZyb20iOlsxMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuY291bnRfcXVhbnRpdHkifSx7ImF0IjpbMTUsMjNdLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoic291cmNlc1swXS5hZ2dyZWdhdGVzLmNvdW50X3F1YW50aXR5Iiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbMTEsNDNdfSx7ImF0Ijo2LCJmcm9tIjpbMTEsNDddfSx7ImF0IjoxNCwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMTYsMV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cifSx7ImF0IjpbMTYsOV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cifSx7ImF0IjpbMTYsMTBdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoid2luZG93Lmdsb2JhbCJ9LHsiYXQiOlsxNiwxOF0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cuZ2xvYmFsIn0seyJhdCI6WzE2LDI0XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoid2luZG93LmV2ZXJ5In0seyJhdCI6WzE2LDMxXSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoid2luZG93LmV2ZXJ5In0seyJhdCI6WzE3LDFdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoiZGVyaXZlIn0seyJhdCI6WzE4LDNdLCJmcm9tIjpbNiwzM10sInBhdGgiOiJkZXJpdmUucmV2ZW51ZSJ9LHsiYXQiOlsxOCwxMl0sImZyb20iOlsxMSwzMV0sInBhdGgiOiJkZXJpdmUucmV2ZW51ZSIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDMxXX1dfSx7ImF0IjpbMTksM10sImZyb20iOls2LDU3XSwicGF0aCI6ImRlcml2ZS5iYXNrZXQifSx7ImF0IjpbMTksMTFdLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoiZGVyaXZlLmJhc2tldCIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMjAsMV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJzaG93In0seyJhdCI6WzIwLDddLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic2hvdyJ9LHsiYXQiOlsyMCw4XSwiZnJvbSI6WzExLDE5XSwicGF0aCI6InNob3dbMF0ifSx7ImF0IjpbMjAsMTddLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic2hvd1sxXSJ9LHsiYXQiOlsyMSwxXSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0In0seyJhdCI6WzIyLDNdLCJmcm9tIjpbNiwxXSwicGF0aCI6ImVtaXQuZnJvbSJ9LHsiYXQiOlsyMiw5XSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0LmZyb20ifSx7ImF0IjpbMjMsM10sImZyb20iOls2LDFdLCJwYXRoIjoiZW1pdC5zaW5rcyJ9LHsiYXQiOlsyNCw1XSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0LnNpbmtzWzBdIn0seyJhdCI6WzI0LDddLCJmcm9tIjpbNyw0M10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthIn0seyJhdCI6WzI1LDldLCJmcm9tIjpbNyw0M10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLnRvcGljIn0seyJhdCI6WzI1LDE2XSwiZnJvbSI6WzcsNDNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50b3BpYyJ9LHsiYXQiOlsyNiw5XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5mb3JtIn0seyJhdCI6WzI2LDE1XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5mb3JtIn0seyJhdCI6WzI3LDldLCJmcm9tIjpbNiwxNF0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLnRpbWVzIn0seyJhdCI6WzI3LDE2XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50aW1lcyJ9LHsiYXQiOlsyOCw5XSwiZnJvbSI6WzYsODJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5rZXkifSx7ImF0IjpbMjgsMTRdLCJmcm9tIjpbNiw4Ml0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmtleSJ9LHsiYXQiOlsyOCwxNV0sImZyb20iOls2LDgyXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2Eua2V5WzBdIn0seyJhdCI6WzI5LDldLCJmcm9tIjpbNiwxXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucyJ9LHsiYXQiOlszMCwxMV0sImZyb20iOls2LDIxXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy5za3UifSx7ImF0IjpbMzAsMTZdLCJmcm9tIjpbNiwyMV0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuc2t1In0seyJhdCI6WzMxLDExXSwiZnJvbSI6WzYsMzNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zLnJldmVudWUifSx7ImF0IjpbMzEsMjBdLCJmcm9tIjpbNiwzM10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMucmV2ZW51ZSJ9LHsiYXQiOlszMiwxMV0sImZyb20iOls2LDU3XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy5iYXNrZXQifSx7ImF0IjpbMzIsMTldLCJmcm9tIjpbNiw1N10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuYmFza2V0In1dLCJ2ZXJzaW9uIjoiNyJ9
    layout: *flink-layout-5
  - name: hops
    pins: aggregate.count()/1 aggregate.sum/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 large_rows/1 time/2
    file: *hops-file-1
    layout: *hops-layout-1
  - name: inherited
    pins: aggregate.avg/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: &inherited-file-6 |
      name: inherited
      sources:
        - {topic: payments, format: json, time: ts, key: [card], aggregates: {mean: avg(amount)}}
      window: {global: true}
    layout: &inherited-layout-6 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [card:any], values [mean:float]
      cells under "": global 0, lateness 0, [avg] []
      source payments: json, key [$["card"]]
  - name: inherited-v2
    pins: aggregate.count()/1 aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: &inherited-v2-file-6 |
      name: inherited
      sources:
        - {topic: payments, format: json, time: ts, key: [card], aggregates: {total: sum(amount), payments: count()}}
      window: {global: true}
    layout: &inherited-v2-layout-6 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [card:any], values [total:number payments:int]
      cells under "": global 0, lateness 0, [sum count] []
      source payments: json, key [$["card"]]
  - name: large
    pins: columns/1 delivery/1 expression/2 format.json/1 large_rows/1 no_key/1 nulls/2 select/1 syntax.forever/1 time/2 unique/2
    file: *large-file-3
    layout: *large-layout-3
  - name: leaders
    pins: aggregate.sum/1 aggregate.topn/1 columns/1 delivery/1 expression/2 format.json/1 function.index_of/1 function.row/1 large_rows/1 no_key/1 nulls/2 select/1 stages/1 time/2
    file: *leaders-file-3
    layout: *leaders-layout-4
  - name: lengths
    pins: aggregate.count()/1 aggregate.max/2 columns/1 delivery/1 expression/2 format.json/1 large_rows/1 no_key/1 nulls/2 open_windows/1 stages/1 time/2
    file: *lengths-file-3
    layout: *lengths-layout-3
  - name: levels
    pins: aggregate.count()/1 aggregate.max/2 delivery/1 expression/2 format.csv/3 large_rows/1 time/2
    file: *levels-file-1
    layout: *levels-layout-1
  - name: minutes
    pins: aggregate.avg/1 aggregate.count()/1 aggregate.distinct/1 aggregate.min/2 aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2 totals/1
    file: *minutes-file-1
    layout: *minutes-layout-1
  - name: movements
    pins: aggregate.count()/1 aggregate.sum/1 connect/2 delivery/1 envelope/2 expression/2 format.json/1 large_rows/1 notes/1 time/2 window/1 zones/1
    file: *movements-file-2
    layout: *movements-layout-3
  - name: paid
    pins: aggregate.distinct/1 aggregate.sum/1 busy_key/2 columns/1 delivery/1 expression/2 format.json/1 join/1 large_rows/1 late_by_result/1 nulls/2 select/1 stages/1 time/2
    file: *paid-file-3
    layout: *paid-layout-3
  - name: pairs
    pins: aggregate.count()/1 delivery/1 expression/2 format.avro/3 large_rows/1 notes/1 time/2
    file: *pairs-file-2
    layout: *pairs-layout-3
  - name: paused
    pins: aggregate.count()/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *paused-file-3
    layout: *paused-layout-3
  - name: recent
    pins: aggregate.count()/1 columns/1 delivery/1 expression/2 format.json/1 large_rows/1 nulls/2 sink.global/1 syntax.forever/1 time/2 ttl/1
    file: *recent-file-5
    layout: *recent-layout-4
  - name: regional
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 record/1 scope/1 time/2
    file: *regional-file-4
    layout: *regional-layout-4
  - name: replayed
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *replayed-file-3
    layout: *replayed-layout-3
  - name: replayed-v2
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *replayed-v2-file-3
    layout: *replayed-layout-3
  - name: rescaled-v2
    pins: aggregate.sum/1 columns/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 large_rows/1 nulls/2 sink.global/1 sink.kafka.form/2 syntax.parallelism/1 time/2
    file: &rescaled-v2-file-6 |
      name: rescaled
      nulls: sql
      sources:
        - topic: payments
          format: json
          idle_after: 1h
          columns: {id: int, ordered: int, card: int, amount: int}
          time: ts
          out_of_orderness: 5s
          key: [card]
          aggregates:
            total: sum(amount)
      window: {global: true, every: change}
      parallelism: 1
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-rescaled
              form: upsert
              columns:
                card: bigint
                total: bigint
    layout: &rescaled-v2-layout-6 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [card:int], values [total:number]
      cells under "": global 0, lateness 0, [sum] []
      source payments: json, key [$["card"]]
      sink kafka upserts-rescaled: key [card:bigint], columns [card:bigint total:bigint] (inherits keys, upsert) (from every region)
  - name: richest
    pins: aggregate.topn/1 columns/1 connect/2 delivery/1 envelope/2 expression/2 format.json/1 function.row/1 large_rows/1 no_key/1 notes/1 nulls/2 patches/1 record/1 select/1 sink.global/1 sorted_slots/1 stages/1 table/2 time/2
    file: *richest-file-4
    layout: &richest-layout-6 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [id:int row:text], values [tier:text points:int] (named)
      cells under "": global 0, lateness 0, [first] [] (spans)
      stage 1: global 0/0, key [tier:text], values [best:list]
      stage 2: global 0/0, key [row:text], values [tier:text id:int points:int] (named)
      source customers: json, key [$["id"]] (connect, decimals, own times, patches, table)
      sink kafka upserts-richest: rows
  - name: risingwave
    pins: aggregate.sum/1 columns/1 delivery/1 expression/2 fields/1 fixed_epoch/1 format.json/1 function.decimal96/1 function.divide96/1 function.numeric/1 large_rows/1 nulls/2 read_as/1 record/1 show/1 sink.global/1 sink.kafka.form/2 time/2
    file: |
      name: risingwave
      nulls: sql
      sources:
        - topic: payments
          format: json
          mistyped: convert
          read_as: {value: risingwave, types: {card: bigint, amount: decimal}}
          columns: {card: int}
          time: $timestamp
          key: [card]
          aggregates:
            sum: sum(divide96(numeric(amount), 3))
      window: {global: true, every: change}
      derive:
        thirds: decimal96(sum)
      show: [thirds]
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-risingwave
              form: upsert
              times: numbers
              decimals: text
              key: [card]
              columns:
                card: bigint
                thirds: decimal
      # watershed source map 1: 957fa65c eyJmaWxlIjoicmlzaW5nd2F2ZS5zcWwiLCJzcWwiOiJDUkVBVEUgU09VUkNFIHBheW1lbnRzIChjYXJkIEJJR0lOVCwgYW1vdW50IERFQ0lNQUwpIFdJVEggKFxuICBjb25uZWN0b3IgPSAna2Fma2EnLCB0b3BpYyA9ICdwYXltZW50cycsIHNjYW4uc3RhcnR1cC5tb2RlID0gJ2VhcmxpZXN0JywgcHJvcGVydGllcy5ib290c3RyYXAuc2VydmVyID0gJ2thZmthOjkwOTInXG4pIEZPUk1BVCBQTEFJTiBFTkNPREUgSlNPTjtcblxuQ1JFQVRFIE1BVEVSSUFMSVpFRCBWSUVXIHJpc2luZ3dhdmUgQVMgU0VMRUNUIGNhcmQsIHN1bShhbW91bnQgLyAzKSBBUyB0aGlyZHMgRlJPTSBwYXltZW50cyBHUk9VUCBCWSBjYXJkO1xuXG5DUkVBVEUgU0lOSyB0aGlyZHMgRlJPTSByaXNpbmd3YXZlIFdJVEggKFxuICBjb25uZWN0b3IgPSAna2Fma2EnLCB0b3BpYyA9ICd1cHNlcnRzLXJpc2luZ3dhdmUnLCBwcmltYXJ5X2tleSA9ICdjYXJkJywgcHJvcGVydGllcy5ib290c3RyYXAuc2VydmVyID0gJ2thZmthOjkwOTInXG4pIEZPUk1BVCBVUFNFUlQgRU5DT0RFIEpTT047XG4iLCJtYXJrcyI6W3siYXQiOlsxLDFdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJuYW1lIn0seyJhdCI6WzEsN10sImZyb20iOls1LDI2XSwicGF0aCI6Im5hbWUifSx7ImF0IjpbMiwxXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMiw4XSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMywxXSwiZnJvbSI6WzEsMV0sInBhdGgiOiJzb3VyY2VzIn0seyJhdCI6WzQsM10sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXSJ9LHsiYXQiOls0LDVdLCJmcm9tIjpbMiwzMl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzQsMTJdLCJmcm9tIjpbMiwzMl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzUsNV0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0uZm9ybWF0In0seyJhdCI6WzUsMTNdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLmZvcm1hdCJ9LHsiYXQiOls2LDVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzYsMTVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzcsNV0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcyJ9LHsiYXQiOls3LDE0XSwiZnJvbSI6WzEsMTVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzIn0seyJhdCI6WzcsMTVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudmFsdWUifSx7ImF0IjpbNywyMl0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy52YWx1ZSJ9LHsiYXQiOls3LDM0XSwiZnJvbSI6WzEsMjVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzIn0seyJhdCI6WzcsNDFdLCJmcm9tIjpbMSwyNV0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMifSx7ImF0IjpbNyw0Ml0sImZyb20iOlsxLDMwXSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5jYXJkIn0seyJhdCI6WzcsNDhdLCJmcm9tIjpbMSwzMF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMuY2FyZCJ9LHsiYXQiOls3LDU2XSwiZnJvbSI6WzEsNDVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLmFtb3VudCJ9LHsiYXQiOls3LDY0XSwiZnJvbSI6WzEsNDVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLmFtb3VudCJ9LHsiYXQiOls4LDVdLCJmcm9tIjpbMSwyNV0sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMifSx7ImF0IjpbOCwxNF0sImZyb20iOlsxLDI1XSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucyJ9LHsiYXQiOls4LDE1XSwiZnJvbSI6WzEsMjVdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLmNhcmQifSx7ImF0IjpbOCwyMV0sImZyb20iOlsxLDMwXSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucy5jYXJkIn0seyJhdCI6WzksNV0sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXS50aW1lIn0seyJhdCI6WzksMTFdLCJmcm9tIjpbMSwxXSwicGF0aCI6InNvdXJjZXNbMF0udGltZSJ9LHsiYXQiOlsxMCw1XSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTAsMTBdLCJmcm9tIjpbNSw0MF0sInBhdGgiOiJzb3VyY2VzWzBdLmtleSJ9LHsiYXQiOlsxMCwxMV0sImZyb20iOls1LDQ3XSwicGF0aCI6InNvdXJjZXNbMF0ua2V5WzBdIn0seyJhdCI6WzExLDVdLCJmcm9tIjpbNSw0MF0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMifSx7ImF0IjpbMTIsN10sImZyb20iOls1LDUzXSwicGF0aCI6InNvdXJjZXNbMF0uYWdncmVnYXRlcy5zdW0ifSx7ImF0IjpbMTIsMTJdLCJmcm9tIjpbNSw1M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtIiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbNSw1M119LHsiYXQiOjQsImZyb20iOls1LDY0XX0seyJhdCI6MTMsImZyb20iOls1LDU3XX0seyJhdCI6MjgsImZyb20iOls1LDY0XX0seyJhdCI6MzIsImZyb20iOls1LDUzXX1dfSx7ImF0IjpbMTMsMV0sImZyb20iOls1LDQwXSwicGF0aCI6IndpbmRvdyJ9LHsiYXQiOlsxMyw5XSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoid2luZG93In0seyJhdCI6WzEzLDEwXSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoid2luZG93Lmdsb2JhbCJ9LHsiYXQiOlsxMywxOF0sImZyb20iOls1LDQwXSwicGF0aCI6IndpbmRvdy5nbG9iYWwifSx7ImF0IjpbMTMsMjRdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJ3aW5kb3cuZXZlcnkifSx7ImF0IjpbMTMsMzFdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJ3aW5kb3cuZXZlcnkifSx7ImF0IjpbMTQsMV0sImZyb20iOls1LDQwXSwicGF0aCI6ImRlcml2ZSJ9LHsiYXQiOlsxNSwzXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoiZGVyaXZlLnRoaXJkcyJ9LHsiYXQiOlsxNSwxMV0sImZyb20iOls1LDUzXSwicGF0aCI6ImRlcml2ZS50aGlyZHMiLCJzcGFucyI6W3siYXQiOjAsImZyb20iOls1LDUzXX1dfSx7ImF0IjpbMTYsMV0sImZyb20iOls1LDQwXSwicGF0aCI6InNob3cifSx7ImF0IjpbMTYsN10sImZyb20iOls1LDQwXSwicGF0aCI6InNob3cifSx7ImF0IjpbMTYsOF0sImZyb20iOls1LDQwXSwicGF0aCI6InNob3dbMF0ifSx7ImF0IjpbMTcsMV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdCJ9LHsiYXQiOlsxOCwzXSwiZnJvbSI6WzcsMV0sInBhdGgiOiJlbWl0LmZyb20ifSx7ImF0IjpbMTgsOV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5mcm9tIn0seyJhdCI6WzE5LDNdLCJmcm9tIjpbNywxXSwicGF0aCI6ImVtaXQuc2lua3MifSx7ImF0IjpbMjAsNV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5zaW5rc1swXSJ9LHsiYXQiOlsyMCw3XSwiZnJvbSI6WzgsMzJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYSJ9LHsiYXQiOlsyMSw5XSwiZnJvbSI6WzgsMzJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50b3BpYyJ9LHsiYXQiOlsyMSwxNl0sImZyb20iOls4LDMyXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EudG9waWMifSx7ImF0IjpbMjIsOV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZm9ybSJ9LHsiYXQiOlsyMiwxNV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZm9ybSJ9LHsiYXQiOlsyMyw5XSwiZnJvbSI6WzcsMTNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50aW1lcyJ9LHsiYXQiOlsyMywxNl0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EudGltZXMifSx7ImF0IjpbMjQsOV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZGVjaW1hbHMifSx7ImF0IjpbMjQsMTldLCJmcm9tIjpbNywxM10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmRlY2ltYWxzIn0seyJhdCI6WzI1LDldLCJmcm9tIjpbOCw2OF0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmtleSJ9LHsiYXQiOlsyNSwxNF0sImZyb20iOls4LDY4XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2Eua2V5In0seyJhdCI6WzI1LDE1XSwiZnJvbSI6WzgsNjhdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5rZXlbMF0ifSx7ImF0IjpbMjYsOV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zIn0seyJhdCI6WzI3LDExXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zLmNhcmQifSx7ImF0IjpbMjcsMTddLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuY2FyZCJ9LHsiYXQiOlsyOCwxMV0sImZyb20iOls1LDI2XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy50aGlyZHMifSx7ImF0IjpbMjgsMTldLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMudGhpcmRzIn1dLCJ2ZXJzaW9uIjoiNyJ9
    layout: *risingwave-layout-5
  - name: sessions
    pins: aggregate.count()/1 delivery/1 expression/2 format.json/1 large_rows/1 sink.session/1 time/2
    file: *sessions-file-2
    layout: *sessions-layout-2
  - name: settled
    pins: busy_key/2 columns/1 computed_select/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 function.micros/1 function.timestamp/1 function.timestamp_us/1 join/1 large_rows/1 nulls/2 record/1 select/1 sink.kafka.form/2 stages/1 time/2
    file: *settled-file-4
    layout: *settled-layout-5
  - name: sketches
    pins: aggregate.approx_distinct/1 aggregate.avg/1 aggregate.count()/1 aggregate.max/2 aggregate.min/2 aggregate.quantile/2 aggregate.sum/1 aggregate.topk/1 columns/1 delivery/1 expression/2 format.json/1 function.quotient/1 large_rows/1 no_key/1 nulls/2 show/1 time/2
    file: *sketches-file-4
    layout: *sketches-layout-4
  - name: switched
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *switched-file-3
    layout: *switched-layout-3
  - name: switched-v2
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *switched-v2-file-3
    layout: *switched-layout-3
  - name: tiers
    pins: aggregate.approx_distinct/1 aggregate.count()/1 aggregate.max/2 aggregate.sum/1 columns/1 connect/2 delivery/1 envelope/2 expression/2 format.json/1 large_rows/1 notes/1 nulls/2 patches/1 record/1 select/1 sink.global/1 sorted_sketches/1 sorted_slots/1 stages/1 table/2 time/2
    file: *tiers-file-3
    layout: &tiers-layout-6 |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [id:int row:text], values [tier:text credit:decimal points:int] (named)
      cells under "": global 0, lateness 0, [first] [] (spans)
      stage 1: global 0/0, key [tier:text], values [customers:int credit:decimal most:int scores:int]
      source customers: json, key [$["id"]] (connect, decimals, own times, patches, table)
      sink kafka upserts-tiers: rows
  - name: totals
    pins: aggregate.count()/1 aggregate.distinct/1 aggregate.first/1 aggregate.last/1 aggregate.max/2 delivery/1 expression/2 format.json/1 function.upper/1 large_rows/1 time/2
    file: *totals-file-1
    layout: *totals-layout-1
  - name: trend
    pins: aggregate.avg/1 aggregate.last/1 busy_key/2 columns/1 delivery/1 expression/2 format.json/1 function.isnull/1 function.micros/1 function.row/1 function.timestamp_us/1 large_rows/1 nulls/2 over/1 record/1 select/1 sink.global/1 stages/1 syntax.forever/1 time/2
    file: *trend-file-4
    layout: *trend-layout-4
  - name: visits
    pins: aggregate.count()/1 aggregate.distinct/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *visits-file-1
    layout: *visits-layout-1
0.7.0:
  - name: articles
    pins: aggregate.last/1 aggregate.sum/1 delivery/1 explode/2 expression/2 format.json/1 large_rows/1 row_order/1 sink.global/1 time/2
    file: *articles-file-2
    layout: *articles-layout-2
  - name: balances
    pins: aggregate.sum/1 columns/1 consistent/1 delivery/1 expression/2 format.json/1 graph/1 large_rows/1 no_key/1 nulls/2 record/1 select/1 sink.global/1 stages/1 syntax.forever/1 time/2
    file: |
      name: balances
      nulls: sql
      stages:
        entries:
          sources:
            - topic: payments
              format: json
              idle_after: 1h
              columns: {id: int, card: int, amount: int}
              time: $timestamp
              select:
                card: card
                delta: amount
            - topic: payments
              format: json
              idle_after: 1h
              columns: {id: int, card: int, amount: int}
              time: $timestamp
              select:
                card: id % 3
                delta: '-amount'
          window: {global: true}
      sources:
        - stage: entries
          key: [card]
          aggregates:
            balance: sum(delta)
      window: {global: true}
      consistent: true
      retention: forever
      emit:
        sinks:
          - kafka: {topic: upserts-balances}
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [row:text], values [card:int delta:int] (named)
      cells under "": global 0, lateness 0, [first] []
      stage 1: global 0/0, key [card:int], values [balance:number]
      source payments: json, key []
      source payments: json, key []
      sink kafka upserts-balances: rows
  - name: bulk
    pins: columns/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 function.timestamp_us/1 large_rows/1 no_key/1 nulls/2 record/1 select/1 sink.kafka.form/2 source_order/1 stateless/1 time/2
    file: *bulk-file-4
    layout: *bulk-layout-5
  - name: chained
    pins: aggregate.count()/1 aggregate.sum/1 columns/1 connect/2 database_types/1 delivery/1 empty_total/1 envelope/2 expression/2 format.json/1 large_rows/1 no_key/1 notes/1 nulls/2 patches/1 record/1 select/1 sink.global/1 stages/1 table/2 time/2 upsert_revisions/2
    file: *chained-file-5
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [sku:text row:text], values [revenue:decimal] (named)
      cells under "": global 0, lateness 0, [first] [] (spans)
      stage 1: global 0/0, key [], values [skus:int revenue:decimal]
      source upserts-flink: json, key [$["sku"]] (connect, decimals, orders revisions, own times, patches, ranks revisions, table)
  - name: chains
    pins: aggregate.distinct/1 expression/2 fold/2 format.json/1 function.int/1 large_rows/1 time/2
    file: *chains-file-2
    layout: *chains-layout-2
  - name: cities
    pins: aggregate.min/2 aggregate.sum/1 busy_key/2 columns/1 connect/2 database_types/1 delivery/1 envelope/2 expression/2 fixed_epoch/1 format.json/1 function.isnull/1 join/1 large_rows/1 notes/1 nulls/2 patches/1 record/1 select/1 sink.global/1 sink.kafka.form/2 sorted_slots/1 stages/1 syntax.forever/1 table/2 time/2
    file: *cities-file-4
    layout: *cities-layout-6
  - name: costs
    pins: columns/1 computed_select/1 connect/2 database_types/1 delivery/1 envelope/2 event_watermark/1 expression/2 format.json/1 join/1 large_rows/1 notes/1 nulls/2 patches/1 select/1 stages/1 table/2 time/2
    file: *costs-file-3
    layout: *costs-layout-6
  - name: documents
    pins: columns/1 delivery/1 edition/1 expression/2 fields/1 fixed_epoch/1 format.json/1 large_rows/1 no_key/1 nulls/2 record/1 select/1 shards.count/1 shards.first/1 sink.kafka.form/2 source_order/1 stateless/1 syntax.edition/1 time/2
    file: *documents-file-6
    layout: |
      shard 1, retention forever, ttl 0 (autoscales, plain keys)
      stage 0: tumbling 1000/0, key [row:text], values [id:int items:text] (by source, named)
      cells under "": tumbling 1000, lateness 0, [first] []
      source orders: json, key []
      sink kafka appends-documents: key [], columns [id:bigint items:text] (inherits keys, rejects corrections) (from every region)
  - name: edition
    pins: aggregate.count()/1 aggregate.percentile_disc/1 columns/1 delivery/1 edition/1 expression/2 fixed_epoch/1 format.json/1 large_rows/1 nulls/2 shards.count/1 shards.first/1 sink.kafka.form/2 syntax.edition/1 time/2
    file: *edition-file-6
    layout: |
      shard 1, retention forever, ttl 0 (autoscales, plain keys)
      stage 0: tumbling 120000/0, key [sku:text], values [orders:int median:decimal]
      cells under "": tumbling 120000, lateness 0, [count percentile_disc] [0 500000000]
      source orders: json, key [$["sku"]]
      sink kafka upserts-edition: key [window_start:timestamptz sku:text], columns [window_start:timestamptz sku:text orders:bigint median:decimal] (inherits keys, upsert) (from every region)
  - name: fees
    pins: expression/2 format.json/1 function.int/1 large_rows/1 pipe/1 process/1 record/1 time/2
    file: *fees-file-2
    layout: *fees-layout-2
  - name: firsts
    pins: aggregate.argmin/1 columns/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 function.int/1 function.micros/1 function.row/1 function.timestamp_us/1 large_rows/1 no_key/1 nulls/2 record/1 select/1 show/1 sink.global/1 sink.kafka.form/2 stages/1 time/2
    file: *firsts-file-5
    layout: *firsts-layout-5
  - name: flink
    pins: aggregate.count/1 aggregate.sum/1 columns/1 delivery/1 expression/2 fields/1 fixed_epoch/1 format.json/1 function.decimal/2 function.div/1 function.isnull/1 function.try/1 function.within/1 large_rows/1 nulls/2 read_as/1 record/1 show/1 sink.global/1 sink.kafka.form/2 time/2
    file: |
      name: flink
      nulls: sql
      sources:
        - topic: orders
          format: json
          mistyped: convert
          read_as: {value: flink, types: {sku: text, quantity: int, price: decimal}}
          columns: {sku: text, quantity: int, price: 'decimal(8,2)'}
          time: $timestamp
          where: '!isnull(sku)'
          key: [sku]
          aggregates:
            sum_price: sum(price)
            sum_quantity: sum(quantity)
            count_quantity: count(quantity)
      window: {global: true, every: change}
      derive:
        revenue: try(within(sum_price, -decimal("9999999999999999.99", 2), decimal("9999999999999999.99", 2)))
        basket: div(sum_quantity, count_quantity)
      show: [revenue, basket]
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-flink
              form: upsert
              times: sql
              key: [sku]
              columns:
                sku: text not null
                revenue: decimal(18,2)
                basket: int
      # watershed source map 1: 98865a00 eyJmaWxlIjoiZmxpbmsuc3FsIiwic3FsIjoiQ1JFQVRFIFRBQkxFIG9yZGVycyAoc2t1IFNUUklORywgcXVhbnRpdHkgSU5ULCBwcmljZSBERUNJTUFMKDgsIDIpKSBXSVRIIChcbiAgJ2Nvbm5lY3RvcicgPSAna2Fma2EnLCAndG9waWMnID0gJ29yZGVycycsICdmb3JtYXQnID0gJ2pzb24nLCAnanNvbi5pZ25vcmUtcGFyc2UtZXJyb3JzJyA9ICd0cnVlJyxcbiAgJ3NjYW4uc3RhcnR1cC5tb2RlJyA9ICdlYXJsaWVzdC1vZmZzZXQnLCAncHJvcGVydGllcy5ib290c3RyYXAuc2VydmVycycgPSAna2Fma2E6OTA5Midcbik7XG5cbkNSRUFURSBUQUJMRSBmbGluayAoc2t1IFNUUklORywgcmV2ZW51ZSBERUNJTUFMKDE4LCAyKSwgYmFza2V0IElOVCwgUFJJTUFSWSBLRVkgKHNrdSkgTk9UIEVORk9SQ0VEKSBXSVRIIChcbiAgJ2Nvbm5lY3RvcicgPSAndXBzZXJ0LWthZmthJywgJ3RvcGljJyA9ICd1cHNlcnRzLWZsaW5rJywgJ2tleS5mb3JtYXQnID0gJ2pzb24nLCAndmFsdWUuZm9ybWF0JyA9ICdqc29uJyxcbiAgJ3Byb3BlcnRpZXMuYm9vdHN0cmFwLnNlcnZlcnMnID0gJ2thZmthOjkwOTInXG4pO1xuXG5JTlNFUlQgSU5UTyBmbGluayBTRUxFQ1Qgc2t1LCBTVU0ocHJpY2UpLCBBVkcocXVhbnRpdHkpIEZST00gb3JkZXJzIFdIRVJFIHNrdSBJUyBOT1QgTlVMTCBHUk9VUCBCWSBza3U7XG4iLCJtYXJrcyI6W3siYXQiOlsxLDFdLCJmcm9tIjpbNiwxNF0sInBhdGgiOiJuYW1lIn0seyJhdCI6WzEsN10sImZyb20iOls2LDE0XSwicGF0aCI6Im5hbWUifSx7ImF0IjpbMiwxXSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMiw4XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMywxXSwiZnJvbSI6WzEsMV0sInBhdGgiOiJzb3VyY2VzIn0seyJhdCI6WzQsM10sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXSJ9LHsiYXQiOls0LDVdLCJmcm9tIjpbMiwzNl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzQsMTJdLCJmcm9tIjpbMiwzNl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzUsNV0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0uZm9ybWF0In0seyJhdCI6WzUsMTNdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLmZvcm1hdCJ9LHsiYXQiOls2LDVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzYsMTVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzcsNV0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcyJ9LHsiYXQiOls3LDE0XSwiZnJvbSI6WzEsMTRdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzIn0seyJhdCI6WzcsMTVdLCJmcm9tIjpbMSwxNF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudmFsdWUifSx7ImF0IjpbNywyMl0sImZyb20iOlsxLDE0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy52YWx1ZSJ9LHsiYXQiOls3LDI5XSwiZnJvbSI6WzEsMjJdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzIn0seyJhdCI6WzcsMzZdLCJmcm9tIjpbMSwyMl0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMifSx7ImF0IjpbNywzN10sImZyb20iOlsxLDI2XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5za3UifSx7ImF0IjpbNyw0Ml0sImZyb20iOlsxLDI2XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5za3UifSx7ImF0IjpbNyw0OF0sImZyb20iOlsxLDQzXSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5xdWFudGl0eSJ9LHsiYXQiOls3LDU4XSwiZnJvbSI6WzEsNDNdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLnF1YW50aXR5In0seyJhdCI6WzcsNjNdLCJmcm9tIjpbMSw1NF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMucHJpY2UifSx7ImF0IjpbNyw3MF0sImZyb20iOlsxLDU0XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5wcmljZSJ9LHsiYXQiOls4LDVdLCJmcm9tIjpbMSwyMl0sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMifSx7ImF0IjpbOCwxNF0sImZyb20iOlsxLDIyXSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucyJ9LHsiYXQiOls4LDE1XSwiZnJvbSI6WzEsMjJdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnNrdSJ9LHsiYXQiOls4LDIwXSwiZnJvbSI6WzEsMjZdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnNrdSJ9LHsiYXQiOls4LDI2XSwiZnJvbSI6WzEsMzRdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnF1YW50aXR5In0seyJhdCI6WzgsMzZdLCJmcm9tIjpbMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMucXVhbnRpdHkifSx7ImF0IjpbOCw0MV0sImZyb20iOlsxLDQ4XSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucy5wcmljZSJ9LHsiYXQiOls4LDQ4XSwiZnJvbSI6WzEsNTRdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLnByaWNlIn0seyJhdCI6WzksNV0sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXS50aW1lIn0seyJhdCI6WzksMTFdLCJmcm9tIjpbMSwxXSwicGF0aCI6InNvdXJjZXNbMF0udGltZSJ9LHsiYXQiOlsxMCw1XSwiZnJvbSI6WzExLDc5XSwicGF0aCI6InNvdXJjZXNbMF0ud2hlcmUifSx7ImF0IjpbMTAsMTJdLCJmcm9tIjpbMTEsNzldLCJwYXRoIjoic291cmNlc1swXS53aGVyZSIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDc5XX0seyJhdCI6OCwiZnJvbSI6WzExLDc1XX0seyJhdCI6MTEsImZyb20iOlsxMSw3OV19XX0seyJhdCI6WzExLDVdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTEsMTBdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTEsMTFdLCJmcm9tIjpbMTEsMjZdLCJwYXRoIjoic291cmNlc1swXS5rZXlbMF0ifSx7ImF0IjpbMTIsNV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMifSx7ImF0IjpbMTMsN10sImZyb20iOlsxMSwzMV0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtX3ByaWNlIn0seyJhdCI6WzEzLDE4XSwiZnJvbSI6WzExLDMxXSwicGF0aCI6InNvdXJjZXNbMF0uYWdncmVnYXRlcy5zdW1fcHJpY2UiLCJzcGFucyI6W3siYXQiOjAsImZyb20iOlsxMSwzMV19LHsiYXQiOjQsImZyb20iOlsxMSwzNV19LHsiYXQiOjksImZyb20iOlsxMSwzMV19XX0seyJhdCI6WzE0LDddLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoic291cmNlc1swXS5hZ2dyZWdhdGVzLnN1bV9xdWFudGl0eSJ9LHsiYXQiOlsxNCwyMV0sImZyb20iOlsxMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtX3F1YW50aXR5Iiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbMTEsNDNdfSx7ImF0Ijo0LCJmcm9tIjpbMTEsNDddfSx7ImF0IjoxMiwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMTUsN10sImZyb20iOlsxMSw0M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuY291bnRfcXVhbnRpdHkifSx7ImF0IjpbMTUsMjNdLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoic291cmNlc1swXS5hZ2dyZWdhdGVzLmNvdW50X3F1YW50aXR5Iiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbMTEsNDNdfSx7ImF0Ijo2LCJmcm9tIjpbMTEsNDddfSx7ImF0IjoxNCwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMTYsMV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cifSx7ImF0IjpbMTYsOV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cifSx7ImF0IjpbMTYsMTBdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoid2luZG93Lmdsb2JhbCJ9LHsiYXQiOlsxNiwxOF0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJ3aW5kb3cuZ2xvYmFsIn0seyJhdCI6WzE2LDI0XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoid2luZG93LmV2ZXJ5In0seyJhdCI6WzE2LDMxXSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoid2luZG93LmV2ZXJ5In0seyJhdCI6WzE3LDFdLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoiZGVyaXZlIn0seyJhdCI6WzE4LDNdLCJmcm9tIjpbNiwzM10sInBhdGgiOiJkZXJpdmUucmV2ZW51ZSJ9LHsiYXQiOlsxOCwxMl0sImZyb20iOlsxMSwzMV0sInBhdGgiOiJkZXJpdmUucmV2ZW51ZSIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDMxXX1dfSx7ImF0IjpbMTksM10sImZyb20iOls2LDU3XSwicGF0aCI6ImRlcml2ZS5iYXNrZXQifSx7ImF0IjpbMTksMTFdLCJmcm9tIjpbMTEsNDNdLCJwYXRoIjoiZGVyaXZlLmJhc2tldCIsInNwYW5zIjpbeyJhdCI6MCwiZnJvbSI6WzExLDQzXX1dfSx7ImF0IjpbMjAsMV0sImZyb20iOlsxMSwxOV0sInBhdGgiOiJzaG93In0seyJhdCI6WzIwLDddLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic2hvdyJ9LHsiYXQiOlsyMCw4XSwiZnJvbSI6WzExLDE5XSwicGF0aCI6InNob3dbMF0ifSx7ImF0IjpbMjAsMTddLCJmcm9tIjpbMTEsMTldLCJwYXRoIjoic2hvd1sxXSJ9LHsiYXQiOlsyMSwxXSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0In0seyJhdCI6WzIyLDNdLCJmcm9tIjpbNiwxXSwicGF0aCI6ImVtaXQuZnJvbSJ9LHsiYXQiOlsyMiw5XSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0LmZyb20ifSx7ImF0IjpbMjMsM10sImZyb20iOls2LDFdLCJwYXRoIjoiZW1pdC5zaW5rcyJ9LHsiYXQiOlsyNCw1XSwiZnJvbSI6WzYsMV0sInBhdGgiOiJlbWl0LnNpbmtzWzBdIn0seyJhdCI6WzI0LDddLCJmcm9tIjpbNyw0M10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthIn0seyJhdCI6WzI1LDldLCJmcm9tIjpbNyw0M10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLnRvcGljIn0seyJhdCI6WzI1LDE2XSwiZnJvbSI6WzcsNDNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50b3BpYyJ9LHsiYXQiOlsyNiw5XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5mb3JtIn0seyJhdCI6WzI2LDE1XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5mb3JtIn0seyJhdCI6WzI3LDldLCJmcm9tIjpbNiwxNF0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLnRpbWVzIn0seyJhdCI6WzI3LDE2XSwiZnJvbSI6WzYsMTRdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50aW1lcyJ9LHsiYXQiOlsyOCw5XSwiZnJvbSI6WzYsODJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5rZXkifSx7ImF0IjpbMjgsMTRdLCJmcm9tIjpbNiw4Ml0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmtleSJ9LHsiYXQiOlsyOCwxNV0sImZyb20iOls2LDgyXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2Eua2V5WzBdIn0seyJhdCI6WzI5LDldLCJmcm9tIjpbNiwxXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucyJ9LHsiYXQiOlszMCwxMV0sImZyb20iOls2LDIxXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy5za3UifSx7ImF0IjpbMzAsMTZdLCJmcm9tIjpbNiwyMV0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuc2t1In0seyJhdCI6WzMxLDExXSwiZnJvbSI6WzYsMzNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zLnJldmVudWUifSx7ImF0IjpbMzEsMjBdLCJmcm9tIjpbNiwzM10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMucmV2ZW51ZSJ9LHsiYXQiOlszMiwxMV0sImZyb20iOls2LDU3XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy5iYXNrZXQifSx7ImF0IjpbMzIsMTldLCJmcm9tIjpbNiw1N10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuYmFza2V0In1dLCJkaWFsZWN0IjoicmVhZCBhcyBhIEZsaW5rIHNjcmlwdCBiZWNhdXNlIG9mIGxpbmUgMiIsInZlcnNpb24iOiI4In0=
    layout: *flink-layout-5
  - name: hops
    pins: aggregate.count()/1 aggregate.sum/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 large_rows/1 time/2
    file: *hops-file-1
    layout: *hops-layout-1
  - name: inherited
    pins: aggregate.avg/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *inherited-file-6
    layout: *inherited-layout-6
  - name: inherited-v2
    pins: aggregate.count()/1 aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *inherited-v2-file-6
    layout: *inherited-v2-layout-6
  - name: large
    pins: columns/1 delivery/1 expression/2 format.json/1 large_rows/1 no_key/1 nulls/2 select/1 syntax.forever/1 time/2 unique/2
    file: *large-file-3
    layout: *large-layout-3
  - name: leaders
    pins: aggregate.sum/1 aggregate.topn/1 columns/1 delivery/1 expression/2 format.json/1 function.index_of/1 function.row/1 large_rows/1 no_key/1 nulls/2 select/1 stages/1 time/2
    file: *leaders-file-3
    layout: *leaders-layout-4
  - name: lengths
    pins: aggregate.count()/1 aggregate.max/2 columns/1 delivery/1 expression/2 format.json/1 large_rows/1 no_key/1 nulls/2 open_windows/1 stages/1 time/2
    file: *lengths-file-3
    layout: *lengths-layout-3
  - name: levels
    pins: aggregate.count()/1 aggregate.max/2 delivery/1 expression/2 format.csv/3 large_rows/1 time/2
    file: *levels-file-1
    layout: *levels-layout-1
  - name: minutes
    pins: aggregate.avg/1 aggregate.count()/1 aggregate.distinct/1 aggregate.min/2 aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2 totals/1
    file: *minutes-file-1
    layout: *minutes-layout-1
  - name: movements
    pins: aggregate.count()/1 aggregate.sum/1 connect/2 database_types/1 delivery/1 envelope/2 expression/2 format.json/1 large_rows/1 notes/1 time/2 window/1 zones/1
    file: *movements-file-2
    layout: *movements-layout-3
  - name: nearest
    pins: aggregate.argmax/1 busy_key/2 columns/1 delivery/1 expression/2 format.json/1 function.row/1 graph/1 join/1 large_rows/1 nearest_join/1 no_key/1 nulls/2 select/1 show/1 sink.global/1 sorted_inputs/1 stages/1 syntax.forever/1 time/2
    file: |
      name: nearest
      nulls: sql
      stages:
        payments:
          sources:
            - topic: payments
              format: json
              idle_after: 1h
              columns: {id: int, ordered: int, card: int, amount: int}
              time: ts
              out_of_orderness: 5s
          window: {global: true}
          select:
            id: id
            card: card
        ranked:
          sources:
            - topic: orders
              format: json
              idle_after: 1h
              columns: {id: int, customer: int, city: text, sku: text, quantity: int, price: 'decimal(10,2)'}
              time: ts
              out_of_orderness: 5s
              key: [customer, id]
              aggregates:
                best: argmax(row(id), row(true))
          window: {global: true}
          show: []
      sources:
        - as: p
          stage: payments
          key: [card]
        - as: ranked
          stage: ranked
          key: {card: customer}
      join:
        type: inner
        range: {of: ranked.id, to: p.id, nearest: true}
      window: {global: true}
      select:
        id: p.id
        latest_order: ranked.id
      retention: forever
    layout: |
      shards 0 to 1, retention forever, ttl 0 (plain keys)
      stage 0: global 0/0, key [row:text], values [id:int card:int] (named)
      cells under "\x050\x00\x01": global 0, lateness 0, [first] []
      stage 1: global 0/0, key [customer:int id:int], values []
      cells under "\x051\x00\x01": global 0, lateness 0, [argmax] []
      stage 2: global 0/0, key [card:int row:text], values [id:int latest_order:int] (grouped, named)
      stage 3: global 0/0, key [card:int row:text], values [id:int latest_order:int] (named)
      source payments: json, key []
      source orders: json, key [$["customer"] $["id"]]
  - name: paid
    pins: aggregate.distinct/1 aggregate.sum/1 busy_key/2 columns/1 delivery/1 expression/2 format.json/1 join/1 large_rows/1 late_by_result/1 nulls/2 select/1 stages/1 time/2
    file: *paid-file-3
    layout: *paid-layout-3
  - name: pairs
    pins: aggregate.count()/1 database_types/1 delivery/1 expression/2 format.avro/3 large_rows/1 notes/1 time/2
    file: *pairs-file-2
    layout: *pairs-layout-3
  - name: paused
    pins: aggregate.count()/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *paused-file-3
    layout: *paused-layout-3
  - name: recent
    pins: aggregate.count()/1 columns/1 delivery/1 expression/2 format.json/1 large_rows/1 nulls/2 sink.global/1 syntax.forever/1 time/2 ttl/1
    file: *recent-file-5
    layout: *recent-layout-4
  - name: regional
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 record/1 scope/1 time/2
    file: *regional-file-4
    layout: *regional-layout-4
  - name: replayed
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *replayed-file-3
    layout: *replayed-layout-3
  - name: replayed-v2
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *replayed-v2-file-3
    layout: *replayed-layout-3
  - name: rescaled-v2
    pins: aggregate.sum/1 columns/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 large_rows/1 nulls/2 sink.global/1 sink.kafka.form/2 syntax.parallelism/1 time/2
    file: *rescaled-v2-file-6
    layout: *rescaled-v2-layout-6
  - name: richest
    pins: aggregate.topn/1 columns/1 connect/2 database_types/1 delivery/1 envelope/2 expression/2 format.json/1 function.row/1 large_rows/1 no_key/1 notes/1 nulls/2 patches/1 record/1 select/1 sink.global/1 sorted_slots/1 stages/1 table/2 time/2
    file: *richest-file-4
    layout: *richest-layout-6
  - name: risingwave
    pins: aggregate.sum/1 columns/1 delivery/1 expression/2 fields/1 fixed_epoch/1 format.json/1 function.decimal96/1 function.divide96/1 function.numeric/1 large_rows/1 nulls/2 read_as/1 record/1 show/1 sink.global/1 sink.kafka.form/2 time/2
    file: |
      name: risingwave
      nulls: sql
      sources:
        - topic: payments
          format: json
          mistyped: convert
          read_as: {value: risingwave, types: {card: bigint, amount: decimal}}
          columns: {card: int}
          time: $timestamp
          key: [card]
          aggregates:
            sum: sum(divide96(numeric(amount), 3))
      window: {global: true, every: change}
      derive:
        thirds: decimal96(sum)
      show: [thirds]
      emit:
        from: every-region
        sinks:
          - kafka:
              topic: upserts-risingwave
              form: upsert
              times: numbers
              decimals: text
              key: [card]
              columns:
                card: bigint
                thirds: decimal
      # watershed source map 1: 957fa65c eyJmaWxlIjoicmlzaW5nd2F2ZS5zcWwiLCJzcWwiOiJDUkVBVEUgU09VUkNFIHBheW1lbnRzIChjYXJkIEJJR0lOVCwgYW1vdW50IERFQ0lNQUwpIFdJVEggKFxuICBjb25uZWN0b3IgPSAna2Fma2EnLCB0b3BpYyA9ICdwYXltZW50cycsIHNjYW4uc3RhcnR1cC5tb2RlID0gJ2VhcmxpZXN0JywgcHJvcGVydGllcy5ib290c3RyYXAuc2VydmVyID0gJ2thZmthOjkwOTInXG4pIEZPUk1BVCBQTEFJTiBFTkNPREUgSlNPTjtcblxuQ1JFQVRFIE1BVEVSSUFMSVpFRCBWSUVXIHJpc2luZ3dhdmUgQVMgU0VMRUNUIGNhcmQsIHN1bShhbW91bnQgLyAzKSBBUyB0aGlyZHMgRlJPTSBwYXltZW50cyBHUk9VUCBCWSBjYXJkO1xuXG5DUkVBVEUgU0lOSyB0aGlyZHMgRlJPTSByaXNpbmd3YXZlIFdJVEggKFxuICBjb25uZWN0b3IgPSAna2Fma2EnLCB0b3BpYyA9ICd1cHNlcnRzLXJpc2luZ3dhdmUnLCBwcmltYXJ5X2tleSA9ICdjYXJkJywgcHJvcGVydGllcy5ib290c3RyYXAuc2VydmVyID0gJ2thZmthOjkwOTInXG4pIEZPUk1BVCBVUFNFUlQgRU5DT0RFIEpTT047XG4iLCJtYXJrcyI6W3siYXQiOlsxLDFdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJuYW1lIn0seyJhdCI6WzEsN10sImZyb20iOls1LDI2XSwicGF0aCI6Im5hbWUifSx7ImF0IjpbMiwxXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMiw4XSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoibnVsbHMifSx7ImF0IjpbMywxXSwiZnJvbSI6WzEsMV0sInBhdGgiOiJzb3VyY2VzIn0seyJhdCI6WzQsM10sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXSJ9LHsiYXQiOls0LDVdLCJmcm9tIjpbMiwzMl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzQsMTJdLCJmcm9tIjpbMiwzMl0sInBhdGgiOiJzb3VyY2VzWzBdLnRvcGljIn0seyJhdCI6WzUsNV0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0uZm9ybWF0In0seyJhdCI6WzUsMTNdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLmZvcm1hdCJ9LHsiYXQiOls2LDVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzYsMTVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLm1pc3R5cGVkIn0seyJhdCI6WzcsNV0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcyJ9LHsiYXQiOls3LDE0XSwiZnJvbSI6WzEsMTVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzIn0seyJhdCI6WzcsMTVdLCJmcm9tIjpbMSwxNV0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudmFsdWUifSx7ImF0IjpbNywyMl0sImZyb20iOlsxLDE1XSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy52YWx1ZSJ9LHsiYXQiOls3LDM0XSwiZnJvbSI6WzEsMjVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzIn0seyJhdCI6WzcsNDFdLCJmcm9tIjpbMSwyNV0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMifSx7ImF0IjpbNyw0Ml0sImZyb20iOlsxLDMwXSwicGF0aCI6InNvdXJjZXNbMF0ucmVhZF9hcy50eXBlcy5jYXJkIn0seyJhdCI6WzcsNDhdLCJmcm9tIjpbMSwzMF0sInBhdGgiOiJzb3VyY2VzWzBdLnJlYWRfYXMudHlwZXMuY2FyZCJ9LHsiYXQiOls3LDU2XSwiZnJvbSI6WzEsNDVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLmFtb3VudCJ9LHsiYXQiOls3LDY0XSwiZnJvbSI6WzEsNDVdLCJwYXRoIjoic291cmNlc1swXS5yZWFkX2FzLnR5cGVzLmFtb3VudCJ9LHsiYXQiOls4LDVdLCJmcm9tIjpbMSwyNV0sInBhdGgiOiJzb3VyY2VzWzBdLmNvbHVtbnMifSx7ImF0IjpbOCwxNF0sImZyb20iOlsxLDI1XSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucyJ9LHsiYXQiOls4LDE1XSwiZnJvbSI6WzEsMjVdLCJwYXRoIjoic291cmNlc1swXS5jb2x1bW5zLmNhcmQifSx7ImF0IjpbOCwyMV0sImZyb20iOlsxLDMwXSwicGF0aCI6InNvdXJjZXNbMF0uY29sdW1ucy5jYXJkIn0seyJhdCI6WzksNV0sImZyb20iOlsxLDFdLCJwYXRoIjoic291cmNlc1swXS50aW1lIn0seyJhdCI6WzksMTFdLCJmcm9tIjpbMSwxXSwicGF0aCI6InNvdXJjZXNbMF0udGltZSJ9LHsiYXQiOlsxMCw1XSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoic291cmNlc1swXS5rZXkifSx7ImF0IjpbMTAsMTBdLCJmcm9tIjpbNSw0MF0sInBhdGgiOiJzb3VyY2VzWzBdLmtleSJ9LHsiYXQiOlsxMCwxMV0sImZyb20iOls1LDQ3XSwicGF0aCI6InNvdXJjZXNbMF0ua2V5WzBdIn0seyJhdCI6WzExLDVdLCJmcm9tIjpbNSw0MF0sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMifSx7ImF0IjpbMTIsN10sImZyb20iOls1LDUzXSwicGF0aCI6InNvdXJjZXNbMF0uYWdncmVnYXRlcy5zdW0ifSx7ImF0IjpbMTIsMTJdLCJmcm9tIjpbNSw1M10sInBhdGgiOiJzb3VyY2VzWzBdLmFnZ3JlZ2F0ZXMuc3VtIiwic3BhbnMiOlt7ImF0IjowLCJmcm9tIjpbNSw1M119LHsiYXQiOjQsImZyb20iOls1LDY0XX0seyJhdCI6MTMsImZyb20iOls1LDU3XX0seyJhdCI6MjgsImZyb20iOls1LDY0XX0seyJhdCI6MzIsImZyb20iOls1LDUzXX1dfSx7ImF0IjpbMTMsMV0sImZyb20iOls1LDQwXSwicGF0aCI6IndpbmRvdyJ9LHsiYXQiOlsxMyw5XSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoid2luZG93In0seyJhdCI6WzEzLDEwXSwiZnJvbSI6WzUsNDBdLCJwYXRoIjoid2luZG93Lmdsb2JhbCJ9LHsiYXQiOlsxMywxOF0sImZyb20iOls1LDQwXSwicGF0aCI6IndpbmRvdy5nbG9iYWwifSx7ImF0IjpbMTMsMjRdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJ3aW5kb3cuZXZlcnkifSx7ImF0IjpbMTMsMzFdLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJ3aW5kb3cuZXZlcnkifSx7ImF0IjpbMTQsMV0sImZyb20iOls1LDQwXSwicGF0aCI6ImRlcml2ZSJ9LHsiYXQiOlsxNSwzXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoiZGVyaXZlLnRoaXJkcyJ9LHsiYXQiOlsxNSwxMV0sImZyb20iOls1LDUzXSwicGF0aCI6ImRlcml2ZS50aGlyZHMiLCJzcGFucyI6W3siYXQiOjAsImZyb20iOls1LDUzXX1dfSx7ImF0IjpbMTYsMV0sImZyb20iOls1LDQwXSwicGF0aCI6InNob3cifSx7ImF0IjpbMTYsN10sImZyb20iOls1LDQwXSwicGF0aCI6InNob3cifSx7ImF0IjpbMTYsOF0sImZyb20iOls1LDQwXSwicGF0aCI6InNob3dbMF0ifSx7ImF0IjpbMTcsMV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdCJ9LHsiYXQiOlsxOCwzXSwiZnJvbSI6WzcsMV0sInBhdGgiOiJlbWl0LmZyb20ifSx7ImF0IjpbMTgsOV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5mcm9tIn0seyJhdCI6WzE5LDNdLCJmcm9tIjpbNywxXSwicGF0aCI6ImVtaXQuc2lua3MifSx7ImF0IjpbMjAsNV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5zaW5rc1swXSJ9LHsiYXQiOlsyMCw3XSwiZnJvbSI6WzgsMzJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYSJ9LHsiYXQiOlsyMSw5XSwiZnJvbSI6WzgsMzJdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50b3BpYyJ9LHsiYXQiOlsyMSwxNl0sImZyb20iOls4LDMyXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EudG9waWMifSx7ImF0IjpbMjIsOV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZm9ybSJ9LHsiYXQiOlsyMiwxNV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZm9ybSJ9LHsiYXQiOlsyMyw5XSwiZnJvbSI6WzcsMTNdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS50aW1lcyJ9LHsiYXQiOlsyMywxNl0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EudGltZXMifSx7ImF0IjpbMjQsOV0sImZyb20iOls3LDEzXSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuZGVjaW1hbHMifSx7ImF0IjpbMjQsMTldLCJmcm9tIjpbNywxM10sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmRlY2ltYWxzIn0seyJhdCI6WzI1LDldLCJmcm9tIjpbOCw2OF0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmtleSJ9LHsiYXQiOlsyNSwxNF0sImZyb20iOls4LDY4XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2Eua2V5In0seyJhdCI6WzI1LDE1XSwiZnJvbSI6WzgsNjhdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5rZXlbMF0ifSx7ImF0IjpbMjYsOV0sImZyb20iOls3LDFdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zIn0seyJhdCI6WzI3LDExXSwiZnJvbSI6WzUsMjZdLCJwYXRoIjoiZW1pdC5zaW5rc1swXS5rYWZrYS5jb2x1bW5zLmNhcmQifSx7ImF0IjpbMjcsMTddLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMuY2FyZCJ9LHsiYXQiOlsyOCwxMV0sImZyb20iOls1LDI2XSwicGF0aCI6ImVtaXQuc2lua3NbMF0ua2Fma2EuY29sdW1ucy50aGlyZHMifSx7ImF0IjpbMjgsMTldLCJmcm9tIjpbNSwyNl0sInBhdGgiOiJlbWl0LnNpbmtzWzBdLmthZmthLmNvbHVtbnMudGhpcmRzIn1dLCJkaWFsZWN0IjoicmVhZCBhcyBhIFJpc2luZ1dhdmUgc2NyaXB0IGJlY2F1c2Ugb2YgbGluZSAyIiwidmVyc2lvbiI6IjgifQ==
    layout: *risingwave-layout-5
  - name: sessions
    pins: aggregate.count()/1 delivery/1 expression/2 format.json/1 large_rows/1 sink.session/1 time/2
    file: *sessions-file-2
    layout: *sessions-layout-2
  - name: settled
    pins: busy_key/2 columns/1 computed_select/1 delivery/1 expression/2 fixed_epoch/1 format.json/1 function.micros/1 function.timestamp/1 function.timestamp_us/1 join/1 large_rows/1 nulls/2 record/1 select/1 sink.kafka.form/2 stages/1 time/2
    file: *settled-file-4
    layout: *settled-layout-5
  - name: sketches
    pins: aggregate.approx_distinct/1 aggregate.avg/1 aggregate.count()/1 aggregate.max/2 aggregate.min/2 aggregate.quantile/2 aggregate.sum/1 aggregate.topk/1 columns/1 delivery/1 expression/2 format.json/1 function.quotient/1 large_rows/1 no_key/1 nulls/2 show/1 time/2
    file: *sketches-file-4
    layout: *sketches-layout-4
  - name: switched
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *switched-file-3
    layout: *switched-layout-3
  - name: switched-v2
    pins: aggregate.sum/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *switched-v2-file-3
    layout: *switched-layout-3
  - name: tiers
    pins: aggregate.approx_distinct/1 aggregate.count()/1 aggregate.max/2 aggregate.sum/1 columns/1 connect/2 database_types/1 delivery/1 envelope/2 expression/2 format.json/1 large_rows/1 notes/1 nulls/2 patches/1 record/1 select/1 sink.global/1 sorted_sketches/1 sorted_slots/1 stages/1 table/2 time/2
    file: *tiers-file-3
    layout: *tiers-layout-6
  - name: totals
    pins: aggregate.count()/1 aggregate.distinct/1 aggregate.first/1 aggregate.last/1 aggregate.max/2 delivery/1 expression/2 format.json/1 function.upper/1 large_rows/1 time/2
    file: *totals-file-1
    layout: *totals-layout-1
  - name: trend
    pins: aggregate.avg/1 aggregate.last/1 busy_key/2 columns/1 delivery/1 expression/2 format.json/1 function.isnull/1 function.micros/1 function.row/1 function.timestamp_us/1 large_rows/1 nulls/2 over/1 record/1 select/1 sink.global/1 stages/1 syntax.forever/1 time/2
    file: *trend-file-4
    layout: *trend-layout-4
  - name: visits
    pins: aggregate.count()/1 aggregate.distinct/1 delivery/1 expression/2 format.json/1 large_rows/1 time/2
    file: *visits-file-1
    layout: *visits-layout-1
