/** Raises an alert when a card is used abroad, and says what it spent when it has been quiet for an hour. */
import { float, fold, text } from "watershed-processor";

export const watch = fold(
  { name: "watch", version: 1, takes: { amount: float, country: text }, gives: { alert: text, spent: float } },
  (state: { home?: string; spent?: number }, { record: payment, time }, out) => {
    if (payment === null) {
      out.give({ alert: "quiet", spent: state.spent ?? 0 });
      out.forget();
      return;
    }
    state.home ??= payment.country;
    state.spent = (state.spent ?? 0) + payment.amount;
    if (payment.country !== state.home) out.give({ alert: "abroad", spent: payment.amount });
    out.timer("quiet", time + 3_600_000);
  },
);
