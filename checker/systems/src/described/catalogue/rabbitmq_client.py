"""The client of RabbitMQ's quorum queues, with publisher confirms and manual acknowledgements."""

import json
import os
import sys
from typing import Any

import pika


class Queues:
    def __init__(self) -> None:
        credentials = pika.PlainCredentials("checker", "checker")
        parameters = pika.ConnectionParameters(os.environ["NODE"], credentials=credentials, heartbeat=0)
        self.channel = pika.BlockingConnection(parameters).channel()
        self.channel.confirm_delivery()
        self.declared: set[str] = set()

    def declare(self, queue: str) -> None:
        if queue not in self.declared:
            self.channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum"})
            self.declared.add(queue)

    def take(self, queue: str) -> str | None:
        delivery, _, body = self.channel.basic_get(queue)
        if delivery is None:
            return None
        self.channel.basic_ack(delivery.delivery_tag)
        return str(body, "utf-8", "replace")

    def perform(self, f: str, queue: str, element: Any) -> Any:
        if f == "enqueue":
            self.channel.basic_publish("", queue, element.encode(), pika.BasicProperties(delivery_mode=2), mandatory=True)
            return element
        if f == "drain":
            return list(iter(lambda: self.take(queue), None))
        return self.take(queue)


def main() -> None:
    queues = None
    for line in sys.stdin:
        request, outcome = json.loads(line), "fail"
        queue, element = request["value"]
        try:
            queues = queues or Queues()
            queues.declare(queue)
            outcome = "info"
            request.update(type="ok", value=[queue, queues.perform(request["f"], queue, element)])
        except (pika.exceptions.AMQPError, OSError) as error:
            request.update(type=outcome, error=repr(error))
            queues = None
        print(json.dumps(request), flush=True)


main()
