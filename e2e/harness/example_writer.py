"""An application that writes four entries a second with the manual's example client, and reports each result.

`example_clients.py` runs this program. It prints one JSON object for each write, and never sends a write twice.
"""

import argparse
import asyncio
import itertools
import json
import time

import httpx
from following_client import FollowingClient, from_agent, from_config_map

INTERVAL = 0.25
COMMIT_PATIENCE = 600.0
"""Longer than any outage that a scenario causes, so that the program learns the outcome of every write."""

Pending = asyncio.Queue[tuple[str, float, httpx.Response]]


def report(key: str, sent_at: float, result: str, tx_id: str | None = None) -> None:
    line = {"key": key, "sent_at": sent_at, "ended_at": time.time(), "result": result, "tx_id": tx_id}
    print(json.dumps(line), flush=True)


async def write(client: FollowingClient, options: argparse.Namespace, pending: Pending) -> None:
    for number in itertools.count():
        key, sent_at = f"{options.name}-{number}", time.time()
        try:
            response = await client.request("POST", "/app/journal", json={"key": key, "value": key})
        except httpx.TransportError as error:
            report(key, sent_at, type(error).__name__)
        else:
            if response.is_success:
                pending.put_nowait((key, sent_at, response))
            else:
                report(key, sent_at, describe_error(response))
        if options.new_connections:
            await client.close_connections()
        await asyncio.sleep(sent_at + INTERVAL - time.time())


def describe_error(response: httpx.Response) -> str:
    try:
        return f"{response.status_code} {response.json()['error']['code']}"
    except ValueError:
        return str(response.status_code)


async def confirm(client: FollowingClient, pending: Pending) -> None:
    while True:
        key, sent_at, response = await pending.get()
        outcome = await client.wait_for_commit(response, COMMIT_PATIENCE)
        report(key, sent_at, outcome, response.headers["x-ms-ccf-transaction-id"])


async def run(options: argparse.Namespace) -> None:
    source = from_agent(options.agent) if options.agent else from_config_map(options.network)
    pending = Pending()
    # The writes have their own client, so that they never reuse a connection that confirmed a commit.
    async with FollowingClient(options.url, source) as writing, FollowingClient(options.url, source) as confirming:
        await asyncio.gather(write(writing, options, pending), confirm(confirming, pending))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", help="the prefix of the entries' keys")
    parser.add_argument("network")
    parser.add_argument("url")
    parser.add_argument("--new-connections", action="store_true", help="open a connection for each write")
    parser.add_argument("--agent", help="the URL of the certificate at an agent (default: read the ConfigMap)")
    asyncio.run(run(parser.parse_args()))
