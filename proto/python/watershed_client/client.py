"""The client of a deployment."""

import os
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from typing import Literal

from .access import Folder
from .errors import Error
from .nodes import Nodes
from .pb import state_pb2 as pb
from .reads import Rows, Watch
from .registry import Jobs, Tables
from .session import Session
from .table import Table
from .values import KeyPart, encode, ms_of
from .writer import Writer

CONSISTENCIES = {"linearizable": pb.CONSISTENCY_LINEARIZABLE, "local": pb.CONSISTENCY_LOCAL}


class Client:
    """Calls a deployment. It connects when it is first used, and threads may share it.

    Args:
        endpoints: gRPC addresses of nodes as HOST:PORT, in a list or separated by commas. They are tried in turn.
            Default: $WATERSHED_ENDPOINT.
        access: a folder with ca.crt, and either token or tls.crt and tls.key; "" for plain text.
            Default: $WATERSHED_ACCESS.
        timeout: the seconds for which a call keeps trying. For a query or a watch it bounds only the beginning.
        session: makes sure that no query shows less than an earlier one did.
        region: whose rows are read of regional jobs. Endpoints of other regions still serve all other calls.
            Default: $WATERSHED_REGION.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        access: str | os.PathLike[str] | None = None,
        timeout: float = 10,
        session: Session | None = None,
        region: str | None = None,
    ) -> None:
        if endpoints is None:
            endpoints = os.environ.get("WATERSHED_ENDPOINT", "")
        if isinstance(endpoints, str):
            endpoints = endpoints.replace(",", " ").split()
        if not endpoints:
            raise ValueError("no endpoint: give the client HOST:PORT of a node, or set WATERSHED_ENDPOINT")
        if not 0 < timeout < float("inf"):
            raise ValueError(f"timeout is {timeout}; want a number of seconds above 0")
        if access is None:
            access = os.environ.get("WATERSHED_ACCESS", "")
        self._nodes = Nodes(endpoints, Folder(access) if access else None, timeout)
        self._writer = Writer(self._nodes)
        self._session = session
        self._region = os.environ.get("WATERSHED_REGION", "") if region is None else region
        self.jobs = Jobs(self._nodes)
        self.tables = Tables(self._nodes)

    def query(
        self,
        job: str,
        *,
        key: Mapping[str, KeyPart] | None = None,
        since: datetime | None = None,
        until: datetime | None = None,
        closed: bool = False,
        top: int = 0,
        by: str = "",
        stage: str = "",
        consistency: Literal["linearizable", "local"] = "linearizable",
        complete_to: datetime | None = None,
        regions: Sequence[str] = (),
        region: str = "",
        timeout: float | None = None,
    ) -> Rows:
        """Returns the rows of a job, ordered by window end, window start and key.

        Args:
            key: only rows whose key has these parts. A str also matches the number, boolean or null that it spells.
            since: only windows that start at this time or later.
            until: only windows that start before this time.
            closed: only windows that the watermark has passed.
            top: only this many rows of each window, those with the greatest value of `by`.
            stage: the rows of this stage instead of the job's.
            consistency: "local" is answered by any replica, and may be slightly old.
            complete_to: wait until the rows hold every record before this event time, or raise Incomplete.
            regions: those whose records complete_to waits for. Default: all.
            region: whose rows are read of a regional job, instead of the client's.
            timeout: the seconds until the answer begins, instead of the client's.
        """
        if consistency not in CONSISTENCIES:
            raise ValueError(f"consistency is {consistency!r}; want linearizable or local")
        if bool(top) != bool(by):
            raise ValueError("top and by must be given together")
        if regions and not complete_to:
            raise ValueError("regions needs complete_to")
        selection = pb.Selection(
            job=job,
            key=filters(key),
            from_ms=ms_of(since) if since else None,
            to_ms=ms_of(until) if until else None,
            closed=closed,
            stage=stage,
            region=region or self._region,
            consistency=CONSISTENCIES[consistency],
            complete=pb.Completeness(to_ms=ms_of(complete_to), regions=regions) if complete_to else None,
        )
        request = pb.ScanRequest(selection=selection, top=top, by=by)
        return Rows(self._nodes, request, self._session, timeout)

    def watch(
        self,
        job: str,
        *,
        key: Mapping[str, KeyPart] | None = None,
        stage: str = "",
        region: str = "",
        on_cut: Callable[[Error], object] | None = None,
        snapshot: bool = True,
        on_synced: Callable[[], object] | None = None,
    ) -> Watch:
        """Returns all rows of a job, and then those that change. A slow reader gets a key's latest row, not every change.

        The last row of each window and key is that of a query. It calls on_synced when it has given all, and for a
        consistent job also after each cut of its inputs. A reader that falls too far behind gets an Error.

        When the watch is interrupted, it calls on_cut with the reason, and looks for another node for as long as it
        takes. It then gives all rows again, and retracts those that have vanished. A regional job stays in its region.

        Without snapshot, it begins with the next change, and can't retract what vanishes during an interruption.
        """
        if on_synced and not snapshot:
            raise ValueError("on_synced needs snapshot")
        selection = pb.Selection(job=job, key=filters(key), stage=stage, region=region or self._region, omit_points=True)
        request = pb.WatchRequest(selection=selection, snapshot=snapshot)
        return Watch(self._nodes, request, on_cut, on_synced)

    def table(self, name: str) -> Table:
        """Returns a table by name. If it does not exist, its calls raise NotFound."""
        return Table(name, self._nodes, self._writer)

    def close(self) -> None:
        """Closes all connections, which ends the calls under way."""
        self._nodes.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def filters(key: Mapping[str, KeyPart] | None) -> list[pb.KeyFilter]:
    return [pb.KeyFilter(name=name, value=encode(part)) for name, part in (key or {}).items()]
