"""Prints a number of records with librdkafka, and commits. Arguments: brokers, group, auto.offset.reset, number, topics."""
import sys

from confluent_kafka import Consumer

brokers, group, reset, number, *topics = sys.argv[1:]
# With automatic storing, close() may commit a prefetched transaction marker, and so skip the unread records before it.
consumer = Consumer({"bootstrap.servers": brokers, "group.id": group, "auto.offset.reset": reset, "enable.auto.offset.store": False})
consumer.subscribe(topics)
for _ in range(int(number)):
    record = consumer.poll(20)
    if record is None:
        break
    if record.error():
        sys.exit(str(record.error()))
    print((record.key() or b"null").decode(), (record.value() or b"null").decode(), sep="\t")
    consumer.store_offsets(record)
consumer.close()
