import watershed.processor.Processor;

public class Zones {
  record Ride(double lat, double lon, double fare) {}

  record Zone(String zone, double net) {}

  static Zone zone(Ride ride) {
    if (ride.fare() <= 0) return null; // the record is filtered
    String zone = (long) Math.floor(ride.lat() * 10) + ":" + (long) Math.floor(ride.lon() * 10);
    return new Zone(zone, Math.floor(ride.fare() * 90) / 100);
  }

  public static void main(String[] args) {
    Processor.serve("zones", Processor.map("zone", 1, Ride.class, Zone.class, Zones::zone));
  }
}
