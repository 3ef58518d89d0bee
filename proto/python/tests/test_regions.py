import pytest
from deployment import Deployment, Link, until

from watershed_client import Error, NoAnswer, Session

JOB = """
name: {name}
scope: region
{where}
sources: [{{topic: orders, format: json, time: {{field: ts, unit: ms}}, key: [shop], aggregates: {{n: count()}}}}]
window: {{tumbling: 1h}}
"""


def test_a_regional_job_is_read_in_one_region(deployment: Deployment) -> None:
    link = Link(deployment.nodes["west"])
    with deployment.client(link.address, "east", region="") as client:
        client.jobs.apply("each.yaml", JOB.format(name="each", where=""))
        client.jobs.apply("eastern.yaml", JOB.format(name="eastern", where="regions: [east]"))
        try:
            with deployment.client("east") as east:
                until("the jobs", lambda: {"each", "eastern"} <= {job.name for job in east.jobs.list()})
                with pytest.raises(Error, match="has the rows of east, not of west"):
                    east.query("each", region="west")
            with pytest.raises(Error, match="name the region"):
                client.query("each")
            with client.watch("each", region="west") as watch, client.query("each", region="west") as rows:
                assert (watch.region, rows.region) == ("west", "west")
            with client.query("eastern") as rows, client.query("orders") as everywhere:
                assert (rows.region, everywhere.region) == ("east", None)

            with deployment.client("east", "west", session=Session()) as both:
                for region in "east", "west", "east":
                    list(both.query("each", region=region))

            link.close()
            with pytest.raises(NoAnswer):
                client.query("each", region="west", timeout=0.5)
            with deployment.client("west", "east", region="east") as named, named.query("each") as rows:
                assert rows.region == "east"
        finally:
            link.close()
            for name in "each", "eastern":
                client.jobs.delete(name)
