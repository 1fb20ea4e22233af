"""Serve's answers each second while the first host loses power, on raygo and on Ray.

Three hosts, which are network namespaces, each have a replica and a proxy. The first has started the cluster, and the
program that deployed the application still runs there. A client on a fourth host sends requests to the other two
proxies at a steady rate. It needs root, iproute2 and Ray Serve.
"""

import argparse
import asyncio
import collections
import json
import subprocess
import sys
import time
from pathlib import Path

import hosts
import turns
from chart import COLOURS, text
from pauses import LINK, STORE, cut_power, wait_until
from turns import Figures

FIRST, SECOND, THIRD, CLIENT = range(4)
RATE = 40  # requests a second
BEFORE_CUT = 10  # seconds
TIMEOUT = 2  # seconds after which a request counts as failed

# In pixels.
WIDTH, HEIGHT = 760, 300
LEFT, RIGHT, TOP, BOTTOM = 50, 740, 84, 255


def deploy() -> None:
    import ray
    from ray import serve

    @serve.deployment(num_replicas=3, max_replicas_per_node=1, max_ongoing_requests=100)
    def reply() -> str:
        return "ok"

    ray.init(address=hosts.HEAD)
    serve.start(proxy_location="EveryNode", http_options={"host": "0.0.0.0"})
    serve.run(reply.bind())
    time.sleep(3600)


def build_network(args: argparse.Namespace) -> None:
    hosts.add_switch()
    for host in range(CLIENT + 1):
        hosts.add_host(host, LINK)
    for host in (FIRST, SECOND, THIRD):
        hosts.start_node(host, 2, STORE)
    python = [sys.executable, "-m", "raygo"] if args.system == "raygo" else [sys.executable]
    subprocess.Popen([*hosts.on_host(FIRST), *python, __file__, "--stage", "deploy"])


async def is_answered(host: int) -> bool:
    async def ask() -> bytes:
        reader, writer = await asyncio.open_connection(hosts.address(host), 8000)
        try:
            writer.write(b"GET / HTTP/1.1\r\nHost: serve\r\nConnection: close\r\n\r\n")
            return await reader.read()
        finally:
            writer.close()

    try:
        return (await asyncio.wait_for(ask(), TIMEOUT)).startswith(b"HTTP/1.1 200")
    except OSError:
        return False


async def count_answers(seconds: int) -> Figures:
    """Return how many of the requests of each second were answered."""
    began = time.monotonic()
    requests = []
    for number in range(seconds * RATE):
        await asyncio.sleep(began + number / RATE - time.monotonic())
        if number == BEFORE_CUT * RATE:
            await asyncio.to_thread(cut_power, FIRST)
        requests.append(asyncio.create_task(is_answered((SECOND, THIRD)[number % 2])))
    answers = await asyncio.gather(*requests)
    counts = collections.Counter(number // RATE for number, answered in enumerate(answers) if answered)
    return {str(second): (counts[second], 0) for second in range(seconds)}


def measure(args: argparse.Namespace) -> Figures:
    for host in (FIRST, SECOND, THIRD):
        wait_until(f"the proxy of host {host} answers", lambda host=host: asyncio.run(is_answered(host)))
    time.sleep(10)  # for the last replica
    figures = asyncio.run(count_answers(args.seconds))
    if asyncio.run(is_answered(FIRST)):
        sys.exit("the first host has survived its power cut")
    return figures


def draw(answers: dict[str, list[float]]) -> str:
    seconds = len(next(iter(answers.values())))

    def x(second: float) -> float:
        return LEFT + (RIGHT - LEFT) * second / seconds

    def y(count: float) -> float:
        return BOTTOM - (BOTTOM - TOP) * count / RATE

    title = "Requests that Serve answers each second while the first host loses power"
    method = f"Three hosts with a replica each. {RATE} requests a second to the two other hosts. One run each."
    shapes = [
        text(16, 24, title, 'font-size="15" font-weight="bold"'),
        text(16, 43, method, 'font-size="12" fill="#59636e"'),
        text((LEFT + RIGHT) / 2, HEIGHT - 8, "seconds since the power cut", 'text-anchor="middle"'),
    ]
    for count in range(0, RATE + 1, 10):
        shapes.append(f'<path d="M{LEFT} {y(count):.0f}H{RIGHT}" stroke="#e6e8eb"/>')
        shapes.append(text(LEFT - 8, y(count) + 4, str(count), 'text-anchor="end"'))
    for second in range(BEFORE_CUT, seconds, 20):
        shapes.append(text(x(second), BOTTOM + 18, str(second - BEFORE_CUT), 'text-anchor="middle"'))
    for place, (system, counts) in enumerate(answers.items()):
        points = " ".join(f"{x(second + 0.5):.0f},{y(count):.0f}" for second, count in enumerate(counts))
        width = 2 + 4 * (len(answers) - 1 - place)  # so that a line shows behind an equal one
        stroke = f'fill="none" stroke="{COLOURS[system]}" stroke-width="{width}"'
        shapes.append(f'<polyline points="{points}" {stroke}/>')
        shapes.append(f'<path d="M{LEFT + 90 * place} 61h16" {stroke}/>')
        shapes.append(text(LEFT + 90 * place + 22, 65, turns.TITLES[system]))
    head = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" width="{WIDTH}" role="img"',
        '  font-family="sans-serif" font-size="13" fill="#1f2328">',
        f"<title>{title}</title>",
        '<rect width="100%" height="100%" rx="6" fill="white"/>',
    ]
    return "\n".join([*head, *shapes, "</svg>\n"])


def main() -> None:
    parser = turns.parser(__doc__, ["ray", "raygo"])
    parser.add_argument("--seconds", type=turns.count, default=130, help="of requests (default 130)")
    parser.add_argument("--chart", type=Path, help="write the chart to this file")
    args = hosts.parse(parser)
    if args.quick:
        args.seconds = BEFORE_CUT + 10
    if args.stage == "deploy":
        deploy()
    elif args.system:
        turns.raise_loopback()
        turns.save(hosts.turn(args, build_network, measure, CLIENT), args.folder)
    else:
        answers = {name: [count for count, _ in turns.run_turn(name, "", True).values()] for name in args.systems}
        print(json.dumps(answers))
        if args.chart:
            args.chart.write_text(draw(answers))


if __name__ == "__main__":
    main()
