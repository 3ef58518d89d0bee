# How the balance of each branch has moved, from the changes that Debezium reads from a table of accounts.
# It needs the old row in each change, and accounts that never change their branch: see docs/guides/formats.md.
name: balances
sources:
  - topic: bank.public.accounts
    format: json
    envelope: debezium-with-deletes
    time: {field: $envelope.source.ts_ms, unit: ms}
    key: [branch]
    aggregates:
      changes: count()
      moved: 'sum(($envelope.after.balance ?? 0) - ($envelope.before.balance ?? 0))'
window: {tumbling: 1d}
