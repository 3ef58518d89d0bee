name: scores
from: {topic: payments, format: json}
process:
  call: risk.score
  version: 1
  takes: {$id: text, card: text, amount: float}
  gives: {score: float}
keep: [ts, card, amount]
to: {topic: payments-scored}
side_outputs: {invalid: {topic: payments-unscored}}
