name: cards
sources:
  - topic: payments
    format: json
    time: {field: ts}
    out_of_orderness: 2s
    key: [card]
    takes: {amount: float, country: text}
fold:
  call: cards.watch
  version: 1
  gives: {alert: text, spent: float}
emit:
  sinks:
    - kafka: {topic: card-alerts}
