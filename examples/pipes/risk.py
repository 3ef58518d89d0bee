"""A function for a pipe: it may answer otherwise each time that it is asked."""

import random
from typing import NamedTuple

from watershed_processor import processor


class Risk(NamedTuple):
    score: float


@processor(version=1)
def score(id: str, card: str, amount: float) -> Risk:
    # Ask your model or service here, and give it id as the idempotency key.
    return Risk(round(min(1.0, amount / 1000) * random.random(), 3))
