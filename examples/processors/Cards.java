import watershed.processor.Event;
import watershed.processor.Out;
import watershed.processor.Processor;

/** Raises an alert when a card is used abroad, and says what it spent after a quiet hour. */
public class Cards {
  record Payment(double amount, String country) {}

  record Alert(String alert, double spent) {}

  static class Card {
    String home;
    double spent;
  }

  static void watch(Card card, Event<Payment> event, Out<Alert> out) {
    Payment payment = event.record();
    if (payment == null) { // the timer has come
      out.give(new Alert("quiet", card.spent));
      out.forget();
      return;
    }
    if (card.home == null) card.home = payment.country();
    card.spent += payment.amount();
    if (!payment.country().equals(card.home)) out.give(new Alert("abroad", payment.amount()));
    out.timer("quiet", event.time() + 3_600_000);
  }

  public static void main(String[] args) {
    Processor.serve(
        "cards", Processor.fold("watch", 1, Card.class, Payment.class, Alert.class, Cards::watch));
  }
}
