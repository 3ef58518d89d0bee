"""Functions in Python that Watershed calls: decorate one with `@processor(version=1)`, and a job can name it."""

import sys

if sys.version_info < (3, 15):  # noqa: UP036 - where it was copied instead of installed; every Python 3 can read this
    sys.exit("watershed_processor needs Python 3.15 or newer; %s is %s" % (sys.executable, sys.version.split()[0]))  # noqa: UP031

from watershed_processor.errors import Invalid, Unavailable
from watershed_processor.folding import Event, Out, fold
from watershed_processor.function import processor

__all__ = ["Event", "Invalid", "Out", "Unavailable", "fold", "processor"]
