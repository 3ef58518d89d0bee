"""Managing jobs and tables. The answers are the API's own messages."""

import os

from grpc import StatusCode

from .errors import Error
from .nodes import Nodes, Try
from .pb import job_pb2, lifecycle_pb2, table_pb2

MAX_FILE = 1 << 20
CHANGE_TIMEOUT = 60.0  # seconds for a change, which waits for every region

type File = str | os.PathLike[str]


def read(file: File, text: str | bytes | None) -> bytes:
    """Returns the text if there is one, and else the file's."""
    if text is not None:
        return text.encode() if isinstance(text, str) else text
    with open(file, "rb") as opened:
        return opened.read(MAX_FILE + 1)  # the node refuses one that is longer


class Jobs:
    """The jobs of a deployment. Where a method takes a file, text may stand for its contents.

    A file whose name ends in .sql is SQL. If it has several jobs, the answer's results has an answer for each.
    """

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes

    def list(self, *, generations: bool = False) -> list[job_pb2.Job]:
        """Returns all jobs by name; with generations also those that do not serve, such as a replay."""
        jobs: list[job_pb2.Job] = []
        while True:
            request = job_pb2.ListJobsRequest(after=jobs[-1].name if jobs else "", generations=generations)
            page = self._nodes.ask("JobService/List", request, job_pb2.ListJobsResponse)
            jobs += page.jobs
            if not page.more or not page.jobs or page.jobs[-1].name <= request.after:
                return jobs

    def show(self, name: str, *, points: bool = False) -> job_pb2.ShowJobResponse:
        """Returns a job, and the answering region's shards; with points also how far each has read each source."""

        def pages_of(node: Try) -> job_pb2.ShowJobResponse:  # all from one node, so that they describe one region
            request = job_pb2.ShowJobRequest(name=name, omit_points=not points, from_shard=0)
            whole = page = node.ask("JobService/Show", request, job_pb2.ShowJobResponse)
            while page.next_shard > request.from_shard:
                request.from_shard = page.next_shard
                page = node.ask("JobService/Show", request, job_pb2.ShowJobResponse)
                if page.HasField("job") or any(shard.generation != whole.job.generation for shard in page.shards[:1]):
                    raise Error(f"job {name} was replaced during the call", StatusCode.UNAVAILABLE)
                whole.shards.extend(page.shards)
            whole.next_shard = 0
            return whole

        return self._nodes.search(pages_of)

    def validate(self, file: File, text: str | bytes | None = None) -> job_pb2.ValidateJobResponse:
        """Checks a job file, and starts nothing. Its mistakes are the answer's problems."""
        request = job_pb2.ValidateJobRequest(file_name=os.fspath(file), file=read(file, text))
        return self._nodes.ask("JobService/Validate", request, job_pb2.ValidateJobResponse)

    def apply(
        self, file: File, text: str | bytes | None = None, *, timeout: float = CHANGE_TIMEOUT
    ) -> job_pb2.ApplyJobResponse:
        """Starts a job, or changes what a running one may change. Returns when every reachable region runs it."""
        request = job_pb2.ApplyJobRequest(file_name=os.fspath(file), file=read(file, text))
        return self._nodes.ask("JobService/Apply", request, job_pb2.ApplyJobResponse, timeout)

    def delete(self, name: str, *, timeout: float = CHANGE_TIMEOUT) -> job_pb2.DeleteJobResponse:
        """Ends a job, and drops its state in every region."""
        request = job_pb2.DeleteJobRequest(name=name)
        return self._nodes.ask("JobService/Delete", request, job_pb2.DeleteJobResponse, timeout)

    def pause(self, name: str, *, timeout: float = CHANGE_TIMEOUT) -> lifecycle_pb2.SetRateResponse:
        """Stops reading a job's topics in every region."""
        return self.resume(name, rate=0, timeout=timeout)

    def resume(
        self, name: str, *, rate: int | None = None, timeout: float = CHANGE_TIMEOUT
    ) -> lifecycle_pb2.SetRateResponse:
        """Continues a job, at no more than rate records a second in each region if that is given."""
        request = lifecycle_pb2.SetRateRequest(name=name, rate=rate)
        return self._nodes.ask("LifecycleService/SetRate", request, lifecycle_pb2.SetRateResponse, timeout)


class Tables:
    """The tables of a deployment. Where a method takes a file, text may stand for its contents."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes

    def list(self) -> list[table_pb2.Table]:
        """Returns all tables by name."""
        request = table_pb2.ListTablesRequest()
        return [*self._nodes.ask("TableService/List", request, table_pb2.ListTablesResponse).tables]

    def apply(
        self, file: File, text: str | bytes | None = None, *, timeout: float = CHANGE_TIMEOUT
    ) -> table_pb2.ApplyTableResponse:
        """Creates a table. Returns when every reachable region has it."""
        request = table_pb2.ApplyTableRequest(file_name=os.fspath(file), file=read(file, text))
        return self._nodes.ask("TableService/Apply", request, table_pb2.ApplyTableResponse, timeout)

    def drop(self, name: str, *, timeout: float = CHANGE_TIMEOUT) -> table_pb2.DropTableResponse:
        """Drops a table with all its values in every region."""
        request = table_pb2.DropTableRequest(name=name)
        return self._nodes.ask("TableService/Drop", request, table_pb2.DropTableResponse, timeout)
